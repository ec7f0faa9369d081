#include "restore/settings_entry.h"

bool settings_entry_fill(settings_entry *s, const archive_database *d) {
        rq__sql_entry__init(&s->entry);
        rq__changes_switch__init(&s->changes);
        s->entry.mode = RQ__SQL_MODE__SQL_REQUEST;
        s->entry.foreign_keys = d->foreign_keys == SETTING_ON ? RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_ON
                                                              : RQ__FOREIGN_KEYS_SWITCH__FOREIGN_KEYS_OFF;
        if (d->history != SETTING_UNKNOWN)
                s->entry.history = d->history == SETTING_ON ? RQ__HISTORY_SWITCH__HISTORY_ON
                                                            : RQ__HISTORY_SWITCH__HISTORY_OFF;
        s->changes.on = true;
        s->entry.changes = d->changes == SETTING_ON ? &s->changes : NULL;
        return d->foreign_keys != SETTING_UNKNOWN;
}
