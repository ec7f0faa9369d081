/* The results that the router makes itself. Each appends one to `out`, unless nobody on this node waits for it.
 * disk_uuid: of this node; zero if it isn't known. Errors: RQ_ENOMEM. */
#ifndef RQ_STORE_ROUTER_RESULTS_H
#define RQ_STORE_ROUTER_RESULTS_H

#include "apply/applier.h"
#include "catalog.h"

/* Of the RECORD_CATALOG with this body. */
rq_err router_result_of_change(apply_output *out, const rq_uuid *disk_uuid, uint64_t index, rq_bytes body,
                               const database_catalog *c, const catalog_outcome *outcome);

/* Of a record whose database doesn't take it. */
rq_err router_result_no_database(apply_output *out, const rq_uuid *disk_uuid, uint64_t index,
                                 const database_record *inner);

/* Of a record that its database took, and that a purge has ended. Another node may have applied it, so the gateway must
 * not repeat it in the name's next database: its request_error is ERROR_GONE. */
rq_err router_result_purged(apply_output *out, const rq_uuid *disk_uuid, uint64_t index, const database_record *inner);

#endif
