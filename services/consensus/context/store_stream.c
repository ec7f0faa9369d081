#include "context/store_stream.h"

#include "base/assert.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"

/* Tells the store that its database doesn't fit the log. Otherwise the store would go on serving
 * reads of level none, maybe from another cluster's database. */
static void tell_misfit(node_context *node, const char *reason) {
        uint8_t packed[256];
        ipc_link *store = node_store_link(node);
        Rq__Misfit body = RQ__MISFIT__INIT;
        body.reason = (char *) (uintptr_t) reason;
        const size_t size = rq__misfit__get_packed_size(&body);
        rq_assert(size <= sizeof packed); /* one of stream.c's sentences */
        (void) rq__misfit__pack(&body, packed);
        if (store != NULL)
                (void) ipc_link_send(store, IPC_MISFIT, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

void store_stream_refuted(node_context *node) {
        if (node->store.refuted)
                tell_misfit(node, "it differs from that of a majority of the nodes");
        node->state_dirty = true;
        node_wake(node);
}

void store_stream_open(node_context *node, const stream_fetch *fetch) {
        const rq_uuid stream_id = rq_uuid_random();
        uint32_t suppressed;
        if (driver_fetch(node->driver, fetch, &stream_id) >= 0)
                return;
        const char *reason = driver_stream(node->driver)->misfit;
        tell_misfit(node, reason);
        if (rq_log_allowed(&node->store.misfit_limit, &suppressed)) {
                char index[64];
                const char *fields[] = { RQ_MSG_STORE_MISMATCH,
                                         rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, fetch->from), NULL };
                rq_log_write(LOG_ERR, fields,
                             "The store doesn't match the log: %s. It receives no entries and serves no reads", reason);
        }
}

bool store_stream_misfits(const node_context *node) {
        return driver_stream(node->driver)->state == STREAM_MISFIT || node->store.out || node->store.refuted;
}
