#include "cluster/roll_call.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "base/keyed_hash.h"
#include "cluster/documents.h"
#include "consensus.pb-c.h"
#include "feature_levels.h"

/* A message:    0 u8 type   8 u64 id of the asking exchange
 * ROLL_REPLY:   1 u8 has_admin   4 u32 everybody   16 u64 enforced index   24 u64 hash of the node id
 * USAGE_CALL:   16 u64 first database   24 u64 last database
 * USAGE_REPLY:  16 u64 that first database   24 u64 hash of the node id   32 u64 the next one to ask for; 0: none
 *               40 u64 start of the gateway   48 rows
 * MIRRORS_CALL and MIRRORS_REPLY are the same, with the positions and the database of mirror_table_write(). */
enum { ROLL_CALL = 10, ROLL_REPLY = 11, USAGE_CALL = 16, USAGE_REPLY = 17, MIRRORS_CALL = 18, MIRRORS_REPLY = 19 };
enum { ROWS_HEAD_BYTES = 48, DETOUR_BYTES = 16 /* that consensus may add */ };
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
        rq_timer repeat;
} call;

static call *own_call(exchange *ex) { return *(call **) exchange_own(ex); }

static void on_client_late(exchange *client) { exchange_hold(client, client->wait, CLIENT_MARGIN_US); }
static const exchange_wait for_call = { .on_deadline = on_client_late };

static uint64_t hash_of(const char *node_id) { return rq_keyed_hash(&(rq_hash_key) {0}, rq_bytes_text(node_id)).low; }

/* member: 0 for all. */
static void send_message(gateway *gw, uint64_t member, const uint8_t *message, size_t size) {
        ipc_link *link = ipc_connector_link(gw->consensus);
        uint8_t body[ADDRESS_BYTES_MAX];
        Rq__Turn to = RQ__TURN__INIT;
        to.to = member != 0 ? RQ__TURN__TO__MEMBER : RQ__TURN__TO__ALL;
        to.member = member;
        if (link != NULL)
                (void) ipc_link_send(link, IPC_TURN, FRAME_ID, rq_bytes_of(body, rq__turn__pack(&to, body)),
                                     rq_bytes_of(message, size));
}

static void on_free(exchange *ex) {
        call *c = own_call(ex);
        rq_timer_done(&c->repeat);
        free(c->members);
        free(c);
}

/* NULL: it is gone. */
static exchange *client_of(exchange *ex) {
        exchange *client = exchange_find(&ex->gw->exchanges, own_call(ex)->client_id);
        return client != NULL && exchange_waits_for(client, &for_call) ? client : NULL;
}

static void finish(exchange *ex) {
        const call *c = own_call(ex);
        exchange *client = client_of(ex);
        if (client != NULL) {
                exchange_end_wait(client);
                c->done(client, &(roll) { .members = c->members, .count = c->count });
        }
        exchange_free(ex);
}

static const exchange_wait for_replies = { .on_deadline = finish };

static void send_question(exchange *ex, uint64_t member, uint64_t first) {
        static const uint8_t types[] = { [ROLL_OF_ACCESS] = ROLL_CALL, [ROLL_OF_USAGE] = USAGE_CALL,
                                         [ROLL_OF_MIRRORS] = MIRRORS_CALL };
        const roll_question *q = &own_call(ex)->question;
        uint8_t message[MESSAGE_BYTES] = { types[q->topic] };
        rq_put_u64(message + 8, ex->id);
        rq_put_u64(message + 16, first);
        rq_put_u64(message + 24, q->last);
        send_message(ex->gw, member, message, sizeof message);
}

static void ask(void *arg) {
        exchange *ex = arg;
        call *c = own_call(ex);
        send_question(ex, 0, c->question.first);
        rq_timer_set(&c->repeat, c->pause_us);
        c->pause_us = c->pause_us < PAUSE_MAX_US / 2 ? 2 * c->pause_us : PAUSE_MAX_US;
}

static void on_members_known(exchange *ex) {
        call *c = own_call(ex);
        const json_t *nodes = json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "nodes");
        c->members = calloc(json_array_size(nodes) + 1, sizeof *c->members);
        if (c->members == NULL || rq_timer_init(&c->repeat, ex->gw->loop, ask, ex) < 0) {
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
                m->is_replica = json_is_true(json_object_get(node, "read_replica"));
                m->next = c->question.first;
        }
        if (c->count == 0) {
                finish(ex);
                return;
        }
        exchange_hold(ex, &for_replies, c->question.wait_us);
        ask(ex);
}

