#include "clients.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "ports/ports.h"

enum { CLIENTS_WHEN_HEALED = 12 }; /* more may keep the connections so busy that who is behind stays there */
enum { GRACE_US = 1500000 }; /* behind its deadline a request is answered, unless something is down */

void clients_done(clients *c) {
        rq_buf_done(&c->requests);
        rq_buf_done(&c->busy);
}

sim_request *clients_request(world *w, uint64_t number) {
        size_t count = w->clients.requests.size / sizeof(sim_request);
        return number == 0 || number > count ? NULL : (sim_request *) (void *) w->clients.requests.data + (number - 1);
}

unsigned clients_place(world *w, uint64_t number) {
        const sim_request *r = clients_request(w, number);
        rq_assert(r != NULL);
        return r->place;
}

static void plan_client(world *w, uint32_t client, uint64_t after_us) {
        world_plan(w, after_us, (event) { .type = EVENT_CLIENT, .node = TRACE_NOBODY, .number = client });
}

void clients_start(world *w) {
        for (uint32_t i = 0; i < w->tuning.clients; i++) {
                const uint64_t none = 0;
                rq_assert(rq_buf_append(&w->clients.busy, &none, sizeof none) >= 0);
                plan_client(w, i, world_random(w, 2 * w->tuning.think_us + 1));
        }
}

static void finish(world *w, uint64_t number, request_state state) {
        sim_request *r = clients_request(w, number);
        if (r->state == REQUEST_PENDING)
                w->clients.pending--;
        r->state = state;
        r->returned_us = w->now_us;
        if (r->client == CLIENT_NONE)
                return;
        uint64_t *busy = (uint64_t *) (void *) w->clients.busy.data + r->client;
        if (*busy != number)
                return;
        *busy = 0;
        uint64_t pause_us = state == REQUEST_DONE ? w->tuning.think_us : 4 * w->tuning.think_us;
        plan_client(w, r->client, world_random(w, 2 * pause_us + 1));
}

static void send_request(world *w, sim_node *n, uint64_t number, const sim_request *r) {
        static const Rq__ReadLevel levels[] = { [DRIVER_READ_WEAK] = RQ__READ_LEVEL__LEVEL_WEAK,
                                                [DRIVER_READ_LINEARIZABLE] = RQ__READ_LEVEL__LEVEL_LINEARIZABLE,
                                                [DRIVER_READ_STRONG] = RQ__READ_LEVEL__LEVEL_STRONG };
        static uint8_t payload[32768];
        Rq__Propose propose = RQ__PROPOSE__INIT;
        Rq__Read read = RQ__READ__INIT;
        request_encode(payload,
                       &(request_body) { .number = number, .node = n->number, .gateway = n->gateway,
                                         .place = r->place });
        propose.kind = RECORD_SQL;
        propose.step_budget = 1;
        propose.timeout_us = read.timeout_us = w->tuning.timeout_us * w->tuning.pace; /* by the node's own clock */
        read.level = levels[r->level];
        read.freshness_us = r->freshness_us * w->tuning.pace;
        read.freshness_strict = r->freshness_us != 0;
        if (r->write)
                port_gateway_send(w, n, IPC_PROPOSE, number, &propose.base,
                                  rq_bytes_of(payload, REQUEST_BYTES + world_random(w, w->tuning.body_bytes)));
        else
                port_gateway_send(w, n, IPC_READ, number, &read.base, rq_bytes_of(payload, REQUEST_BYTES));
}

uint64_t clients_ask(world *w, unsigned node_number, bool write, driver_read_level level, uint32_t client) {
        clients *c = &w->clients;
        sim_node *n = w->nodes[node_number];
        sim_request new = {
                .write = write, .level = level, .node = (uint8_t) node_number,
                .place = (uint8_t) world_random(w, STORE_REGISTERS),
                .client = client, .invoked_us = w->now_us, .deadline_us = w->now_us + w->tuning.timeout_us,
                .floor = c->seen,
        };
        store_named_floors(w, new.named_floors);
        const uint64_t dice = rq_hash_mix(w->o.seed, c->requests.size);
        if (!write && level == DRIVER_READ_LINEARIZABLE && client != CLIENT_NONE && dice % 3 == 0) {
                new.freshness_us = w->tuning.heartbeat_us << dice / 3 % 8;
                new.floor = check_strict_floor(w, n, new.freshness_us);
        }
        rq_assert(rq_buf_append(&c->requests, &new, sizeof new) >= 0);
        uint64_t number = c->requests.size / sizeof new;
        c->pending++;
        if (write)
                c->writes++;
        else
                c->reads++;
        if (client != CLIENT_NONE)
                ((uint64_t *) (void *) c->busy.data)[client] = number;
        if (!n->up || n->outside) {
                finish(w, number, REQUEST_REFUSED);
                return number;
        }
        world_trace(w, (trace_record) { .event = write ? TRACE_WRITE : TRACE_READ, .node = (uint8_t) node_number,
                                        .peer = TRACE_NOBODY, .index = number, .count = (uint64_t) level });
        send_request(w, n, number, &new);
        if (clients_request(w, number)->state == REQUEST_PENDING)
                world_plan(w, w->tuning.timeout_us + GRACE_US,
                           (event) { .type = EVENT_OVERDUE, .node = TRACE_NOBODY, .number = number });
        return number;
}

