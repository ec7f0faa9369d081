/* INSERT statements of a script travel together: one request for many of them, with the outcome of running them
 * in turn. One request for each would take most of its time on the way.
 *
 * A group is tried as one transaction. If a statement fails, nothing was done, and the group is sent again in ever
 * smaller parts until that statement is reached. After .bail off, it is sent again as independent statements instead
 * (docs/internals/tools.md#rqsql). */
#ifndef RQ_RQSQL_EXECUTE_ROW_GROUP_H
#define RQ_RQSQL_EXECUTE_ROW_GROUP_H

#include "client/session/session.h"

/* Takes the statement, if it may wait for others. Else it must run now, behind row_group_send(). */
bool row_group_take(session *s, rq_bytes sql);

bool row_group_waits(const session *s); /* Statements have yet to be sent */

/* Runs those that wait, and shows what came of them. Where the script has ended, it says that they weren't sent. */
void row_group_send(session *s);

/* The same if nothing more is there to be read yet: a program at the other end of the pipe may wait for them. */
void row_group_send_if_idle(session *s, FILE *file);

#endif
