/* The line "Hint: ..." on stderr, after an error that names no remedy. Nothing is printed with --json, as rqlite's
 * shell, or twice in a row in a script. */
#ifndef RQ_CLIENT_SESSION_ADVICE_H
#define RQ_CLIENT_SESSION_ADVICE_H

#include "session/session.h"

enum { ADVICE_TABLE_BYTES = 128 };

/* After a request without a result. May ask the node for the user's databases. */
void advice_on_refusal(session *s, const http_answer *answer);

/* After a failed statement. It sends no request, so a response may be under way. If the error is about a missing table,
 * ret_table gets its name, for advice_on_table(). */
void advice_on_statement(session *s, rq_bytes error, rq_bytes sql, char ret_table[static ADVICE_TABLE_BYTES]);

/* Looks for the table in some of the user's other databases, with the user's own rights. Accepts "". */
void advice_on_table(session *s, const char *table);

/* After a failed TLS handshake: whether the port is a Raft port. Sends one plain request, without credentials. */
bool advice_is_raft_port(const session *s, const http_answer *answer);

#endif
