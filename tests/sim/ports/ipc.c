/* ipc/ipc_link.h and ipc/ipc_endpoint.h: the links of consensus to the models of the gateway and the store, and those
 * of a real gateway. Frames have production's types and bodies, and go through each service's own tables of rules. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "ports/ports.h"

enum { LINK_US = 30, BODY_BYTES = 4096, RETRY_US_MIN = 5000, RETRY_US_MAX = 100000 };

struct ipc_link {
        sim_node *n;
        ipc_role role;
        rq_uuid incarnation;
        ipc_handlers handlers;
        bool up;
        channel_end *end; /* NULL: its peer is called directly */
        uint64_t sent, taken;
        rq_buf reserved;
        void *data;
};

struct ipc_listener {
        ipc_link link; /* the gateway's */
};

struct ipc_connector {
        ipc_link link;
        uint64_t store_incarnation; /* of consensus' connector */

        /* Of a gateway's. */
        rq_uuid self;
        rq_timer retry;
        uint64_t retry_us;
        rq_task closed;
};

/* --- a link ----------------------------------------------------------------- */

static void link_up(ipc_link *link) {
        link->up = true;
        link->data = NULL;
        link->handlers.on_up(link->handlers.arg, link);
}

static void link_down(ipc_link *link) {
        if (RQ_TAKE(link->up, false))
                link->handlers.on_down(link->handlers.arg, link);
}

static void deliver(world *w, ipc_link *link, const ipc_frame *frame) {
        const ipc_handlers *h = &link->handlers;
        const ipc_rule *rule = h->rules;
        while (rule->type != frame->type)
                rq_assert(++rule < h->rules + h->rule_count);
        rq_assert((rule->from & link->role) != 0 && frame->body.size <= rule->body_bytes_max &&
                  frame->payload.size <= rule->payload_bytes_max);
        link->taken++;
        const rq_err r = rule->handler(h->arg, link, frame);
        if (r < 0)
                world_fail(w, "protocol", "node %u refuses a frame of type %u from its %s: %s", link->n->number,
                           frame->type, link->role == IPC_STORE ? "store" : link->role == IPC_GATEWAY ? "gateway"
                                                                                             : "consensus",
                           rq_err_text(r));
        if (h->on_turn_end != NULL)
                h->on_turn_end(h->arg, link);
}

static rq_bytes pack(const ProtobufCMessage *body, uint8_t packed[static BODY_BYTES]) {
        if (body == NULL)
                return (rq_bytes) {0};
        rq_assert(protobuf_c_message_get_packed_size(body) <= BODY_BYTES);
        return rq_bytes_of(packed, protobuf_c_message_pack(body, packed));
}

/* How long until a frame that is sent now arrives: never before the previous one. */
static uint64_t arrival_us(world *w, uint64_t *last_us) {
        const uint64_t at_us = w->now_us + LINK_US + world_random(w, LINK_US);
        *last_us = at_us > *last_us ? at_us : *last_us;
        return *last_us - w->now_us;
}

/* False: the store that the link leads to has ended, which consensus may not know yet. */
static bool reaches_store(const sim_node *n) {
        return n->connector != NULL && n->connector->link.up && n->connector->store_incarnation == n->store.incarnation;
}

static void send_to_store(world *w, sim_node *n, const ipc_frame *frame) {
        if (frame->type == IPC_INSTALL_COMMIT)
                check_install_ordered(w, n);
        if (!reaches_store(n) || store_take_at_once(w, n, frame))
                return;
        world_plan(w, arrival_us(w, &n->store.link.to_store_us), (event) {
                .type = EVENT_STORE_FRAME, .node = (uint8_t) n->number, .tag = n->store.incarnation,
                .number = n->store.link.number,
                .data = store_frame_new(frame),
        });
}

static bool is_gateways(const ipc_link *link) { return link->end != NULL && link->role != IPC_GATEWAY; }

/* A link that was closed is down at once, although its on_down comes later. */
static bool is_up(const ipc_link *link) { return link->up && (link->end == NULL || link->end->is_open); }

rq_err ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        const ipc_frame frame = { .type = type, .request_id = request_id, .body = body, .payload = payload };
        if (!is_up(link))
                return RQ_EPIPE;
        link->sent++;
        if (!(is_gateways(link) ? process_effect : node_effect)(link->n))
                return RQ_OK;
        if (link->end != NULL)
                channel_send(world_running(), link->end, &frame);
        else if (link->role == IPC_STORE)
                send_to_store(world_running(), link->n, &frame);
        else if (type == IPC_REQUEST_FAILED)
                clients_on_failed(world_running(), link->n, &frame);
        return RQ_OK;
}

rq_err ipc_link_reserve(ipc_link *link, size_t body_bytes, size_t payload_bytes, uint8_t **ret_space) {
        const rq_err r = rq_buf_reserve(&link->reserved, body_bytes + payload_bytes);
        *ret_space = link->reserved.data;
        return r;
}

