/* The log entry that gives a restored database the settings which its archive has. */
#ifndef RQ_BACKUP_DATABASE_SETTINGS_H
#define RQ_BACKUP_DATABASE_SETTINGS_H

#include "archive/archive.h"
#include "log_entry.pb-c.h"

/* It must not move once it is filled. The entry needs the feature level of version 0.4. */
typedef struct database_settings {
        Rq__SqlEntry entry;
        Rq__ChangesSwitch changes;
} database_settings;

/* False: no entry is needed. The size limit belongs to the catalog, and is not included. */
bool database_settings_fill(database_settings *s, const archive_database *d);

#endif