void roll_call_start(exchange *client, roll_question question, roll_call_done *done) {
        call *c = malloc(sizeof *c);
        exchange *ex = c != NULL ? exchange_open_internal(client->gw, STATUS_WAIT_MS * 1000) : NULL;
        if (ex == NULL) {
                free(c);
                done(client, &(roll) {0});
                return;
        }
        *c = (call) { .client_id = client->id, .done = done, .question = question,
                      .pause_us = question.on_rows != NULL ? PAUSE_MAX_US : PAUSE_FIRST_US };
        *(call **) exchange_own(ex) = c;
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
        send_message(gw, member, message, sizeof message);
}

static void reply_rows(gateway *gw, uint64_t member, const uint8_t *question) {
        enum { ROWS_BYTES = ROLL_MESSAGE_BYTES_MAX - DETOUR_BYTES - ROWS_HEAD_BYTES };
        const bool is_usage = question[0] == USAGE_CALL;
        uint8_t message[ROWS_HEAD_BYTES + ROWS_BYTES] = { is_usage ? USAGE_REPLY : MIRRORS_REPLY };
        uint8_t *rows = message + ROWS_HEAD_BYTES;
        const uint64_t last = rq_get_u64(question + 24);
        uint64_t next = rq_get_u64(question + 16);
        const size_t size = is_usage ? usage_write_rows(&gw->usage, &next, last, rows, ROWS_BYTES)
                                     : mirror_table_write(&gw->mirrors, &next, last, rq_clock_mono_us(), rows,
                                                          ROWS_BYTES);
        memcpy(message + 8, question + 8, 16);
        rq_put_u64(message + 24, hash_of(gw->node.node_id));
        rq_put_u64(message + 32, next);
        rq_put_u64(message + 40, gw->started_wall_us);
        if (size != SIZE_MAX && gw->node.feature_level >= OPERATOR_LEVEL)
                send_message(gw, member, message, ROWS_HEAD_BYTES + size);
}

static void take_access(const call *c, roll_member *m, const uint8_t *message) {
        m->has_admin = message[1] != 0;
        m->everybody = rq_get_u32(message + 4);
        m->is_confirmed |= rq_get_u64(message + 16) >= c->question.index;
}

/* Each new page asks for the next. So does a repeat of the first page, in case a later message was lost. */
static void take_rows(exchange *ex, roll_member *m, uint64_t member, rq_bytes message) {
        const roll_question *q = &own_call(ex)->question;
        const uint64_t first = rq_get_u64(message.data + 16);
        const bool is_new = first == m->next;
        exchange *client = client_of(ex);
        if (m->is_confirmed || client == NULL || q->on_rows == NULL || message.size < ROWS_HEAD_BYTES)
                return;
        if (is_new) {
                q->on_rows(client, m, rq_bytes_of(message.data + ROWS_HEAD_BYTES, message.size - ROWS_HEAD_BYTES));
                m->next = rq_get_u64(message.data + 32);
                m->started_us = rq_get_u64(message.data + 40);
                m->is_confirmed = m->next == 0;
                exchange_hold(ex, &for_replies, q->wait_us);
        }
        if (!m->is_confirmed && (is_new || first == q->first))
                send_question(ex, member, m->next);
}

static void take_reply(gateway *gw, uint64_t member, rq_bytes message) {
        exchange *ex = exchange_find(&gw->exchanges, rq_get_u64(message.data + 8));
        if (ex == NULL || !exchange_waits_for(ex, &for_replies))
                return;
        const call *c = own_call(ex);
        bool is_complete = true;
        for (roll_member *m = c->members; m < c->members + c->count; m++) {
                if (hash_of(m->id) == rq_get_u64(message.data + 24)) {
                        m->has_replied = true;
                        if (message.data[0] != ROLL_REPLY)
                                take_rows(ex, m, member, message);
                        else
                                take_access(c, m, message.data);
                }
                is_complete &= m->is_confirmed ||
                               ((c->question.skips_unreachable || m->is_replica) && !m->is_reachable);
        }
        if (is_complete)
                finish(ex);
}

bool roll_call_take(gateway *gw, const ipc_frame *frame) {
        const uint8_t type = frame->payload.size >= MESSAGE_BYTES ? frame->payload.data[0] : 0;
        const bool is_reply = type == ROLL_REPLY || type == USAGE_REPLY || type == MIRRORS_REPLY;
        if (!is_reply && type != ROLL_CALL && type != USAGE_CALL && type != MIRRORS_CALL)
                return frame->request_id == FRAME_ID;
        Rq__Turn *from = rq__turn__unpack(NULL, frame->body.size, frame->body.data);
        const uint64_t member = from != NULL ? from->member : 0;
        rq__turn__free_unpacked(from, NULL);
        if (member != 0 && is_reply)
                take_reply(gw, member, frame->payload);
        else if (member != 0 && gw->node.known)
                (type == ROLL_CALL ? reply : reply_rows)(gw, member, frame->payload.data);
        return true;
}
