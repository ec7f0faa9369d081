/* Remedies for errors whose text has none, and cannot change because clients match it. The gateway sends them in
 * X-Rq-Reason, and the command-line tools print them after the error. They are constants, so they reveal nothing.
 * Any thread may call. */
#ifndef RQ_PROTO_HINTS_H
#define RQ_PROTO_HINTS_H

#include "base/bytes.h"
#include "error_code.h"

typedef enum hint_reader { HINT_FOR_HTTP, HINT_FOR_TOOLS } hint_reader;

/* The body of the Raft port's response to HTTP. The tools recognize it. */
#define HINT_RAFT_PORT "wrong port: use the node's HTTP port (-http-addr, default 4001), not the Raft port"

/* For a refusal or a SQL error, whose message may still have JSON's escapes. NULL: there is none. */
const char *hint_for_error(error_code code, rq_bytes message, hint_reader reader);

/* For a statement that other databases have and SQLite lacks. NULL: it is no such statement. */
const char *hint_for_statement(rq_bytes sql, hint_reader reader);

#endif
