#include "restore/settings_entry.h"

void settings_take_keys(database_settings *settings, object_keys recorded, object_keys chosen) {
        const object_keys keys = recorded != OBJECT_KEYS_UNKNOWN ? recorded : chosen;
        if (!settings_have(settings, DB_SETTING_FOREIGN_KEYS) && keys != OBJECT_KEYS_UNKNOWN)
                settings_set(settings, DB_SETTING_FOREIGN_KEYS, keys == OBJECT_KEYS_ON);
}

bool settings_entry_fill(settings_entry *s, const database_settings *settings) {
        rq__sql_entry__init(&s->entry);
        rq__changes_switch__init(&s->changes);
        s->entry.mode = RQ__SQL_MODE__SQL_REQUEST;
        s->entry.foreign_keys = settings_get(settings, DB_SETTING_FOREIGN_KEYS)
                                        ? RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON
                                        : RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_OFF;
        if (settings_have(settings, DB_SETTING_HISTORY))
                s->entry.history = settings_get(settings, DB_SETTING_HISTORY) ? RQ__HISTORY_SWITCH__HISTORY_ON
                                                                              : RQ__HISTORY_SWITCH__HISTORY_OFF;
        s->changes.on = true;
        s->entry.changes = settings_get(settings, DB_SETTING_CHANGES) ? &s->changes : NULL;
        return settings_have(settings, DB_SETTING_FOREIGN_KEYS);
}
