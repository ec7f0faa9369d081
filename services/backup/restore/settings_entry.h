/* The log entry that gives a restored database the settings which its archive has. */
#ifndef RQ_BACKUP_SETTINGS_ENTRY_H
#define RQ_BACKUP_SETTINGS_ENTRY_H

#include "archive/archive.h"
#include "log_entry.pb-c.h"

/* It must not move once it is filled. The entry needs the feature level of version 0.4. */
typedef struct settings_entry {
        Rq__SqlEntry entry;
        Rq__ChangesSwitch changes;
} settings_entry;

/* False: no entry is needed. The size limit belongs to the catalog, and is not included. */
bool settings_entry_fill(settings_entry *s, const archive_database *d);

#endif