void clients_on_client(world *w, const event *e) {
        uint32_t client = (uint32_t) e->number;
        if (w->healed && (w->faults.quiet || client >= CLIENTS_WHEN_HEALED))
                return;
        unsigned node_number = (unsigned) world_random(w, w->node_count);
        if (w->duels.on && world_chance(w, 400))
                node_number = w->duels.target;
        if (w->nodes[node_number]->witness) /* it has no gateway */
                node_number = (unsigned) world_random(w, 2);
        const sim_node *n = w->nodes[node_number];
        if (n->paused_until_us > w->now_us) {
                plan_client(w, client, n->paused_until_us - w->now_us + world_random(w, 1000));
                return;
        }
        /* Clients that only read keep asking while those that write wait for a long write. */
        bool write = world_chance(w, 600) && !(w->tuning.long_writes && client % 3 == 1);
        uint64_t dice = world_random(w, 10);
        driver_read_level level = dice < (w->tuning.lease_us > 0 ? 2u : 5u) ? DRIVER_READ_LINEARIZABLE : dice < 8
                ? DRIVER_READ_WEAK : DRIVER_READ_STRONG;
        (void) clients_ask(w, node_number, write, level, client);
}

void clients_see(world *w, raft_index index) {
        if (index > w->clients.seen)
                w->clients.seen = index;
}

void clients_on_result(world *w, sim_node *n, const event *e) {
        const uint64_t *result = e->data;
        sim_request *r = clients_request(w, e->number);
        if (r->node == n->number && e->tag == n->gateway && (r->state == REQUEST_PENDING ||
                                                             r->state == REQUEST_UNKNOWN)) {
                bool counts = r->state == REQUEST_PENDING; /* else nobody waits for it any more */
                r->index = result[0];
                r->value = result[1];
                world_trace(w, (trace_record) {
                        .event = TRACE_RESULT, .node = (uint8_t) n->number, .peer = TRACE_NOBODY, .index = e->number,
                        .count = r->index, .term = r->value,
                });
                check_result(w, e->number, r, counts);
                if (counts) {
                        clients_see(w, r->index);
                        finish(w, e->number, REQUEST_DONE);
                }
        } else if (r->node == n->number && e->tag == n->gateway) {
                check_second_answer(w, e->number, r);
        }
}

static void take_answer(world *w, sim_node *n, const answer *a) {
        sim_request *r = clients_request(w, a->to.request_id);
        world_trace(w, (trace_record) {
                .event = TRACE_ANSWER, .node = (uint8_t) n->number, .peer = TRACE_NOBODY, .index = a->to.request_id,
                .count = a->outcome,
        });
        if (r == NULL || r->node != n->number) {
                world_fail(w, "requests", "node %u answers a request %lu that nobody waits for", n->number,
                           (unsigned long) a->to.request_id);
                return;
        }
        if (r->state != REQUEST_PENDING) {
                /* "Committed, its result is lost": consensus doesn't know that it has arrived. */
                if (a->outcome != OUTCOME_COMMITTED || a->index != r->committed)
                        check_second_answer(w, a->to.request_id, r);
                return;
        }
        static const request_state states[] = {
                [OUTCOME_REFUSED] = REQUEST_REFUSED, [OUTCOME_DROPPED] = REQUEST_DROPPED,
                [OUTCOME_UNKNOWN] = REQUEST_UNKNOWN, [OUTCOME_COMMITTED] = REQUEST_COMMITTED,
        };
        finish(w, a->to.request_id, states[a->outcome]);
        check_answer(w, a->to.request_id, r, a);
        if (a->outcome == OUTCOME_COMMITTED)
                clients_see(w, a->index);
}

void clients_on_failed(world *w, sim_node *n, const ipc_frame *frame) {
        if (frame->request_id == 0 || frame->request_id == CLIENTS_UNTRACKED) /* 0: a node says that it stops */
                return;
        Rq__RequestFailed *body = rq__request_failed__unpack(NULL, frame->body.size, frame->body.data);
        rq_assert(body != NULL);
        if (w->o.trace_out != NULL)
                (void) fprintf(w->o.trace_out, "# request %lu: %s\n", (unsigned long) frame->request_id, body->text);
        take_answer(w, n, &(answer) { .to.request_id = frame->request_id, .outcome = (answer_outcome) body->outcome,
                                      .index = body->index });
        rq__request_failed__free_unpacked(body, NULL);
}

void clients_forget_after(world *w, raft_index kept) {
        clients *c = &w->clients;
        for (uint64_t number = c->requests.size / sizeof(sim_request); number > 0; number--) {
                sim_request *r = clients_request(w, number);
                if (r->committed > kept || r->state == REQUEST_DROPPED) /* a survivor may still have it */
                        r->state = REQUEST_LOST;
                if (r->committed > kept)
                        r->committed = 0;
        }
        c->seen = c->seen < kept ? c->seen : kept;
        for (unsigned i = 0; i < STORE_NAMED; i++)
                c->named_seen[i] = c->named_seen[i] < kept ? c->named_seen[i] : 0;
}

void clients_on_overdue(world *w, const event *e) {
        sim_request *r = clients_request(w, e->number);
        if (r->state != REQUEST_PENDING)
                return;
        check_overdue(w, e->number, r);
        finish(w, e->number, REQUEST_LOST);
        world_trace(w, (trace_record) { .event = TRACE_GIVE_UP, .node = r->node, .peer = TRACE_NOBODY,
                .index = e->number });
}

void clients_gateway_gone(world *w, sim_node *n) {
        size_t count = w->clients.requests.size / sizeof(sim_request);
        for (uint64_t number = count; number > 0 && w->clients.pending > 0; number--) {
                const sim_request *r = clients_request(w, number);
                if (r->node == n->number && r->state == REQUEST_PENDING)
                        finish(w, number, REQUEST_LOST);
                if (r->invoked_us + w->tuning.timeout_us + GRACE_US < w->now_us)
                        break;
        }
        n->gateway++;
}
