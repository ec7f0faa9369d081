/* One SQL statement, as it was typed or read: run at once, or as a part of the transaction that is open. */
#ifndef RQ_RQSQL_EXECUTE_STATEMENT_H
#define RQ_RQSQL_EXECUTE_STATEMENT_H

#include "client/session/session.h"

/* Shows its result, or says why there is none. */
void statement_run(session *s, rq_bytes sql);

#endif
