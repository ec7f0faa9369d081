/* A session is to a client what a connection is in SQLite. It remembers settings and counters such as
 * last_insert_rowid(), and may have a transaction open at this node's store. machine.h defines its phases. */
#ifndef RQ_GATEWAY_SESSION_H
#define RQ_GATEWAY_SESSION_H

#include "base/rng.h"
#include "core/sql_hint.h"
#include "session/machine.h"
#include "session_notes.h"

typedef struct gateway gateway;

typedef struct session {
        gateway *gw;
        session_phase phase;     /* set it only to restore a session; afterwards session_fire() changes it */
        uint64_t database;       /* the number of its database, from its first call on, or from its baton */
        rq_uuid transaction;
        bool may_live;           /* the last transition has ended it, but its rollback may never reach the store */
        sql_begin_mode mode;     /* of the transaction */
        rq_buf savepoints;       /* the open ones, if one of them began the transaction (savepoints.h) */
        rq_buf commit_key;       /* the idempotency key of its last COMMIT, for PHASE_IN_DOUBT */
        uint8_t settings, settings_on;   /* set by PRAGMA: bits of 1 << sql_setting */
        bool keys_were_off;              /* in the database, when the session last turned foreign keys off */
        char state[SESSION_NOTES_BYTES]; /* the session state, as the store reads and writes it; empty: none yet */
} session;

/* Makes the transition for a valid event, and returns what the caller must do. */
session_action session_fire(session *s, session_event event);

static inline bool session_in_transaction(const session *s) { return phase_has_transaction(s->phase); }

/* Rolls back its transaction, and resets everything but gw. */
void session_end(session *s);

/* Ends `to`, and gives it the state and settings of `from`, but no transaction. */
void session_copy_settings(session *to, const session *from);
/* The same, and `to` is in the transaction of `from`, marked as lost. Errors: RQ_ENOMEM. */
rq_err session_copy_as_lost(session *to, const session *from);

void session_set(session *s, sql_setting setting, bool on);
/* Restores settings that a client has carried from another request. */
void session_restore_settings(session *s, unsigned settings, unsigned on);

/* Whether the value differs from the database's. For foreign keys, only turning them off counts. */
bool session_differs(const session *s, sql_setting setting, bool on);

/* Whether its unused PRAGMA foreign_keys=OFF has started a guard against cascades
 * (docs/internals/sessions.md#cascade-guard). */
bool session_has_guard(const session *s);

/* Restores the state from a client's text; an empty one gives the initial state. false: the text is invalid. */
bool session_restore_state(session *s, rq_bytes text);
/* Takes the state that came with a result; an empty one changes nothing. */
void session_update_state(session *s, const char *state);
/* Ends PRAGMA defer_foreign_keys, after a transaction that the store has not seen. */
void session_end_deferral(session *s);
/* Makes the state a text for the client, which only this database accepts. */
void session_mark_state(session *s, uint64_t database);
/* A write has an unknown outcome, and so have last_insert_rowid() and the other counters. */
void session_lose_counters(session *s);

/* Ids of session URLs and of /db/tx. The first half identifies this node, so that another one can say why it doesn't
 * know the id. Clients get them in hexadecimal. */
enum { SESSION_ID_DIGITS = 2 * RQ_UUID_BYTES, SESSION_ID_NODE_BYTES = RQ_UUID_BYTES / 2 };

struct exchange;

rq_uuid session_id_new(const gateway *gw);
/* For a transaction of a session. Its first four bytes rise with time, so that consecutive commits add their
 * idempotency records to the same page of the index. The rest is random. */
rq_uuid session_transaction_id_new(void);
bool session_id_parse(rq_bytes text, rq_uuid *ret_id);
/* Turns a transaction's id into its name for this client, and back. A user of the catalog who sends another user's name
 * thus means another transaction: it can neither learn the outcome, nor prevent the commit, nor free the write lock. */
rq_uuid session_id_for(const struct exchange *client, rq_uuid id);
bool session_id_is_foreign(const gateway *gw, const rq_uuid *id);

#endif
