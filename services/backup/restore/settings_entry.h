/* The log entry that gives a restored database the settings which its archive has. */
#ifndef RQ_BACKUP_SETTINGS_ENTRY_H
#define RQ_BACKUP_SETTINGS_ENTRY_H

#include "base/database_settings.h"
#include "log_entry.pb-c.h"
#include "objects/object_store.h"

/* It must not move once it is filled. The entry needs the feature level of version 0.4. */
typedef struct settings_entry {
        Rq__SqlEntry entry;
        Rq__ChangesSwitch changes;
} settings_entry;

/* False: no entry is needed. The settings that the catalog stores are not included. */
bool settings_entry_fill(settings_entry *s, const database_settings *settings);

/* Completes the default database's settings from the backup's metadata, or else from the operator's choice. */
void settings_take_keys(database_settings *settings, object_keys recorded, object_keys chosen);

#endif
