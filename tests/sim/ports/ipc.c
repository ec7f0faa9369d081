/* ipc/ipc_link.h and ipc/ipc_endpoint.h: the links to the models of the gateway and the store. Frames have production's
 * types and bodies, and go through the node's own tables of rules. */
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "ports/ports.h"

enum { LINK_US = 30, BODY_BYTES = 4096 };

struct ipc_link {
        sim_node *n;
        ipc_role role;
        rq_uuid incarnation;
        ipc_handlers handlers;
        bool up;
        uint64_t taken;
        rq_buf reserved;
        void *data;
};

struct ipc_listener {
        ipc_link link; /* the gateway's */
};

struct ipc_connector {
        ipc_link link;
        uint64_t store_incarnation;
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
                           frame->type, link->role == IPC_STORE ? "store" : "gateway", rq_err_text(r));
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

static store_frame *frame_new(ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        store_frame *f = malloc(sizeof *f + body.size + payload.size);
        rq_assert(f != NULL);
        *f = (store_frame) { .type = type, .request_id = request_id, .body_bytes = body.size,
                             .payload_bytes = payload.size };
        if (body.size > 0)
                memcpy(f->data, body.data, body.size);
        if (payload.size > 0)
                memcpy(f->data + body.size, payload.data, payload.size);
        return f;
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
                .data = frame_new(frame->type, frame->request_id, frame->body, frame->payload),
        });
}

rq_err ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        const ipc_frame frame = { .type = type, .request_id = request_id, .body = body, .payload = payload };
        if (!link->up)
                return RQ_EPIPE;
        if (!node_effect(link->n))
                return RQ_OK;
        if (link->role == IPC_STORE)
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
        world_fail(world_running(), "protocol", "node %u closes the link of a service", link->n->number);
}

/* No frame ever waits in a buffer. */
void ipc_link_hear_out(ipc_link *link) { (void) link; }
void ipc_link_write_out(ipc_link *link, int wait_ms) { (void) link, (void) wait_ms; }
size_t ipc_link_queued_bytes(const ipc_link *link) { return link->reserved.size; }

uint64_t ipc_link_taken_count(const ipc_link *link) { return link->taken; }
ipc_role ipc_link_role(const ipc_link *link) { return link->role; }
const rq_uuid *ipc_link_incarnation(const ipc_link *link) { return &link->incarnation; }
void ipc_link_set_data(ipc_link *link, void *data) { link->data = data; }
void *ipc_link_data(const ipc_link *link) { return link->data; }

uint16_t ipc_link_protocol_minor(const ipc_link *link) {
        (void) link;
        return IPC_PROTOCOL_MINOR;
}

/* --- the gateway ------------------------------------------------------------ */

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

/* --- the store -------------------------------------------------------------- */

void port_store_changed(world *w, sim_node *n) {
        if (n->connector != NULL)
                world_plan(w, arrival_us(w, &n->store.link.from_store_us),
                           (event) { .type = EVENT_STORE_LINK, .node = (uint8_t) n->number, .tag = n->incarnation });
}

rq_err ipc_connect(rq_loop *loop, int run_dir_fd, const char *socket_name, const ipc_identity *self,
                   const ipc_handlers *handlers, ipc_connector **ret_connector) {
        sim_node *n = node_current();
        (void) loop, (void) run_dir_fd, (void) socket_name, (void) self;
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
        unlink_store(connector->link.n);
        connector->link.n->connector = NULL;
        rq_buf_done(&connector->link.reserved);
        free(connector);
        return NULL;
}

ipc_link *ipc_connector_link(const ipc_connector *connector) {
        return connector != NULL && connector->link.up ? &connector->link.n->connector->link : NULL;
}

void port_store_on_link(world *w, sim_node *n) {
        if (n->connector == NULL || reaches_store(n))
                return;
        node_enter(w, n);
        unlink_store(n);
        if (n->store.up) {
                n->connector->store_incarnation = n->store.incarnation;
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
                        .data = frame_new(type, request_id, pack(body, packed), payload),
                });
}

void port_store_on_frame(world *w, sim_node *n, const event *e) {
        const store_frame *f = e->data;
        if (e->number != n->store.link.number)
                return;
        const ipc_frame frame = { .type = f->type, .request_id = f->request_id,
                                  .body = rq_bytes_of(f->data, f->body_bytes),
                                  .payload = rq_bytes_of(f->data + f->body_bytes, f->payload_bytes) };
        if (f->type == IPC_FETCH)
                n->store.link.fetch_handled = f->request_id;
        node_enter(w, n);
        deliver(w, &n->connector->link, &frame);
        node_leave(w, n);
}
