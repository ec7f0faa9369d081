/* Statements that use what differs between nodes, such as sqlite_version(), pragma_page_count or dbstat, and write
 * nothing that is replicated (docs/internals/determinism.md#local-reads). Part of request_run.h. */
#ifndef RQ_STORE_LOCAL_STATEMENTS_H
#define RQ_STORE_LOCAL_STATEMENTS_H

#include "execute/request_run.h"
#include "sqlite/parameters.h"

typedef enum local_use {
        LOCAL_REFUSED,
        LOCAL_PRIVATE, /* no other node runs the request, so it runs as any statement */
        LOCAL_READ,    /* other nodes do, or may: local_read() */
} local_use;

/* Decides how st, of statements_prepare_local(), may run. Where only a transaction without writes can have it, this
 * sets r->bars_writes. first, last: of its text. */
local_use local_admit(request_run *r, const statement *st, bool first, bool last);

/* Runs a read only where somebody gets its rows. Whatever it returns, and even if it fails, its outcome is success, and
 * later statements find the connection as they do on a node that has skipped it. last: of its text. */
run_next local_read(request_run *r, const statement *st, parameter_cursor *cursor, bool last);

#endif
