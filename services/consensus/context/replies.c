#include "context/replies.h"

#include "base/assert.h"
#include "consensus.pb-c.h"

_Static_assert((int) OUTCOME_COMMITTED == (int) RQ__REQUEST_FAILED__OUTCOME__COMMITTED &&
                       (int) OUTCOME_UNKNOWN == (int) RQ__REQUEST_FAILED__OUTCOME__UNKNOWN &&
                       (int) OUTCOME_DROPPED == (int) RQ__REQUEST_FAILED__OUTCOME__DROPPED,
               "outcomes are those of the message");
_Static_assert((int) REASON_STORE_FAILED == (int) RQ__REQUEST_FAILED__REASON__STORE_FAILED &&
               (int) REASON_DISK_FULL == (int) RQ__REQUEST_FAILED__REASON__DISK_FULL &&
               (int) REASON_DATABASE_FULL == (int) RQ__REQUEST_FAILED__REASON__DATABASE_FULL &&
               (int) REASON_DATABASE_DAMAGED == (int) RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED &&
               (int) REASON_INVALID == (int) RQ__REQUEST_FAILED__REASON__INVALID, "reasons are those of the message");
_Static_assert((int) REMOVE_OUTCOME_DONE == (int) RQ__REMOVE_DONE__OUTCOME__DONE &&
                       (int) REMOVE_OUTCOME_TIMEOUT == (int) RQ__REMOVE_DONE__OUTCOME__TIMEOUT &&
                       (int) REMOVE_OUTCOME_NO_LEADER == (int) RQ__REMOVE_DONE__OUTCOME__NO_LEADER,
               "outcomes are those of the message");

void replies_send_one(ipc_link *link, const answer *a) {
        uint8_t packed[512];
        Rq__RequestFailed body = RQ__REQUEST_FAILED__INIT;
        body.outcome = (Rq__RequestFailed__Outcome) a->outcome;
        body.reason = (Rq__RequestFailed__Reason) a->reason;
        body.index = a->index;
        body.text = (char *) (uintptr_t) a->text;
        rq_assert(rq__request_failed__get_packed_size(&body) <= sizeof packed);
        size_t size = rq__request_failed__pack(&body, packed);
        (void) ipc_link_send(link, IPC_REQUEST_FAILED, a->to.request_id, rq_bytes_of(packed, size), (rq_bytes) {0});
}

void replies_send(node_context *node) {
        answers *list = driver_answers(node->driver);
        for (size_t i = 0; i < list->count; i++) {
                ipc_link *link = gateways_find(node->gateways, list->v[i].to.gateway);
                if (link != NULL)
                        replies_send_one(link, &list->v[i]);
        }
        list->count = 0;
}

void replies_send_removed(const node_context *node, uint32_t gateway, uint64_t request_id, rq_remove_outcome outcome,
                          const char *text) {
        ipc_link *link = gateways_find(node->gateways, gateway);
        if (link == NULL)
                return;
        uint8_t packed[PEER_TEXT_MAX + 64];
        Rq__RemoveDone body = RQ__REMOVE_DONE__INIT;
        body.outcome = (Rq__RemoveDone__Outcome) outcome;
        body.text = (char *) (uintptr_t) text;
        rq_assert(rq__remove_done__get_packed_size(&body) <= sizeof packed);
        size_t size = rq__remove_done__pack(&body, packed);
        (void) ipc_link_send(link, IPC_REMOVE_DONE, request_id, rq_bytes_of(packed, size), (rq_bytes) {0});
}
