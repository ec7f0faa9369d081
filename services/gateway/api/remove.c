/* DELETE /remove: a node is to leave the cluster. POST /promote: a read replica is to become a voter.
 * POST /demote: the reverse. Consensus does it; any node may be asked. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cluster/leader_wait.h"
#include "consensus.pb-c.h"
#include "member_refusals.h"
#include "request/endpoint.h"

enum { PACKED_BYTES_MAX = NODE_TEXT_BYTES + 32 };

static void complete(exchange *ex);
extern const endpoint_functions promote_endpoint, demote_endpoint;

typedef struct change {
        const char *name;
        ipc_type type;
        uint16_t minor; /* that rq-consensus needs */
} change;

static change change_of(const exchange *ex) {
        if (ex->endpoint->functions == &promote_endpoint)
                return (change) { "promote", IPC_PROMOTE, IPC_MINOR_PROMOTE };
        if (ex->endpoint->functions == &demote_endpoint)
                return (change) { "demote", IPC_DEMOTE, IPC_MINOR_DEMOTE };
        return (change) { "remove", IPC_REMOVE, 0 };
}

/* Answers "remove: ...", for example. */
static void answer_words(exchange *ex, unsigned status, error_code error, const char *words) {
        char text[1280];
        (void) snprintf(text, sizeof text, "%s: %s", change_of(ex).name, words);
        api_refuse(ex, status, error, text);
}

static void answer_done(exchange *ex) {
        api_respond(ex, &(http_head) { .status = 200, .served_by = true }, (rq_bytes) {0}, (rq_bytes) {0});
}

/* Reads the id from a body that is exactly {"id": "..."}. Any other gets rqlite's 400 without a
 * word. False: the request was answered. */
static bool read_id(exchange *ex, char id[static NODE_TEXT_BYTES]) {
        json_t *body = json_loadb((const char *) ex->body.data, ex->body.size, JSON_REJECT_DUPLICATES, NULL);
        json_t *value = json_object_get(body, "id");
        const bool good = json_is_string(value) && json_object_size(body) == 1;
        const bool fits = json_string_length(value) > 0 && json_string_length(value) < NODE_TEXT_BYTES;
        if (good && fits)
                (void) snprintf(id, NODE_TEXT_BYTES, "%s", json_string_value(value));
        json_decref(body);
        if (!good && change_of(ex).type != IPC_REMOVE)
                answer_words(ex, 400, ERROR_INVALID_REQUEST, "the body must be {\"id\": \"NODE\"}");
        else if (!good)
                api_refuse_invalid(ex, "");
        else if (!fits && change_of(ex).type != IPC_REMOVE)
                answer_words(ex, change_of(ex).type == IPC_DEMOTE ? 404 : 500, ERROR_NOT_FOUND,
                             "the cluster has no such node");
        else if (!fits) /* no node has such a name, and to remove a node that isn't there is no error */
                answer_done(ex);
        return good && fits;
}

/* Answers that there is no leader. Nothing was done, and the next leader can do it as well. */
static void answer_no_leader(exchange *ex) {
        if (leader_wait(ex, complete))
                return;
        api_refuse_no_leader(ex, 503);
}

static void on_deadline(exchange *ex) {
        answer_words(ex, 504, ERROR_OUTCOME_UNKNOWN, "timed out, see /nodes for what came of it");
}

static void on_link_down(exchange *ex, ipc_role role) {
        if (role == IPC_CONSENSUS)
                answer_words(ex, 504, ERROR_OUTCOME_UNKNOWN,
                             "rq-consensus was restarted, see /nodes for what came of it");
}

/* Clients of /remove and /promote expect 500. */
static void answer_refused(exchange *ex, const char *text) {
        if (change_of(ex).type != IPC_DEMOTE)
                answer_words(ex, 500, ERROR_CONFLICT, text);
        else if (strncmp(text, REFUSAL_UNKNOWN_NODE, strlen(REFUSAL_UNKNOWN_NODE)) == 0)
                answer_words(ex, 404, ERROR_NOT_FOUND, text);
        else
                answer_words(ex, 409, ERROR_CONFLICT, text);
}

static void tell(exchange *ex, const Rq__RemoveDone *done) {
        const char *text = done->text[0] != '\0' ? done->text : "failed";
        switch (done->outcome) {
        case RQ__REMOVE_DONE__OUTCOME__DONE:
                answer_done(ex);
                return;
        case RQ__REMOVE_DONE__OUTCOME__NO_LEADER:
                answer_no_leader(ex);
                return;
        case RQ__REMOVE_DONE__OUTCOME__TIMEOUT:
                on_deadline(ex);
                return;
        case RQ__REMOVE_DONE__OUTCOME__REFUSED:
                answer_refused(ex, text);
                return;
        default: /* what a newer version may say */
                answer_words(ex, 500, ERROR_INTERNAL, text);
        }
}

static rq_err on_done(exchange *ex, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__RemoveDone *done = rq__remove_done__unpack(NULL, frame->body.size, frame->body.data);
        if (done == NULL)
                return RQ_EPROTO;
        tell(ex, done);
        rq__remove_done__free_unpacked(done, NULL);
        return RQ_OK;
}

static const exchange_wait until_removed = {
        .on_deadline = on_deadline, .reply = IPC_REMOVE_DONE, .on_reply = on_done, .on_link_down = on_link_down,
};

static void send_remove(exchange *ex, ipc_link *link, const char *id) {
        const uint64_t left_us = exchange_time_left_us(ex);
        Rq__Remove remove = RQ__REMOVE__INIT;
        uint8_t packed[PACKED_BYTES_MAX];
        remove.node_id = (char *) (uintptr_t) id;
        remove.timeout_us = left_us - left_us / 8; /* consensus knows what came of it: so it answers first */
        const size_t size = rq__remove__pack(&remove, packed);
        if (ipc_link_send(link, change_of(ex).type, ex->id, rq_bytes_of(packed, size), (rq_bytes) {0}) < 0) {
                answer_words(ex, 503, ERROR_OVERLOADED, "rq-consensus is busy");
                return;
        }
        exchange_hold(ex, &until_removed, left_us);
}

static void complete(exchange *ex) {
        ipc_link *link = ex->gw->node.known ? ipc_connector_link(ex->gw->consensus) : NULL;
        char id[NODE_TEXT_BYTES];
        if (!read_id(ex, id) || leader_redirect(ex, complete))
                return;
        if (link == NULL || !leader_is_known(ex->gw)) {
                answer_no_leader(ex);
        } else if (ipc_link_protocol_minor(link) < change_of(ex).minor) {
                answer_words(ex, 501, ERROR_UPGRADE_PENDING, "rq-consensus is of an older version, which can't");
        } else {
                send_remove(ex, link, id);
        }
}

const endpoint_functions remove_endpoint = { .complete = complete };
const endpoint_functions promote_endpoint = { .complete = complete };
const endpoint_functions demote_endpoint = { .complete = complete };