void ipc_link_commit(ipc_link *link, ipc_type type, uint64_t request_id, size_t body_bytes, size_t payload_bytes) {
        const uint8_t *data = link->reserved.data;
        (void) ipc_link_send(link, type, request_id, rq_bytes_of(data, body_bytes),
                             rq_bytes_of(data + body_bytes, payload_bytes));
}

void ipc_link_close(ipc_link *link) {
        if (!is_gateways(link)) {
                world_fail(world_running(), "protocol", "node %u closes the link of a service", link->n->number);
                return;
        }
        channel_close(world_running(), link->end, true);
        rq_task_post(&link->n->process.connectors[link->end->kind]->closed);
}

static void take_last_frame(world *w, channel_end *end, const ipc_frame *frame) {
        deliver(w, &end->n->services->link, frame);
}

/* The gateway may not yet have written all that it has sent. */
void ipc_link_hear_out(ipc_link *link) {
        while (link->end != NULL && link->end->inbox.size > 0 && world_chance(world_running(), 700))
                channel_read(world_running(), link->end, take_last_frame);
}

/* No frame ever waits for room in a socket. */
void ipc_link_write_out(ipc_link *link, int wait_ms) {
        (void) wait_ms;
        if (is_gateways(link) && is_up(link) && !link->n->process.dying)
                channel_write_out(link->end);
}

size_t ipc_link_queued_bytes(const ipc_link *link) { return link->reserved.size; }

bool ipc_link_has_unread(const ipc_link *link) { return channel_has_unread(link->end); }

int ipc_link_take_fd(ipc_link *link) {
        (void) link;
        return -1;
}

uint64_t ipc_link_sent_count(const ipc_link *link) { return link->sent; }
uint64_t ipc_link_taken_count(const ipc_link *link) { return link->taken; }
ipc_role ipc_link_role(const ipc_link *link) { return link->role; }
const rq_uuid *ipc_link_incarnation(const ipc_link *link) { return &link->incarnation; }
void ipc_link_set_data(ipc_link *link, void *data) { link->data = data; }
void *ipc_link_data(const ipc_link *link) { return link->data; }

uint16_t ipc_link_protocol_minor(const ipc_link *link) {
        (void) link;
        return IPC_PROTOCOL_MINOR;
}

/* --- consensus' link to the gateway ----------------------------------------- */

rq_err ipc_listen(rq_loop *loop, int run_dir_fd, const char *socket_name, const ipc_identity *self,
                  const ipc_handlers *handlers, ipc_listener **ret_listener) {
        sim_node *n = node_current();
        (void) loop, (void) run_dir_fd, (void) socket_name, (void) self;
        *ret_listener = n->services = malloc(sizeof *n->services);
        rq_assert(n->services != NULL);
        n->services->link = (ipc_link) { .n = n, .role = IPC_GATEWAY, .handlers = *handlers };
        return RQ_OK;
}

ipc_listener *ipc_listener_free(ipc_listener *listener) {
        if (listener == NULL)
                return NULL;
        sim_node *n = listener->link.n;
        channel_close(world_running(), &n->channels[CHANNEL_CONSENSUS].ends[SIDE_SERVICE], n->dying);
        link_down(&listener->link);
        listener->link.n->services = NULL;
        free(listener);
        return NULL;
}

void port_gateway_connect(sim_node *n) {
        link_down(&n->services->link);
        link_up(&n->services->link);
}

void port_gateway_send(world *w, sim_node *n, ipc_type type, uint64_t request_id, const ProtobufCMessage *body,
                       rq_bytes payload) {
        uint8_t packed[BODY_BYTES];
        const ipc_frame frame = { .type = type, .request_id = request_id, .body = pack(body, packed),
                                  .payload = payload };
        node_enter(w, n);
        deliver(w, &n->services->link, &frame);
        node_leave(w, n);
}

/* --- a real gateway's links -------------------------------------------------- */

static void try_connect(void *arg) {
        ipc_connector *c = arg;
        const channel_kind kind = c->link.role == IPC_STORE ? CHANNEL_STORE : CHANNEL_CONSENSUS;
        if (channel_connect(world_running(), c->link.n, kind, &c->self))
                return;
        rq_timer_set(&c->retry, c->retry_us);
        c->retry_us = 2 * c->retry_us < RETRY_US_MAX ? 2 * c->retry_us : RETRY_US_MAX;
}

static void on_closed(void *arg) {
        ipc_connector *c = arg;
        link_down(&c->link);
        rq_timer_set(&c->retry, c->retry_us = RETRY_US_MIN);
}

static ipc_connector *connect_gateway(channel_kind kind, const ipc_identity *self, const ipc_handlers *handlers) {
        sim_node *n = process_current();
        ipc_connector *c = n->process.connectors[kind] = malloc(sizeof *c);
        rq_assert(c != NULL);
        *c = (ipc_connector) {
                .link = { .n = n, .role = kind == CHANNEL_STORE ? IPC_STORE : IPC_CONSENSUS, .handlers = *handlers,
                          .end = &n->channels[kind].ends[SIDE_GATEWAY] },
                .self = self->incarnation, .retry_us = RETRY_US_MIN,
        };
        (void) rq_timer_init(&c->retry, n->process.loop, try_connect, c);
        (void) rq_task_init(&c->closed, n->process.loop, on_closed, c);
        try_connect(c);
        return c;
}

