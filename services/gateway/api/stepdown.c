/* POST /leader: leadership is to go to another node. Consensus does it, and knows
 * who leads; any node may be asked. */
#include <jansson.h>
#include <stdio.h>

#include "cluster/leader_wait.h"
#include "cluster/queue.h"
#include "consensus.pb-c.h"
#include "request/endpoint.h"

enum { PACKED_BYTES_MAX = NODE_TEXT_BYTES + 32 };

/* Reads which node is to lead, if the body names one. False: the request was answered. */
static bool read_target(exchange *ex, char target[static NODE_TEXT_BYTES]) {
        json_error_t error;
        char text[256];

        target[0] = '\0';
        if (ex->body.size == 0)
                return true;
        json_t *body = json_loadb((const char *) ex->body.data, ex->body.size, JSON_REJECT_DUPLICATES, &error);
        json_t *id = json_object_get(body, "id");
        bool good = json_is_object(body) && (id == NULL || json_is_string(id) || json_is_null(id)) &&
                    json_object_size(body) == (id != NULL);
        bool fits = json_string_length(id) < NODE_TEXT_BYTES;
        if (good && fits) {
                (void) snprintf(target, NODE_TEXT_BYTES, "%s", json_is_string(id) ? json_string_value(id) : "");
        } else if (good) { /* no node has such a name */
                api_refuse(ex, 500, ERROR_NOT_FOUND, "stepdown: node not found in cluster");
        } else {
                (void) snprintf(text, sizeof text, "invalid JSON: %s",
                                body == NULL ? error.text : "want an object with only \"id\", as a string");
                api_refuse_invalid(ex, text);
        }
        json_decref(body);
        return good && fits;
}

static void on_failed(exchange *ex, const failure *f) {
        failure_answer answer;
        failure whole = *f;
        whole.write = true;
        failure_answer_of(&whole, &answer);
        api_refuse_failed(ex, &answer);
}

static void answer_done(exchange *ex) {
        const http_head head = { .status = 200, .content_type = API_JSON, .served_by = true };
        api_respond(ex, &head, (rq_bytes) {0}, (rq_bytes) {0});
}

/* Answers for a follower whose consensus can't pass the wish on: says where to go. */
static void answer_not_leader(exchange *ex) {
        const char *address = ex->gw->node.leader_api_addr;
        char text[GATEWAY_URL_BYTES + 64], url[GATEWAY_URL_BYTES];
        (void) snprintf(text, sizeof text, "stepdown: not leader, nothing was done%s%s",
                        address[0] != '\0' ? ", ask " : "", address[0] != '\0' ? gateway_url(address, url) : "");
        api_refuse(ex, 503, ERROR_WRONG_NODE, text);
}

static void on_deadline(exchange *ex) {
        api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN, "stepdown: timed out, see /leader for what came of it");
}

static void on_link_down(exchange *ex, ipc_role role) {
        if (role == IPC_CONSENSUS)
                api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN,
                           "stepdown: rq-consensus was restarted, see /leader for what came of it");
}

static void tell(exchange *ex, const Rq__TransferDone *done) {
        char words[256];
        switch (done->outcome) {
        case RQ__TRANSFER_DONE__OUTCOME__DONE:
                answer_done(ex);
                return;
        case RQ__TRANSFER_DONE__OUTCOME__NO_LEADER:
                api_refuse_no_leader(ex, 503);
                return;
        case RQ__TRANSFER_DONE__OUTCOME__NOT_LEADER:
                answer_not_leader(ex);
                return;
        case RQ__TRANSFER_DONE__OUTCOME__NOT_FOUND:
                api_refuse(ex, 500, ERROR_NOT_FOUND, "stepdown: node not found in cluster");
                return;
        case RQ__TRANSFER_DONE__OUTCOME__ALREADY_LEADER:
                api_refuse(ex, 500, ERROR_CONFLICT, "stepdown: cannot step down to the current Leader");
                return;
        case RQ__TRANSFER_DONE__OUTCOME__NO_PEER:
                /* Without wait 200 only says that the wish was taken: clients of rqlite rely on it. */
                if (ex->params.wait)
                        api_refuse(ex, 500, ERROR_NO_OTHER_VOTER, "stepdown: cannot find peer");
                else
                        answer_done(ex);
                return;
        case RQ__TRANSFER_DONE__OUTCOME__NOT_A_VOTER:
                api_refuse(ex, 500, ERROR_CONFLICT, "stepdown: the node is not a voter");
                return;
        case RQ__TRANSFER_DONE__OUTCOME__TIMEOUT: /* the transfer may still be under way */
                api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN, "stepdown: timed out, the leader is the same");
                return;
        default: /* FAILED, and what a newer version may say */
                (void) snprintf(words, sizeof words, "stepdown: %s", done->text[0] != '\0' ? done->text : "failed");
                api_refuse(ex, 500,
                           done->outcome == RQ__TRANSFER_DONE__OUTCOME__FAILED ? ERROR_CONFLICT : ERROR_INTERNAL,
                           words);
        }
}

static rq_err on_done(exchange *ex, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__TransferDone *done = rq__transfer_done__unpack(NULL, frame->body.size, frame->body.data);
        if (done == NULL)
                return RQ_EPROTO;
        tell(ex, done);
        rq__transfer_done__free_unpacked(done, NULL);
        return RQ_OK;
}

static const exchange_wait until_done = {
        .on_deadline = on_deadline,
        .reply = IPC_TRANSFER_DONE,
        .on_reply = on_done,
        .on_failed = on_failed,
        .on_link_down = on_link_down,
};

static void send_transfer(exchange *ex, ipc_link *link, const char *target) {
        const uint64_t left_us = exchange_time_left_us(ex);
        Rq__Transfer transfer = RQ__TRANSFER__INIT;
        uint8_t packed[PACKED_BYTES_MAX];
        transfer.node_id = (char *) (uintptr_t) target;
        transfer.wait = ex->params.wait;
        transfer.timeout_us = left_us - left_us / 8; /* consensus knows what came of it: so it answers first */
        size_t size = rq__transfer__pack(&transfer, packed);
        if (ipc_link_send(link, IPC_TRANSFER, ex->id, rq_bytes_of(packed, size), (rq_bytes) {0}) < 0) {
                api_refuse_busy(ex);
                return;
        }
        exchange_hold(ex, &until_done, left_us);
}

static void complete(exchange *ex);
static void on_flushed(exchange *ex);

static void hand_over(exchange *ex, bool flushed) {
        ipc_link *link = ex->gw->node.known ? ipc_connector_link(ex->gw->consensus) : NULL;
        char target[NODE_TEXT_BYTES];
        if (!read_target(ex, target) || leader_redirect(ex, complete))
                return;
        if (link == NULL || !leader_is_known(ex->gw))
                api_refuse_no_leader(ex, 503);
        else if (flushed || !queue_flush_before(ex, exchange_time_left_us(ex) / 2, on_flushed))
                send_transfer(ex, link, target);
}

/* Queued writes go first, to the leader that is known. */
static void complete(exchange *ex) { hand_over(ex, false); }
static void on_flushed(exchange *ex) { hand_over(ex, true); }

const endpoint_functions stepdown_endpoint = { .complete = complete };
