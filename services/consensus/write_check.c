#include "write_check.h"

#include "catalog.pb-c.h"
#include "node/safety.h"
#include "node/store_stream.h"
#include "record.h"
#include "storage.h"

enum { LOAD_END_BYTES_MAX = 1024, REMOVAL_BYTES_MAX = 16 * 1024 };

bool write_frees_space(uint8_t kind, rq_bytes body) {
        if (kind != RECORD_CATALOG || body.size > REMOVAL_BYTES_MAX)
                return kind == RECORD_ABORT_GROUP && body.size <= LOAD_END_BYTES_MAX;
        Rq__CatalogChange *change = rq__catalog_change__unpack(NULL, body.size, body.data);
        const bool removes = change != NULL && (change->operation == RQ__CATALOG_CHANGE__OPERATION__DROP ||
                                                change->operation == RQ__CATALOG_CHANGE__OPERATION__PURGE);
        rq__catalog_change__free_unpacked(change, NULL);
        return removes;
}

rq_err write_check(consensus *c, uint8_t kind, rq_bytes body) {
        if (store_stream_misfits(c))
                return RQ_EDIVERGED;
        const rq_err fit = driver_takes(kind) && kind != RECORD_ABORT_GROUP ? safety_admits(c, body.size) : RQ_OK;
        if (fit < 0)
                return fit;
        /* A node that doesn't lead forwards the write, and another node's log takes it. */
        const rq_err r = raft_role_of(driver_raft(c->driver)) == RAFT_LEADER ? storage_admits(c, body.size) : RQ_OK;
        /* Such a record is small, and may use the log's reserve. */
        return r == RQ_ENOSPC && write_frees_space(kind, body) ? RQ_OK : r;
}
