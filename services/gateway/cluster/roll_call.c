#include "cluster/roll_call.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/keyed_hash.h"
#include "cluster/documents.h"
#include "consensus.pb-c.h"

/* A message:  0 u8 ROLL_CALL or ROLL_REPLY   8 u64 id of the asking exchange
 * A reply:    1 u8 has_admin   4 u32 everybody   16 u64 enforced index   24 u64 hash of the node id */
enum { ROLL_CALL = 10, ROLL_REPLY = 11 };
enum { MESSAGE_BYTES = 32, ADDRESS_BYTES_MAX = 64, PAUSE_FIRST_US = 2000, PAUSE_MAX_US = 200000 };

/* Consensus acknowledges under this id. 0 and small numbers belong to the write lock. */
#define FRAME_ID UINT64_MAX
#define CLIENT_MARGIN_US (UINT64_C(1000) * (STATUS_WAIT_MS + 5000))

/* The state of the call's own exchange. */
typedef struct call {
        uint64_t client_id;
        roll_call_done *done;
        roll_question question;
        roll_member *members;
        uint32_t count, pause_us;
        rq_timer *repeat;
} call;

_Static_assert(sizeof(call) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static void on_client_late(exchange *client) { exchange_hold(client, client->wait, CLIENT_MARGIN_US); }
static const exchange_wait for_call = { .on_deadline = on_client_late };

static uint64_t hash_of(const char *node_id) { return rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_text(node_id)).low; }

/* member: 0 for all. */
static void send_message(gateway *gw, uint64_t member, const uint8_t message[static MESSAGE_BYTES]) {
        ipc_link *link = ipc_connector_link(gw->consensus);
        uint8_t body[ADDRESS_BYTES_MAX];
        Rq__Turn to = RQ__TURN__INIT;
        to.to = member != 0 ? RQ__TURN__TO__MEMBER : RQ__TURN__TO__ALL;
        to.member = member;
        if (link != NULL)
                (void) ipc_link_send(link, IPC_TURN, FRAME_ID, rq_bytes_of(body, rq__turn__pack(&to, body)),
                                     rq_bytes_of(message, MESSAGE_BYTES));
}

static void on_free(exchange *ex) {
        call *c = exchange_own(ex);
        if (c->repeat != NULL)
                rq_timer_done(c->repeat);
        free(c->repeat);
        free(c->members);
}

static void finish(exchange *ex) {
        const call *c = exchange_own(ex);
        exchange *client = exchange_find(&ex->gw->exchanges, c->client_id);
        if (client != NULL && exchange_waits_for(client, &for_call)) {
                exchange_end_wait(client);
                c->done(client, &(roll) { .members = c->members, .count = c->count });
        }
        exchange_free(ex);
}

static const exchange_wait for_replies = { .on_deadline = finish };

static void ask(void *arg) {
        exchange *ex = arg;
        call *c = exchange_own(ex);
        uint8_t message[MESSAGE_BYTES] = { ROLL_CALL };
        rq_put_u64(message + 8, ex->id);
        send_message(ex->gw, 0, message);
        rq_timer_set(c->repeat, c->pause_us);
        c->pause_us = c->pause_us < PAUSE_MAX_US / 2 ? 2 * c->pause_us : PAUSE_MAX_US;
}

static void on_members_known(exchange *ex) {
        call *c = exchange_own(ex);
        const json_t *nodes = json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "nodes");
        c->members = calloc(json_array_size(nodes) + 1, sizeof *c->members);
        c->repeat = calloc(1, sizeof *c->repeat);
        if (c->members == NULL || c->repeat == NULL || rq_timer_init(c->repeat, ex->gw->loop, ask, ex) < 0) {
                finish(ex);
                return;
        }
        for (size_t i = 0; i < json_array_size(nodes); i++) {
                const json_t *node = json_array_get(nodes, i);
                const char *id = json_string_value(json_object_get(node, "id"));
                if (id == NULL || json_is_true(json_object_get(node, "witness")))
                        continue;
                roll_member *m = &c->members[c->count++];
                (void) snprintf(m->id, sizeof m->id, "%s", id);
                m->is_reachable = json_is_true(json_object_get(node, "reachable"));
        }
        if (c->count == 0) {
                finish(ex);
                return;
        }
        exchange_hold(ex, &for_replies, c->question.wait_us);
        ask(ex);
}

void roll_call_start(exchange *client, roll_question question, roll_call_done *done) {
        exchange *ex = exchange_open_internal(client->gw, STATUS_WAIT_MS * 1000);
        if (ex == NULL) {
                done(client, &(roll) {0});
                return;
        }
        *(call *) exchange_own(ex) = (call) { .client_id = client->id, .done = done, .question = question,
                                              .pause_us = PAUSE_FIRST_US };
        ex->on_free = on_free;
        exchange_hold(client, &for_call, question.wait_us + CLIENT_MARGIN_US);
        documents_ask(ex, DOCUMENT_OF_CONSENSUS, on_members_known);
}

static void reply(gateway *gw, uint64_t member, const uint8_t *question) {
        uint8_t message[MESSAGE_BYTES] = { ROLL_REPLY, access_file_has_admin(gw->access) };
        rq_put_u32(message + 4, access_everybody(gw->access));
        memcpy(message + 8, question + 8, 8);
        rq_put_u64(message + 16, access_copy_enforced_index(&gw->access_copy));
        rq_put_u64(message + 24, hash_of(gw->node.node_id));
        send_message(gw, member, message);
}

static void take_reply(gateway *gw, const uint8_t *message) {
        exchange *ex = exchange_find(&gw->exchanges, rq_get_u64(message + 8));
        if (ex == NULL || !exchange_waits_for(ex, &for_replies))
                return;
        const call *c = exchange_own(ex);
        bool is_complete = true;
        for (roll_member *m = c->members; m < c->members + c->count; m++) {
                if (hash_of(m->id) == rq_get_u64(message + 24)) {
                        m->has_replied = true;
                        m->has_admin = message[1] != 0;
                        m->everybody = rq_get_u32(message + 4);
                        m->is_confirmed |= rq_get_u64(message + 16) >= c->question.index;
                }
                is_complete &= m->is_confirmed || (c->question.skips_unreachable && !m->is_reachable);
        }
        if (is_complete)
                finish(ex);
}

bool roll_call_take(gateway *gw, const ipc_frame *frame) {
        const uint8_t *message = frame->payload.data;
        if (frame->payload.size != MESSAGE_BYTES || (message[0] != ROLL_CALL && message[0] != ROLL_REPLY))
                return frame->request_id == FRAME_ID;
        if (message[0] == ROLL_REPLY) {
                take_reply(gw, message);
                return true;
        }
        Rq__Turn *from = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        if (from != NULL && from->member != 0 && gw->node.known)
                reply(gw, from->member, message);
        rq__turn__free_unpacked(from, NULL);
        return true;
}
