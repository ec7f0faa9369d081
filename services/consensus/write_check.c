#include "write_check.h"

#include "node/safety.h"
#include "node/store_stream.h"
#include "record.h"
#include "storage.h"

enum { LOAD_END_BYTES_MAX = 1024 };

rq_err write_check(consensus *c, uint8_t kind, size_t body_bytes) {
        if (store_stream_misfits(c))
                return RQ_EDIVERGED;
        const rq_err fit = driver_takes(kind) && kind != RECORD_ABORT_GROUP ? safety_admits(c, body_bytes) : RQ_OK;
        if (fit < 0)
                return fit;
        /* A node that doesn't lead forwards the write, and another node's log takes it. */
        const rq_err r = raft_role_of(driver_raft(c->driver)) == RAFT_LEADER ? storage_admits(c, body_bytes) : RQ_OK;
        /* The end of a load is small, and gives back the space that its pieces take: it may have what is kept for
         * entries that nobody asks for. */
        return r == RQ_ENOSPC && kind == RECORD_ABORT_GROUP && body_bytes <= LOAD_END_BYTES_MAX ? RQ_OK : r;
}
