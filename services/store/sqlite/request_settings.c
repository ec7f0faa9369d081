#include "sqlite/request_settings.h"

#include <stdio.h>

static bool usual(const request_settings *s, request_setting setting) {
        return setting == SETTING_FOREIGN_KEYS && s->foreign_keys;
}

bool request_settings_changes(const request_settings *s, request_setting setting, bool on) {
        const bool now = usual(s, setting) != ((s->unusual & 1u << setting) != 0);
        return on != now;
}

bool request_settings_relax_constraints(const request_settings *s) {
        for (request_setting setting = SETTING_NONE + 1; setting < SETTING_COUNT; setting++)
                if ((s->unusual & 1u << setting) != 0 && pragma_relaxes_constraints(setting, !usual(s, setting)))
                        return true;
        return false;
}

static rq_err carry_out(const request_settings *s, request_setting setting, bool on) {
        char sql[64];
        if (setting == SETTING_FOREIGN_KEYS) /* the pragma does nothing in a transaction, and there always is one */
                return sqlite3_db_config(s->db, SQLITE_DBCONFIG_ENABLE_FKEY, on ? 1 : 0, NULL) == SQLITE_OK ? RQ_OK
                                                                                                            : RQ_ENOMEM;
        (void) snprintf(sql, sizeof sql, "PRAGMA %s=%d", pragma_of_setting(setting), on ? 1 : 0);
        return sqlite3_exec(s->db, sql, NULL, NULL, NULL) == SQLITE_OK ? RQ_OK : RQ_ENOMEM;
}

void request_settings_set_database(request_settings *s, bool foreign_keys) {
        s->foreign_keys = foreign_keys;
        (void) carry_out(s, SETTING_FOREIGN_KEYS, foreign_keys); /* it only changes a flag */
}

rq_err request_settings_set(request_settings *s, request_setting setting, bool on) {
        const uint32_t bit = 1u << setting;
        rq_err r = carry_out(s, setting, on);
        if (r < 0)
                return r;
        s->said |= bit;
        s->unusual = on == usual(s, setting) ? s->unusual & ~bit : s->unusual | bit;
        return RQ_OK;
}

rq_err request_settings_end_transaction(request_settings *s) {
        return (s->unusual & 1u << SETTING_DEFER_FOREIGN_KEYS) != 0
                       ? request_settings_set(s, SETTING_DEFER_FOREIGN_KEYS, false)
                       : RQ_OK;
}

rq_err request_settings_end(request_settings *s) {
        rq_err r = RQ_OK;
        for (request_setting setting = SETTING_NONE + 1; s->unusual != 0 && setting < SETTING_COUNT && r >= 0;
             setting++)
                if ((s->unusual & 1u << setting) != 0)
                        r = request_settings_set(s, setting, usual(s, setting));
        s->said = 0;
        return r;
}
