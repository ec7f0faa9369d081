/* rqsql --databases: one statement in many databases, printed as one result with a leading column "database". */
#ifndef RQ_RQSQL_EXECUTE_FLEET_QUERY_H
#define RQ_RQSQL_EXECUTE_FLEET_QUERY_H

#include "client/fleet/fleet.h"

/* Reports each database that fails with session_error(). may_write: the user has passed --write. */
void fleet_query(session *s, const fleet_options *o, rq_bytes sql, bool may_write);

#endif
