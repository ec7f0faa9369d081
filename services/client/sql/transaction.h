/* What stands between BEGIN and COMMIT.
 *
 * People have a transaction in the node's session: each statement answers at once, and nobody waits for them. In a
 * script, and with a node that has no sessions, the statements wait here and go as one request at COMMIT: so they can't
 * clash with other writes. A transaction that a savepoint begins is always the session's. */
#ifndef RQ_CLIENT_SQL_TRANSACTION_H
#define RQ_CLIENT_SQL_TRANSACTION_H

#include "core/statements.h"
#include "session/session.h"

enum { TRANSACTION_KEEP_S = 20 }; /* a node ends one of which it hears nothing for a minute */

/* Whether the node's session has one open. */
static inline bool transaction_is_at_node(const session *s) { return s->at_node[0] == 't'; }

static inline bool transaction_is_open(const session *s) { return s->transaction.open || transaction_is_at_node(s); }

/* Whether its statements have no results before COMMIT. */
static inline bool transaction_waits_here(const session *s) {
        return s->transaction.open && !transaction_is_at_node(s);
}

/* The path to which statements go now. */
const char *transaction_path(const session *s, bool may_write);

void transaction_begin(session *s, rq_bytes sql);
void transaction_take(session *s, rq_bytes sql); /* of one that waits here */
void transaction_note_statement(session *s);     /* to be called behind a statement that ran at the node */
void transaction_commit(session *s);
void transaction_roll_back(session *s);

/* A statement that belongs to it, if one is open, can't be sent. */
void transaction_spoil(session *s);

/* A load is committed by itself, and ROLLBACK wouldn't take it back: while a transaction is open this says so, and
 * returns false. */
bool transaction_lets_load(session *s);

/* To be called every TRANSACTION_KEEP_S while people think: the node keeps it open. */
void transaction_keep(session *s);

/* The end of all that a script brings: without COMMIT nothing of it is done, which is an error. */
void transaction_end_of_input(session *s);

void transaction_done(session *s);

#endif
