/* What a request has set by PRAGMA for its own statements. It is the same on every node, since the
 * pragma is part of the entry. For the next request all is as it was before. */
#ifndef RQ_STORE_REQUEST_SETTINGS_H
#define RQ_STORE_REQUEST_SETTINGS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "core/pragmas.h"
#include "session_notes.h"

/* Whether SQLite would begin a transaction for the statement (packaging/sqlite/37-uses-database.patch). Outside of a
 * transaction, only such a statement ends defer_foreign_keys. */
int rq_sqlite_uses_database(sqlite3_stmt *stmt);

typedef struct request_settings {
        sqlite3 *db;
        bool foreign_keys; /* as the database enforces them */
        uint32_t said;     /* the settings that the request has made, as 1 << setting; */
        uint32_t unusual;  /* and those of them that differ from before the request */
        keys_choice outer_keys; /* outside of the open transaction */
        bool has_old_rules; /* below SQL_RULES_0_7, foreign_keys ignores transactions, and no session defers keys */
} request_settings;

/* Between requests: sets the database's enforcement of foreign keys, on the connection too. */
void request_settings_set_database(request_settings *s, bool foreign_keys);

/* Whether statements are prepared as without any setting. Many clients begin each session by setting foreign_keys to
 * the value that it has. */
static inline bool request_settings_are_plain(const request_settings *s) {
        return ((s->said & ~(1u << SETTING_FOREIGN_KEYS)) | s->unusual) == 0;
}

bool request_settings_changes(const request_settings *s, request_setting setting, bool on);
/* Whether the request or its session has switched constraints off. */
bool request_settings_relax_constraints(const request_settings *s);

static inline bool request_settings_defer_keys(const request_settings *s) {
        return (s->unusual & 1U << SETTING_DEFER_FOREIGN_KEYS) != 0;
}

keys_choice request_settings_keys(const request_settings *s);

/* Whether the pragma has no effect, as in SQLite: foreign keys that were turned off before a transaction stay off in
 * it, and EXPLAIN never switches them there. */
static inline bool request_settings_ignore(const request_settings *s, request_setting setting, sqlite3_stmt *pragma,
                                           bool in_transaction) {
        return setting == SETTING_FOREIGN_KEYS && in_transaction && !s->has_old_rules &&
               (s->outer_keys == KEYS_OFF || sqlite3_stmt_isexplain(pragma) != 0);
}

/* After each of the following, the caller forgets its prepared statements if a setting has changed. Errors:
 * RQ_ENOMEM. */

rq_err request_settings_set(request_settings *s, request_setting setting, bool on, bool in_transaction);

/* Makes the settings of a session, outside of a transaction. */
rq_err request_settings_enter(request_settings *s, const session_notes *notes);

/* SQLite ends defer_foreign_keys whenever it reads the schema outside of a transaction. This makes up for that. */
rq_err request_settings_begin_transaction(request_settings *s);

/* A rollback reverts PRAGMA foreign_keys. False: that changes nothing. */
bool request_settings_revert_keys(request_settings *s, keys_choice keys);

/* A transaction has ended, and what it has left of foreign_keys stays. Foreign keys aren't deferred any more. */
rq_err request_settings_end_transaction(request_settings *s);

typedef enum settings_view {
        SETTINGS_NOW,
        SETTINGS_AFTER_COMMIT,   /* of the open transaction */
        SETTINGS_AFTER_ROLLBACK,
} settings_view;

/* Writes them into the state of a session. */
void request_settings_note(const request_settings *s, settings_view view, session_notes *notes);

/* To be called after the request. After an error the connection isn't as it was. */
rq_err request_settings_end(request_settings *s);

static inline bool request_settings_enforces_keys(const request_settings *s) {
        return s->foreign_keys || (s->said & 1u << SETTING_FOREIGN_KEYS) != 0;
}

#endif
