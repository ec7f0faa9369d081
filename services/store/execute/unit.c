#include "execute/unit.h"

#include <stdio.h>

#include "disk/damage.h"
#include "execute/sql_outcome.h"

const char unit_end_failed[] = "what the request changed could not be kept: a virtual table's own tables are broken";

bool unit_blames_machine(request_run *r, int code) {
        rq_err trouble = sql_outcome_judge(entry_failure(r->c), code);
        if ((code & 0xff) == SQLITE_CORRUPT && r->c->home.damage != NULL)
                damage_report(r->c->home.damage, DAMAGE_SUSPECTED, "a write has failed with SQLITE_CORRUPT");
        if (r->error >= 0)
                r->error = trouble;
        return trouble < 0;
}

/* Judges a statement of ours that controls transactions. False: it failed. At the end of a unit,
 * full-text tables write what they have held back, and may find their own tables broken. That is an
 * outcome. */
static bool control_ended(request_run *r, int code) {
        if (code == SQLITE_OK)
                return true;
        (void) unit_blames_machine(r, sqlite3_extended_errcode(r->c->db));
        return false;
}

static bool control(request_run *r, sqlite3_stmt *stmt) {
        (void) sqlite3_step(stmt);
        return control_ended(r, sqlite3_reset(stmt));
}

void unit_roll_back(request_run *r) { (void) control(r, r->c->rollback); }

/* Whether a unit is a transaction of SQLite, and not only a savepoint. */
static bool commits(const request_run *r) { return r->alone && !r->is_enclosed; }

/* In a batch this may fail by what earlier entries have left to full-text tables. */
bool unit_begin(request_run *r) {
        dropped_parents_keep(&r->c->dropped, 0);
        if ((!commits(r) || control(r, r->c->begin)) && control(r, r->c->savepoint)) {
                if (request_settings_begin_transaction(&r->c->settings) < 0)
                        r->error = RQ_ENOMEM;
                return r->error >= 0;
        }
        if (r->error >= 0 && r->alone)
                r->error = RQ_EIO;
        r->again_alone = r->error >= 0;
        return false;
}

void unit_revert_keys(request_run *r, keys_choice keys) {
        if (!request_settings_revert_keys(&r->c->settings, keys))
                return;
        statements_forget(r->c->statements); /* they were prepared with the other setting */
        r->has_unused_keys_off &= keys == KEYS_OFF;
}

void unit_end_settings(request_run *r, bool kept) {
        dropped_parents_keep(&r->c->dropped, 0);
        if (!kept)
                unit_revert_keys(r, r->c->settings.outer_keys);
        if (r->error >= 0)
                r->error = request_settings_end_transaction(&r->c->settings);
}

void unit_follow_deferral(request_run *r, bool was_deferred, bool has_used_database) {
        request_settings *s = &r->c->settings;
        if (was_deferred && !s->has_old_rules && !request_run_in_transaction(r) && r->error >= 0)
                r->error = request_settings_set(s, SETTING_DEFER_FOREIGN_KEYS, !has_used_database, false);
}

bool unit_end(request_run *r, bool keep) {
        entry_context *c = r->c;
        if (r->again_alone)
                return false; /* the whole batch is undone */
        bool kept = keep && !r->ended;
        if (!sqlite3_get_autocommit(c->db)) {
                if (!keep)
                        (void) control(r, c->rollback_to);
                if (!control(r, c->release) || (commits(r) && !control_ended(r, entry_commit(c)))) {
                        kept = false;
                        r->again_alone = !r->alone;
                        if (r->again_alone)
                                return false;
                        unit_roll_back(r);
                }
        }
        r->ended = false;
        unit_end_settings(r, kept);
        if (!kept && c->analyzed)
                entry_reload_schema(c);
        return kept;
}

int rq_sqlite_fails_on_keys(sqlite3 *db); /* packaging/sqlite/38-deferred-keys.patch */

/* Whether a deferred foreign key is violated now. One unit may not leave a violation: the next unit
 * could heal it, or be blamed for it (hazard 5). SQLite itself would look only at the batch's
 * COMMIT. */
bool unit_misses_keys(const entry_context *c) {
        int open = 0, high = 0;
        if (!request_settings_enforces_keys(&c->settings))
                return false;
        if (!c->settings.has_old_rules) /* a negative count would hide a violation of the next unit */
                return rq_sqlite_fails_on_keys(c->db) != 0;
        (void) sqlite3_db_status(c->db, SQLITE_DBSTATUS_DEFERRED_FKS, &open, &high, 0);
        return open != 0;
}

const char *unit_keys_problem(request_run *r) {
        return unit_misses_keys(r->c) ? "FOREIGN KEY constraint failed" : dropped_parents_check(r);
}

/* Runs a statement on a savepoint. Our own savepoints stand for those of the request, which may
 * have any name. */
bool unit_at_savepoint(request_run *r, const char *words, uint32_t number) {
        char sql[64];
        (void) snprintf(sql, sizeof sql, "%s \"rq:%u\"", words, (unsigned) number);
        int rc = sqlite3_exec(r->c->db, sql, NULL, NULL, NULL);
        if (rc != SQLITE_OK)
                (void) unit_blames_machine(r, sqlite3_extended_errcode(r->c->db));
        return rc == SQLITE_OK;
}

void unit_undo_to_savepoint(request_run *r, uint32_t number) {
        (void) unit_at_savepoint(r, "ROLLBACK TO", number);
        if (r->c->analyzed)
                entry_reload_schema(r->c);
}

/* Set around each statement of a transaction that the request has begun. It undoes what fails by our rules, and what
 * SQLite has kept no journal for. The entry's context has its SAVEPOINT and RELEASE prepared. */
enum { SAVEPOINT_OF_STATEMENT = 0 };

void unit_begin_statement(request_run *r) { (void) control(r, r->c->begin_statement); }

void unit_end_statement(request_run *r, bool keep) {
        if (sqlite3_get_autocommit(r->c->db))
                return; /* the statement has ended the whole transaction */
        if (!keep)
                unit_undo_to_savepoint(r, SAVEPOINT_OF_STATEMENT);
        (void) control(r, r->c->end_statement);
}