static void disconnect_gateway(ipc_connector *c) {
        channel_close(world_running(), c->link.end, true);
        link_down(&c->link);
        rq_timer_done(&c->retry);
        rq_task_done(&c->closed);
}

static void take(world *w, ipc_link *link, channel_end *end, const ipc_frame *frame) {
        if (frame->type != IPC_HELLO) {
                deliver(w, link, frame);
                return;
        }
        if (end->side == SIDE_SERVICE)
                channel_send(w, end, frame);
        link->end = end;
        link->incarnation = channel_peer(end)->incarnation;
        link->sent = link->taken = 0;
        link_up(link);
}

void port_link_take(world *w, channel_end *end, const ipc_frame *frame) {
        sim_node *n = end->n;
        if (end->side == SIDE_SERVICE) {
                node_enter(w, n);
                if (frame != NULL)
                        take(w, &n->services->link, end, frame);
                else
                        link_down(&n->services->link);
                node_leave(w, n);
                return;
        }
        process_enter(n);
        if (frame != NULL)
                take(w, &n->process.connectors[end->kind]->link, end, frame);
        else
                on_closed(n->process.connectors[end->kind]);
        process_leave(w, n);
}

/* --- consensus' link to the store -------------------------------------------- */

void port_store_changed(world *w, sim_node *n) {
        if (n->connector != NULL)
                world_plan(w, arrival_us(w, &n->store.link.from_store_us),
                           (event) { .type = EVENT_STORE_LINK, .node = (uint8_t) n->number, .tag = n->incarnation });
}

rq_err ipc_connect(rq_loop *loop, int run_dir_fd, const char *socket_name, const ipc_identity *self,
                   const ipc_handlers *handlers, ipc_connector **ret_connector) {
        sim_node *n = node_current();
        (void) loop, (void) run_dir_fd;
        if (self->role == IPC_GATEWAY) {
                const bool is_store = strcmp(socket_name, IPC_SOCKET_STORE) == 0;
                *ret_connector = connect_gateway(is_store ? CHANNEL_STORE : CHANNEL_CONSENSUS, self, handlers);
                return RQ_OK;
        }
        rq_assert(n->connector == NULL);
        *ret_connector = n->connector = malloc(sizeof *n->connector);
        rq_assert(n->connector != NULL);
        *n->connector = (ipc_connector) { .link = { .n = n, .role = IPC_STORE, .handlers = *handlers } };
        port_store_changed(world_running(), n);
        return RQ_OK;
}

static void unlink_store(sim_node *n) {
        n->store.link.number++;
        store_consensus_down(n);
        link_down(&n->connector->link);
}

ipc_connector *ipc_connector_free(ipc_connector *connector) {
        if (connector == NULL)
                return NULL;
        if (connector->link.end != NULL) {
                disconnect_gateway(connector);
        } else {
                unlink_store(connector->link.n);
                connector->link.n->connector = NULL;
        }
        rq_buf_done(&connector->link.reserved);
        free(connector);
        return NULL;
}

ipc_link *ipc_connector_link(const ipc_connector *connector) {
        return connector != NULL && is_up(&connector->link) ? (ipc_link *) (uintptr_t) &connector->link : NULL;
}

void port_store_on_link(world *w, sim_node *n) {
        if (n->connector == NULL || reaches_store(n))
                return;
        node_enter(w, n);
        unlink_store(n);
        if (n->store.up) {
                n->connector->store_incarnation = n->store.incarnation;
                if (world_has_gateways(w)) /* as channel_connect() names it */
                        rq_put_u64(n->connector->link.incarnation.bytes, n->store.incarnation);
                link_up(&n->connector->link);
                store_linked(w, n);
        }
        node_leave(w, n);
}

void port_store_send(world *w, sim_node *n, ipc_type type, uint64_t request_id, const ProtobufCMessage *body,
                     rq_bytes payload) {
        uint8_t packed[BODY_BYTES];
        if (reaches_store(n))
                world_plan(w, arrival_us(w, &n->store.link.from_store_us), (event) {
                        .type = EVENT_STORE_SAYS, .node = (uint8_t) n->number, .tag = n->incarnation,
                        .number = n->store.link.number,
                        .data = store_frame_new(&(ipc_frame) { .type = type, .request_id = request_id,
                                                               .body = pack(body, packed), .payload = payload }),
                });
}

void port_store_on_frame(world *w, sim_node *n, const event *e) {
        const store_frame *f = e->data;
        if (e->number != n->store.link.number)
                return;
        const ipc_frame frame = store_frame_open(f);
        if (f->type == IPC_FETCH)
                n->store.link.fetch_handled = f->request_id;
        node_enter(w, n);
        deliver(w, &n->connector->link, &frame);
        node_leave(w, n);
}
