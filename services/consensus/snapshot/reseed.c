#include "snapshot/reseed.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "consensus.pb-c.h"
#include "context/store_stream.h"
#include "log/log_fields.h"

enum { REASON_BYTES_MAX = 160 };

rq_err reseed_store(node_context *node, raft_index index, const char *reason) {
        uint8_t packed[REASON_BYTES_MAX + 32];
        char text[REASON_BYTES_MAX + 1];
        ipc_link *store = node_store_link(node);
        if (store == NULL || node->store.last_fetch.from == 0)
                return RQ_EAGAIN;
        if (ipc_link_protocol_minor(store) < IPC_MINOR_RESEED)
                return RQ_EVERSION;
        Rq__Reseed body = RQ__RESEED__INIT;
        (void) snprintf(text, sizeof text, "%s", reason);
        body.index = index;
        body.reason = text;
        rq_assert(rq__reseed__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__reseed__pack(&body, packed);
        rq_err r = ipc_link_send(store, IPC_RESEED, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
        if (r < 0)
                return r;
        /* The stream is opened anew at once, not only when the store asks: what is on its way may
         * be what it can't apply. */
        node->store.last_fetch.wanted = index;
        store_stream_open(node, &node->store.last_fetch);
        node->state_dirty = true;
        node_wake(node);
        return RQ_OK;
}

void reseed_make_voter(node_context *node, raft_id id) {
        const membership *now = node_members(node);
        RQ_CLEANUP(rq_freep) membership *target = malloc(sizeof *target);
        if (target == NULL || now == NULL || now->joint)
                return;
        *target = *now;
        for (uint32_t i = 0; i < target->count; i++) {
                member *m = &target->members[i];
                const raft_id own = membership_raft_id(&m->disk_uuid);
                if (m->voter || m->witness || (id != 0 && own != id) || !peers_is_up(node->peers, own))
                        continue;
                m->voter = true;
                m->stays = false;
                if (driver_configure(node->driver, target) >= 0) {
                        rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED,
                                     "Read replica \"%s\" becomes a voter: no other node can give its database to the "
                                     "others",
                                     m->node_id);
                        node_wake(node);
                }
                return; /* if it fails, at the next look */
        }
}
