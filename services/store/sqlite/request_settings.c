#include "sqlite/request_settings.h"

#include <stdio.h>

enum { KEYS_BIT = 1U << SETTING_FOREIGN_KEYS };
_Static_assert(SESSION_DEFERS_KEYS == 1 << SETTING_DEFER_FOREIGN_KEYS, "sessions have the same bits");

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

keys_choice request_settings_keys(const request_settings *s) {
        if ((s->said & KEYS_BIT) == 0)
                return KEYS_OF_DATABASE;
        return request_settings_changes(s, SETTING_FOREIGN_KEYS, true) ? KEYS_OFF : KEYS_ON;
}

static rq_err set(request_settings *s, request_setting setting, bool on) {
        const uint32_t bit = 1u << setting;
        rq_err r = carry_out(s, setting, on);
        if (r < 0)
                return r;
        s->said |= bit;
        s->unusual = on == usual(s, setting) ? s->unusual & ~bit : s->unusual | bit;
        return RQ_OK;
}

rq_err request_settings_set(request_settings *s, request_setting setting, bool on, bool in_transaction) {
        const rq_err r = set(s, setting, on);
        if (!in_transaction)
                s->outer_keys = request_settings_keys(s);
        return r;
}

rq_err request_settings_enter(request_settings *s, const session_notes *notes) {
        rq_err r = RQ_OK;
        for (request_setting setting = SETTING_NONE + 1; setting < SETTING_COUNT && r >= 0; setting++)
                if ((notes->said & 1U << setting) != 0)
                        r = request_settings_set(s, setting, (notes->on & 1U << setting) != 0, false);
        return r;
}

rq_err request_settings_begin_transaction(request_settings *s) {
        return request_settings_defer_keys(s) && !s->has_old_rules ? set(s, SETTING_DEFER_FOREIGN_KEYS, true) : RQ_OK;
}

bool request_settings_revert_keys(request_settings *s, keys_choice keys) {
        if (s->has_old_rules || keys == request_settings_keys(s))
                return false;
        /* It only changes a flag. */
        (void) set(s, SETTING_FOREIGN_KEYS, keys == KEYS_OF_DATABASE ? s->foreign_keys : keys == KEYS_ON);
        if (keys == KEYS_OF_DATABASE)
                s->said &= ~(uint32_t) KEYS_BIT;
        return true;
}

rq_err request_settings_end_transaction(request_settings *s) {
        s->outer_keys = request_settings_keys(s);
        return request_settings_defer_keys(s) ? set(s, SETTING_DEFER_FOREIGN_KEYS, false) : RQ_OK;
}

void request_settings_note(const request_settings *s, settings_view view, session_notes *notes) {
        const keys_choice keys =
                view == SETTINGS_AFTER_ROLLBACK && !s->has_old_rules ? s->outer_keys : request_settings_keys(s);
        notes->said = (s->said & ~(uint32_t) KEYS_BIT) | (keys != KEYS_OF_DATABASE ? KEYS_BIT : 0);
        notes->on = (s->unusual & ~(uint32_t) KEYS_BIT) | (keys == KEYS_ON ? KEYS_BIT : 0);
        if (view != SETTINGS_NOW || s->has_old_rules || !request_settings_defer_keys(s))
                (void) session_notes_end_deferral(notes);
}

rq_err request_settings_end(request_settings *s) {
        rq_err r = RQ_OK;
        for (request_setting setting = SETTING_NONE + 1; s->unusual != 0 && setting < SETTING_COUNT && r >= 0;
             setting++)
                if ((s->unusual & 1u << setting) != 0)
                        r = set(s, setting, usual(s, setting));
        s->outer_keys = KEYS_OF_DATABASE;
        s->said = 0;
        return r;
}
