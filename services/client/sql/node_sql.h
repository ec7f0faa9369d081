/* Sends SQL to the node, and shows the answers. */
#ifndef RQ_CLIENT_SQL_NODE_SQL_H
#define RQ_CLIENT_SQL_NODE_SQL_H

#include "core/answer_tree.h"
#include "session/session.h"

/* Appends a statement to those of a request, with the parameters that s has; s may be NULL. Errors: RQ_ENOMEM (nothing
 * is appended). */
rq_err node_sql_add(rq_buf *statements, const session *s, rq_bytes sql);

/* The same, at the line of the session. Errors: RQ_ENOMEM. */
rq_err statement_list_add(statement_list *list, const session *s, rq_bytes sql);
rq_bytes statement_list_part(const statement_list *list, size_t first, size_t count); /* count > 0 */
void statement_list_done(statement_list *list);

/* Gives up a transaction whose end the node hasn't answered. The session goes on without it. */
void node_sql_leave_transaction(session *s);

/* Appends text as a literal of SQL. Errors: RQ_ENOMEM. */
rq_err node_sql_quote(rq_buf *sql, rq_bytes text);

typedef struct node_sql {
        const char *path;       /* "db/request" */
        rq_bytes statements;    /* of node_sql_add(), perhaps none */
        bool transaction;       /* all of them take effect, or none. Otherwise each stands for itself */
        bool may_write;         /* without an answer, nobody knows whether they did */
        bool tunes;             /* it is a pragma about files: a script goes on without it */
        bool again;             /* it is sent again, so nothing is said if the node can't answer yet */
        const size_t *lines;    /* where each of them begins in the file that is read */
        size_t line_count;      /* 0: all begin where the session is */
} node_sql;

/* Shows the results, or why there are none. Returns the status of the answer, 0 without one. */
long node_sql_run(session *s, const node_sql *sql);

/* Runs statements of the shell's own in the session, and shows no results. statements: strings of JSON, with commas
 * between them. False: one has failed, which was said unless quiet. */
bool node_sql_run_own(session *s, const char *path, const char *statements, bool quiet);

/* Fetches the session state of the chosen database. The shell cannot make one up after a lost response, because the
 * state includes the database's number. False: the request failed, which was reported unless quiet. */
bool node_sql_open_session(session *s, bool quiet);

/* node_sql_run() in parts, for requests that show few rows. The shell reads on while the request is under way, but
 * asks the node for nothing else before node_sql_wait(). The memory that sql points to must stay until
 * node_sql_end(). */
typedef struct node_sql_ahead node_sql_ahead;

/* NULL: it can't be sent, which was said. */
node_sql_ahead *node_sql_start(session *s, const node_sql *sql);

/* Waits for the answer. true: no statement has failed, and the next request may be sent before this one is shown. */
bool node_sql_wait(node_sql_ahead *ahead);

/* For a request that is a transaction: waits, and frees it without a word if it was rolled back. The session is
 * then as before it. false: it is still to be ended. */
bool node_sql_drop_if_undone(node_sql_ahead *ahead);

/* Waits, if nobody has, and shows the results at the line where the session is. */
void node_sql_end(node_sql_ahead *ahead);

/* A read of the shell's own. Returns its result, which lives as long as tree and answer; NULL after a message, or
 * without one if quiet. */
const json_value *node_sql_read(session *s, rq_bytes sql, bool quiet, http_answer *answer, answer_tree *tree);
/* The same, but it sees the session's temporary tables, unless a transaction is open at the node. */
const json_value *node_sql_read_with_temporary(session *s, rq_bytes sql, bool quiet, http_answer *answer,
                                               answer_tree *tree);

/* False if a load into this table would bypass a temporary table, view or trigger of the session. That was reported,
 * and a script stops. */
bool node_sql_may_load_into(session *s, rq_bytes table);

#endif
