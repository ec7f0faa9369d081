#include "shell.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"
#include "cluster/clocks.h"
#include "requests/horizon.h"
#include "cluster/log_release.h"
#include "node_parts.h"
#include "snapshot/position.h"
#include "world.h"

/* A late task waits much longer than in a real loop, so that appends often come between its plan and its run. */
enum { LINK_US = 30, TASK_US = 40, LATE_TASK_US = 600 * 1000 };

/* --- what production's functions call ------------------------------------------ */

/* Opaque there, and a shell here. */
static shell *shell_of_peers(peers *p) { return (shell *) (void *) p; }
static shell *shell_of_consensus(const node_context *c) { return (shell *) (void *) (uintptr_t) c; }

uint64_t __wrap_rq_clock_mono_us(void);
void __wrap_rq_random_bytes(void *data, size_t size);
rq_uuid __wrap_rq_uuid_random(void);

/* Faster than the rest, so that intervals of seconds end within a run. */
uint64_t __wrap_rq_clock_mono_us(void) {
        const world *w = world_running();
        return 1000000000 + w->now_us * w->tuning.snapshot_pace;
}

void __wrap_rq_random_bytes(void *data, size_t size) {
        world *w = world_running();
        for (size_t i = 0; i < size; i++)
                ((uint8_t *) data)[i] = (uint8_t) rq_rng_next(&w->rng);
}

rq_uuid __wrap_rq_uuid_random(void) {
        rq_uuid uuid;
        __wrap_rq_random_bytes(uuid.bytes, sizeof uuid.bytes);
        return uuid;
}

rq_err rq_task_init(rq_task *task, rq_loop *loop, void (*run)(void *arg), void *arg) {
        *task = (rq_task) { .loop = loop, .run = run, .arg = arg };
        return RQ_OK;
}

void rq_task_done(rq_task *task) { task->pending = false; }

/* Only a receipt has one. */
void rq_task_post(rq_task *task) {
        world *w = world_running();
        for (unsigned i = 0; i < w->node_count; i++) {
                shell *s = w->nodes[i]->shell;
                if (task->pending || s == NULL || task->arg != (void *) s->receipt)
                        continue;
                task->pending = true;
                s->rebase = task;
                world_plan(w, world_random(w, world_chance(w, 250) ? LATE_TASK_US : TASK_US),
                           (event) { .type = EVENT_REBASE, .node = (uint8_t) i, .tag = w->nodes[i]->incarnation });
        }
}

void rq_log_write(int priority, const char *const *fields, const char *format, ...) {
        (void) priority;
        (void) fields;
        world *w = world_running();
        world_trace(w,
                    (trace_record) { .event = TRACE_SAYS, .node = TRACE_NOBODY, .peer = TRACE_NOBODY, .note = format });
        if (w->o.trace_out == NULL)
                return;
        va_list args;
        va_start(args, format);
        (void) fprintf(w->o.trace_out, "# ");
        (void) vfprintf(w->o.trace_out, format, args);
        (void) fprintf(w->o.trace_out, "\n");
        va_end(args);
}

rq_err rq_log_error_(rq_err err, const char *const *fields, const char *format, ...) {
        (void) fields;
        world_trace(world_running(),
                    (trace_record) { .event = TRACE_SAYS, .node = TRACE_NOBODY, .peer = TRACE_NOBODY, .note = format });
        return err;
}

int rq_log_allowed(rq_log_limit *limit, uint32_t *ret_suppressed) {
        (void) limit;
        *ret_suppressed = 0;
        return 1;
}

char *rq_log_field_u64(char *buf, size_t size, const char *name, uint64_t value) {
        (void) snprintf(buf, size, "%s=%lu", name, (unsigned long) value);
        return buf;
}

char *rq_log_field_text(char *buf, size_t size, const char *name, const char *value) {
        (void) snprintf(buf, size, "%s=%s", name, value);
        return buf;
}

void node_wake(node_context *c) {
        shell *s = shell_of_consensus(c);
        node_plan_turn(s->w, s->n);
}

const member *node_find_member(const node_context *c, raft_id id) {
        const membership *m = driver_membership(c->driver, NULL);
        return m != NULL ? membership_find(m, id) : NULL;
}

const char *node_member_name(const node_context *c, raft_id id) {
        const member *m = node_find_member(c, id);
        return m != NULL ? m->node_id : "?";
}

/* As folder_leave() and folder_reopen() of folder.c. */
static void leave_folder(void *arg, const char *why) {
        node_context *c = arg;
        shell *s = shell_of_consensus(c);
        driver_end(c->driver, why);
        node_send_answers(s->w, s->n);
        shell_store_down(s->n);
        node_close_folder(s->w, s->n);
        c->driver = NULL;
}

static void reopen_folder(void *arg) {
        node_context *c = arg;
        shell *s = shell_of_consensus(c);
        s->reopen_failed = node_open_folder(s->w, s->n) < 0;
        c->driver = s->n->driver;
}

/* --- peers ---------------------------------------------------------------------- */

bool peers_is_up(const peers *p, raft_id id) {
        const shell *s = shell_of_peers((peers *) (uintptr_t) p);
        const sim_node *to = world_node_of(s->w, id);
        return to != NULL && s->w->net.connections[s->n->number][to->number][NET_CONTROL].up;
}

rq_err peers_snapshot_connect(peers *p, raft_id to) {
        const shell *s = shell_of_peers(p);
        const sim_node *node = world_node_of(s->w, to);
        if (node == NULL)
                return RQ_ENOENT;
        net_connect(s->w, s->n->number, node->number);
        return RQ_OK;
}

void peers_snapshot_disconnect(peers *p, raft_id to) {
        const shell *s = shell_of_peers(p);
        const sim_node *node = world_node_of(s->w, to);
        if (node != NULL)
                net_disconnect(s->w, s->n->number, node->number);
}

static rq_err send_packet(shell *s, raft_id id, net_class class, packet_kind kind, rq_bytes body,
                          const rq_bytes *pieces, size_t piece_count) {
        const sim_node *to = world_node_of(s->w, id);
        size_t size = body.size, at = body.size;
        if (to == NULL || !s->w->net.connections[s->n->number][to->number][class].up)
                return RQ_EPIPE;
        if (!node_effect(s->n))
                return RQ_OK;
        for (size_t i = 0; i < piece_count; i++)
                size += pieces[i].size;
        packet *p = packet_new(kind, size);
        p->from_id = s->n->id;
        p->to_id = id;
        memcpy(p->data, body.data, body.size);
        for (size_t i = 0; i < piece_count; at += pieces[i++].size)
                if (pieces[i].size > 0)
                        memcpy(p->data + at, pieces[i].data, pieces[i].size);
        net_send(s->w, s->n->number, to->number, class, p);
        return RQ_OK;
}

static void trace_snapshot(shell *s, trace_event what, raft_id peer, uint64_t index, uint64_t count, bool flag,
                           raft_term term) {
        const sim_node *other = world_node_of(s->w, peer);
        world_trace(s->w, (trace_record) { .event = (uint8_t) what,
                                          .node = (uint8_t) s->n->number,
                                          .peer = (uint8_t) (other != NULL ? other->number : TRACE_NOBODY),
                                          .index = index,
                                          .count = count,
                                          .flag = flag,
                                          .term = term });
}

rq_err peers_send_snapshot_offer(peers *p, const peer_snapshot_offer *offer, const rq_bytes pieces[static 2]) {
        uint8_t body[PEER_SNAPSHOT_OFFER_BYTES];
        check_database_offered(shell_of_peers(p)->w, shell_of_peers(p)->n);
        peer_snapshot_offer_encode(offer, body);
        trace_snapshot(shell_of_peers(p), TRACE_SNAPSHOT_OFFER, offer->to, offer->index, offer->session, false,
                       offer->term);
        return send_packet(shell_of_peers(p), offer->to, NET_SNAPSHOT, PACKET_SNAPSHOT_OFFER,
                           rq_bytes_of(body, sizeof body), pieces, 2);
}

rq_err peers_send_position(peers *p, const peer_snapshot_offer *offer, rq_bytes members) {
        uint8_t body[PEER_SNAPSHOT_OFFER_BYTES];
        shell *s = shell_of_peers(p);
        check_position_offered(s->w, s->n, offer->index);
        peer_snapshot_offer_encode(offer, body);
        trace_snapshot(s, TRACE_SNAPSHOT_OFFER, offer->to, offer->index, offer->session, true, offer->term);
        return send_packet(s, offer->to, NET_CONTROL, PACKET_SNAPSHOT_OFFER, rq_bytes_of(body, sizeof body), &members,
                           1);
}

rq_err peers_send_snapshot_chunk(peers *p, const peer_snapshot_chunk *chunk, rq_bytes data) {
        uint8_t body[PEER_SNAPSHOT_CHUNK_BYTES];
        peer_snapshot_chunk_encode(chunk, body);
        return send_packet(shell_of_peers(p), chunk->to, NET_SNAPSHOT, PACKET_SNAPSHOT_CHUNK,
                           rq_bytes_of(body, sizeof body), &data, 1);
}

rq_err peers_send_snapshot_reply(peers *p, const peer_snapshot_reply *reply) {
        shell *s = shell_of_peers(p);
        uint8_t body[PEER_SNAPSHOT_REPLY_BYTES];
        peer_snapshot_reply_encode(reply, body);
        if (reply->phase != PEER_SNAPSHOT_STAGING)
                trace_snapshot(s, TRACE_SNAPSHOT_REPLY, reply->to, reply->index, reply->session,
                               reply->phase == PEER_SNAPSHOT_DONE, reply->term);
        if (reply->phase == PEER_SNAPSHOT_DONE)
                check_snapshot_done(s->w, s->n, reply->index);
        return send_packet(s, reply->to, NET_CONTROL, PACKET_SNAPSHOT_REPLY, rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_snapshot_wanted(peers *p, const peer_snapshot_wanted *wanted) {
        uint8_t body[PEER_SNAPSHOT_WANTED_BYTES];
        peer_snapshot_wanted_encode(wanted, body);
        trace_snapshot(shell_of_peers(p), TRACE_SNAPSHOT_WANTED, wanted->to, wanted->min_index, 0, false, wanted->term);
        return send_packet(shell_of_peers(p), wanted->to, NET_CONTROL, PACKET_SNAPSHOT_WANTED,
                           rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_obstacle(peers *p, const peer_obstacle *obstacle) {
        uint8_t body[PEER_OBSTACLE_BYTES];
        check_obstacle_sent(shell_of_peers(p)->w, shell_of_peers(p)->n, obstacle);
        peer_obstacle_encode(obstacle, body);
        return send_packet(shell_of_peers(p), obstacle->to, NET_CONTROL, PACKET_OBSTACLE,
                           rq_bytes_of(body, sizeof body), NULL, 0);
}

rq_err peers_send_horizon(peers *p, const peer_horizon *message) {
        uint8_t body[PEER_HORIZON_BYTES];
        const size_t size = peer_horizon_encode(message, body);
        return send_packet(shell_of_peers(p), message->to, NET_CONTROL, PACKET_HORIZON, rq_bytes_of(body, size),
                           NULL, 0);
}

bool peers_view_of(const peers *p, raft_id id, peers_view *ret_view) {
        const shell *s = shell_of_peers((peers *) (uintptr_t) p);
        const sim_node *to = world_node_of(s->w, id);
        if (to == NULL || to == s->n)
                return false;
        const connection *c = &s->w->net.connections[s->n->number][to->number][NET_CONTROL];
        *ret_view = (peers_view) {
                .id = id, .protocol_minor = PEER_PROTOCOL_MINOR, .up = c->up,
                .start = s->w->copies.met[s->n->number][to->number],
                .since_us = s->w->tuning.copies ? s->w->copies.since_us[s->n->number][to->number] : c->epoch + 1,
        };
        return true;
}

rq_err peers_send_profile(peers *p, const peer_profile *profile) {
        uint8_t body[PEER_PROFILE_BYTES];
        const rq_bytes version = rq_bytes_text(profile->sqlite_version);
        peer_profile_encode(profile, body);
        return send_packet(shell_of_peers(p), profile->to, NET_CONTROL, PACKET_PROFILE, rq_bytes_of(body, sizeof body),
                           &version, 1);
}

rq_err peers_send_outcomes(peers *p, const peer_outcomes *outcomes) {
        uint8_t body[PEER_OUTCOMES_BYTES], marks[PEER_OUTCOMES_MARKS_MAX * PEER_OUTCOMES_MARK_BYTES];
        const rq_bytes payload = rq_bytes_of(marks, peer_outcomes_encode(outcomes, body, marks));
        return send_packet(shell_of_peers(p), outcomes->to, NET_CONTROL,
                           outcomes->content ? PACKET_DIGESTS : PACKET_OUTCOMES, rq_bytes_of(body, sizeof body),
                           &payload, 1);
}

rq_err peers_send_refuted(peers *p, const peer_refuted *refuted) {
        uint8_t body[PEER_REFUTED_BYTES];
        peer_refuted_encode(refuted, body);
        return send_packet(shell_of_peers(p), refuted->to, NET_CONTROL, PACKET_REFUTED, rq_bytes_of(body, sizeof body),
                           NULL, 0);
}

rq_err peers_send_released(peers *p, const peer_released *released) {
        uint8_t body[PEER_RELEASED_BYTES];
        peer_released_encode(released, body);
        return send_packet(shell_of_peers(p), released->to, NET_CONTROL, PACKET_RELEASED,
                           rq_bytes_of(body, sizeof body), NULL, 0);
}

/* --- the link with the store ------------------------------------------------------ */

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

/* When a frame that is sent now arrives; never before the one before it. */
static uint64_t arrival_us(world *w, uint64_t *last_us) {
        uint64_t at_us = w->now_us + LINK_US + world_random(w, LINK_US);
        *last_us = at_us > *last_us ? at_us : *last_us;
        return *last_us - w->now_us;
}

ipc_link *ipc_connector_link(const ipc_connector *connector) {
        const shell *s = (const shell *) (const void *) connector;
        return s->linked ? (ipc_link *) (void *) (uintptr_t) s : NULL;
}

uint16_t ipc_link_protocol_minor(const ipc_link *link) {
        (void) link;
        return IPC_PROTOCOL_MINOR;
}

void store_stream_open(node_context *c, const stream_fetch *fetch) {
        shell *s = shell_of_consensus(c);
        s->n->store.may_misfit = true;
        rq_put_u64(s->n->store.stream_id.bytes, rq_rng_next(&s->w->rng));
        (void) driver_fetch(c->driver, fetch, &s->n->store.stream_id);
}

/* From here on its store serves nothing, see shell_is_refuted(). */
void store_stream_refuted(node_context *c) {
        const shell *s = shell_of_consensus(c);
        if (c->store.refuted)
                faults_on_refuted(s->w, s->n);
}

bool shell_is_refuted(const sim_node *n) { return n->shell != NULL && n->shell->c.store.refuted; }

void shell_take_marks(sim_node *n) {
        shell *s = n->shell;
        const outcome_marks *marks = &n->store.marks, *digests = &n->store.digests;
        if (!s->w->tuning.compares)
                return;
        for (size_t i = 0; i < marks->count; i++)
                if (marks->v[i].index > s->marks_told) {
                        /* The model has one running hash, whose marks are spread over three databases. */
                        const database_mark mark = { marks->v[i].index % 3, marks->v[i].index, marks->v[i].hash };
                        divergence_on_marks(s->divergence, &mark, 1);
                        s->marks_told = marks->v[i].index;
                }
        for (size_t i = 0; i < digests->count; i++)
                if (digests->v[i].index > s->digests_told) {
                        divergence_on_digest(s->divergence, digests->v[i]);
                        s->digests_told = digests->v[i].index;
                }
}

void shell_say_stuck(sim_node *n, raft_index index) {
        uint8_t packed[16];
        Rq__Stuck body = RQ__STUCK__INIT;
        body.index = index;
        shell_say(n, IPC_STUCK, rq_bytes_of(packed, rq__stuck__pack(&body, packed)), (rq_bytes) {0});
}

static void on_stuck(shell *s, rq_bytes packed) {
        Rq__Stuck *body = rq__stuck__unpack(NULL, packed.size, packed.data);
        rq_assert(body != NULL);
        if (driver_stream(s->c.driver)->state == STREAM_OPEN && body->index > driver_stream(s->c.driver)->applied)
                stuck_on_store(s->stuck, body->index, body->why);
        rq__stuck__free_unpacked(body, NULL);
}

rq_err shell_tell_store(sim_node *n) {
        shell *s = n->shell;
        return s->linked && driver_stream(n->driver)->state == STREAM_OPEN
                       ? stuck_tell_store(s->stuck, ipc_connector_link(s->c.store.connector))
                       : RQ_OK;
}

rq_err ipc_link_send(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        shell *s = (shell *) (void *) link;
        if (!node_effect(s->n))
                return RQ_OK;
        if (type == IPC_INSTALL_COMMIT)
                check_install_ordered(s->w, s->n);
        world_plan(s->w, arrival_us(s->w, &s->to_store_us),
                   (event) {
                           .type = EVENT_STORE_FRAME,
                           .node = (uint8_t) s->n->number,
                           .tag = s->n->store.incarnation,
                           .number = s->link_number,
                           .data = frame_new(type, request_id, body, payload),
                   });
        return RQ_OK;
}

static void say(sim_node *n, ipc_type type, uint64_t request_id, rq_bytes body, rq_bytes payload) {
        shell *s = n->shell;
        if (s == NULL || !s->linked)
                return;
        world_plan(s->w, arrival_us(s->w, &s->from_store_us), (event) {
                .type = EVENT_STORE_SAYS, .node = (uint8_t) n->number, .tag = n->incarnation, .number = s->link_number,
                .data = frame_new(type, request_id, body, payload),
        });
}

void shell_say(sim_node *n, ipc_type type, rq_bytes body, rq_bytes payload) { say(n, type, 0, body, payload); }

void shell_say_for(sim_node *n, ipc_type type, uint64_t request_id, rq_bytes body) {
        say(n, type, request_id, body, (rq_bytes) {0});
}

/* In a turn that may be its last: between any two effects on the disk. */
static bool may_die(shell *s, uint32_t effects) {
        world *w = s->w;
        bool dies = !w->healed && w->faults.weights[FAULT_KILL_IN_TURN] > 0 && world_chance(w, 250);
        if (dies)
                disk_die_after(s->n->disk, (uint32_t) world_random(w, effects));
        return dies;
}

static void die_if_dead(world *w, sim_node *n) {
        bool dead = disk_is_dead(n->disk);
        disk_revive(n->disk);
        if (!dead)
                return;
        node_death how = w->faults.weights[FAULT_POWER_CUT] > 0 && world_chance(w, 500) ? NODE_POWER_CUT : NODE_KILLED;
        world_trace(w, (trace_record) { .event = TRACE_FAULT, .node = (uint8_t) n->number, .peer = TRACE_NOBODY,
                .note = how == NODE_KILLED ? "kill amid an install" : "power cut amid an install" });
        faults_die(w, n, how);
}

void shell_on_said(sim_node *n, const event *e) {
        enum { BASE_EFFECTS = 8 };
        shell *s = n->shell;
        store_frame *f = e->data;
        if (n->up && e->tag == n->incarnation && s->linked && e->number == s->link_number) {
                const ipc_frame frame = {
                        .type = f->type,
                        .request_id = f->request_id,
                        .body = rq_bytes_of(f->data, f->body_bytes),
                        .payload = rq_bytes_of(f->data + f->body_bytes, f->payload_bytes),
                };
                bool dies = false;
                rq_err r = RQ_OK;
                switch (f->type) {
                case IPC_SNAPSHOT_HEAD: r = snapshot_sends_on_head(s->sends, &frame); break;
                case IPC_SNAPSHOT_CHUNK: r = snapshot_sends_on_chunk(s->sends, &frame); break;
                case IPC_SNAPSHOT_FAILED: r = snapshot_sends_on_failed(s->sends, &frame); break;
                case IPC_INSTALL_STATE:
                        dies = may_die(s, BASE_EFFECTS);
                        r = snapshot_receipt_on_state(s->receipt, &frame);
                        break;
                case IPC_FETCH: store_fetch_again(s->w, n); break;
                case IPC_STUCK: on_stuck(s, frame.body); break;
                case IPC_HORIZON: r = horizon_on_request(s->horizon, &frame); break;
                case IPC_VISIBLE: r = horizon_on_visible(s->horizon, &frame); break;
                default: rq_assert(false);
                }
                if (r < 0)
                        world_fail(s->w, "protocol", "node %u: a frame of its store is refused: %s", n->number,
                                   rq_err_text(r));
                node_plan_turn(s->w, n);
                if (dies)
                        die_if_dead(s->w, n);
        }
        free(f);
}

void shell_store_up(sim_node *n) {
        if (n->shell->linked)
                shell_store_down(n);
        n->shell->linked = true;
        n->shell->link_number++;
}

/* As on_store_down() of dispatch.c. */
void shell_store_down(sim_node *n) {
        shell *s = n->shell;
        if (s == NULL || !s->linked)
                return;
        s->linked = false;
        s->link_number++;
        if (n->driver != NULL)
                driver_store_gone(n->driver);
        s->c.store.last_fetch = (stream_fetch) {0};
        store_consensus_down(n);
        snapshot_sends_store_gone(s->sends);
        snapshot_receipt_store_gone(s->receipt);
}

/* As on_fetch(). */
bool shell_on_fetch(sim_node *n, const stream_fetch *fetch) {
        if (snapshot_receipt_on_fetch(n->shell->receipt, fetch->from - 1, fetch->applied_term)) {
                driver_store_gone(n->driver);
                return true;
        }
        stuck_on_fetch(n->shell->stuck);
        if (n->shell->w->tuning.compares) {
                const peer_profile profile = { .digest = 1, .sqlite_version = "3" };
                divergence_on_fetch(n->shell->divergence, &profile);
                n->shell->marks_told = n->shell->digests_told = 0;
        }
        n->shell->c.store.last_fetch = *fetch;
        return false;
}

/* --- the node's side --------------------------------------------------------------- */

/* As storage_open(). */
void shell_take_driver(sim_node *n) {
        n->shell->c.driver = n->driver;
        n->shell->release->heard = n->shell->release->given_up = 0;
}

void shell_start(world *w, sim_node *n) {
        shell *s = calloc(1, sizeof *s);
        rq_assert(s != NULL);
        n->shell = s;
        s->w = w;
        s->n = n;
        s->c.o = (consensus_options) {
                .io = disk_io(n->disk), .dir_path = "its folder", .config.segment_bytes = w->tuning.segment_bytes,
                .config.log_kept_bytes = w->tuning.log_kept_bytes,
                .config.witness = n->witness, .config.witness_bytes = w->tuning.witness_bytes,
        };
        s->c.identity = (identity) { .disk_uuid = n->disk_uuid, .database_id = w->database_id };
        s->c.raft_id = n->id;
        s->c.peers = (peers *) (void *) s;
        s->c.store.connector = (ipc_connector *) (void *) s;
        s->c.reopener = (node_reopener) { .close = leave_folder, .open = reopen_folder, .arg = &s->c };
        s->c.lifecycle = (lifecycle) { LIFECYCLE_MEMBER, LIFECYCLE_RUNNING };
        s->sends = calloc(1, snapshot_sends_part.size);
        rq_assert(s->sends != NULL && snapshot_sends_init(s->sends, &s->c) >= 0);
        s->receipt = calloc(1, snapshot_receipt_part.size);
        rq_assert(s->receipt != NULL && snapshot_receipt_init(s->receipt, &s->c, s->sends) >= 0);
        s->stuck = calloc(1, stuck_part.size);
        rq_assert(s->stuck != NULL && stuck_init(s->stuck, &s->c) >= 0);
        s->divergence = calloc(1, divergence_part.size);
        rq_assert(s->divergence != NULL && divergence_init(s->divergence, &s->c) >= 0);
        s->release = calloc(1, log_release_part.size);
        rq_assert(s->release != NULL && log_release_init(s->release, &s->c) >= 0);
        s->positions = calloc(1, positions_part.size);
        rq_assert(s->positions != NULL && positions_init(s->positions, &s->c) >= 0);
        s->horizon = calloc(1, horizon_part.size);
        rq_assert(s->horizon != NULL && horizon_init(s->horizon, &s->c) >= 0);
}

void shell_end(sim_node *n) {
        shell *s = n->shell;
        if (s == NULL)
                return;
        copies_node_ended(n);
        n->shell = NULL;
        snapshot_sends_part.done(s->sends);
        free(s->sends);
        snapshot_receipt_part.done(s->receipt);
        free(s->receipt);
        free(s->stuck);
        divergence_part.done(s->divergence);
        free(s->divergence);
        free(s->release);
        free(s->positions);
        free(s->horizon);
        free(s);
}

static lifecycle_state process_state(const sim_node *n) {
        if (n->storage_failed)
                return n->stopping ? LIFECYCLE_ABORTING : LIFECYCLE_RESTARTING;
        return n->stopping ? LIFECYCLE_STOPPING : LIFECYCLE_RUNNING;
}

void shell_turn(sim_node *n) {
        shell *s = n->shell;
        s->c.lifecycle.process = process_state(n);
        /* While faults go on, a snapshot may be too old when it has come; in the end they have to be enough. */
        s->c.o.config.log_held_bytes = s->w->healed ? UINT64_MAX : s->w->tuning.log_held_bytes;
        snapshot_sends_part.step(s->sends);
        positions_part.step(s->positions);
        snapshot_receipt_part.step(s->receipt);
        stuck_part.step(s->stuck);
        horizon_part.step(s->horizon);
        if (s->w->tuning.compares)
                divergence_part.step(s->divergence);
        if (s->w->tuning.snapshots)
                log_release_part.step(s->release);
}

uint64_t shell_after_us(const sim_node *n) {
        uint64_t due_us = snapshot_sends_part.deadline_us(n->shell->sends),
                 receipt_us = snapshot_receipt_part.deadline_us(n->shell->receipt);
        uint64_t now_us = __wrap_rq_clock_mono_us();
        if (receipt_us < due_us)
                due_us = receipt_us;
        if (stuck_part.deadline_us(n->shell->stuck) < due_us)
                due_us = stuck_part.deadline_us(n->shell->stuck);
        if (horizon_part.deadline_us(n->shell->horizon) < due_us)
                due_us = horizon_part.deadline_us(n->shell->horizon);
        if (n->shell->w->tuning.compares && divergence_part.deadline_us(n->shell->divergence) < due_us)
                due_us = divergence_part.deadline_us(n->shell->divergence);
        if (due_us == UINT64_MAX)
                return UINT64_MAX;
        return due_us > now_us ? (due_us - now_us) / n->shell->w->tuning.snapshot_pace + 1 : 0;
}

raft_index shell_held(const sim_node *n) {
        return snapshot_sends_held(n->shell->sends, log_catalog_bytes(&n->catalog));
}

/* As members.c. */
static rq_err on_offer(shell *s, const peer_snapshot_offer *offer, rq_bytes payload) {
        if (node_find_member(&s->c, offer->from) == NULL && raft_leader_of(driver_raft(s->c.driver)) != offer->from)
                return RQ_OK;
        return snapshot_receipt_on_offer(s->receipt, offer, payload);
}

/* To the callbacks that peers would call. */
static rq_err receive_comparison(shell *s, packet_kind kind, rq_bytes body, rq_bytes payload) {
        peer_profile profile;
        peer_outcomes outcomes;
        peer_refuted refuted;
        peer_released released;
        rq_err r = RQ_OK;
        if (kind == PACKET_PROFILE) {
                r = peer_profile_decode(body, payload, &profile);
                if (r >= 0)
                        divergence_on_profile(s->divergence, &profile);
        } else if (kind == PACKET_OUTCOMES || kind == PACKET_DIGESTS) {
                r = peer_outcomes_decode(body, payload, &outcomes);
                outcomes.content = kind == PACKET_DIGESTS;
                if (r >= 0)
                        divergence_on_outcomes(s->divergence, &outcomes);
        } else if (kind == PACKET_REFUTED) {
                r = peer_refuted_decode(body, &refuted);
                if (r >= 0)
                        divergence_on_refuted(s->divergence, &refuted);
        } else if (kind == PACKET_RELEASED) {
                r = peer_released_decode(body, &released);
                if (r >= 0)
                        log_release_on_released(s->release, &released);
        }
        return r;
}

void shell_receive(sim_node *n, const packet *p) {
        shell *s = n->shell;
        static const size_t bodies[] = {
                [PACKET_SNAPSHOT_OFFER] = PEER_SNAPSHOT_OFFER_BYTES,
                [PACKET_SNAPSHOT_CHUNK] = PEER_SNAPSHOT_CHUNK_BYTES,
                [PACKET_SNAPSHOT_REPLY] = PEER_SNAPSHOT_REPLY_BYTES,
                [PACKET_SNAPSHOT_WANTED] = PEER_SNAPSHOT_WANTED_BYTES,
                [PACKET_OBSTACLE] = PEER_OBSTACLE_BYTES,
                [PACKET_RELEASED] = PEER_RELEASED_BYTES,
                [PACKET_PROFILE] = PEER_PROFILE_BYTES,
                [PACKET_OUTCOMES] = PEER_OUTCOMES_BYTES,
                [PACKET_DIGESTS] = PEER_OUTCOMES_BYTES,
                [PACKET_REFUTED] = PEER_REFUTED_BYTES,
        };
        const size_t size = p->kind == PACKET_HORIZON ? p->size : bodies[p->kind];
        const rq_bytes body = rq_bytes_of(p->data, size), payload = rq_bytes_of(p->data + size, p->size - size);
        peer_snapshot_offer offer;
        peer_snapshot_chunk chunk;
        peer_snapshot_reply reply;
        peer_snapshot_wanted wanted;
        peer_obstacle obstacle;
        peer_horizon about_horizon;
        rq_err r = RQ_OK;
        s->c.lifecycle.process = process_state(n);
        switch (p->kind) {
        case PACKET_SNAPSHOT_OFFER:
                r = peer_snapshot_offer_decode(body, payload, &offer);
                if (r >= 0)
                        r = on_offer(s, &offer, payload);
                break;
        case PACKET_SNAPSHOT_CHUNK:
                r = peer_snapshot_chunk_decode(body, payload, &chunk);
                if (r >= 0)
                        snapshot_receipt_on_chunk(s->receipt, &chunk, payload);
                break;
        case PACKET_SNAPSHOT_REPLY:
                r = peer_snapshot_reply_decode(body, &reply);
                if (r >= 0)
                        snapshot_sends_on_reply(s->sends, &reply);
                break;
        case PACKET_SNAPSHOT_WANTED:
                r = peer_snapshot_wanted_decode(body, &wanted);
                if (r >= 0)
                        snapshot_sends_on_wanted(s->sends, &wanted);
                break;
        case PACKET_OBSTACLE:
                r = peer_obstacle_decode(body, &obstacle);
                if (r >= 0)
                        stuck_on_obstacle(s->stuck, &obstacle);
                break;
        case PACKET_HORIZON:
                r = peer_horizon_decode(body, &about_horizon);
                if (r >= 0)
                        horizon_on_peer(s->horizon, &about_horizon);
                break;
        default:
                r = receive_comparison(s, p->kind, body, payload);
                break;
        }
        if (r < 0)
                world_fail(s->w, "protocol", "node %u refuses a message about a snapshot: %s", n->number,
                           rq_err_text(r));
}

void shell_on_link(sim_node *n, raft_id to, bool up) {
        if (n->shell != NULL)
                snapshot_sends_on_link(n->shell->sends, to, up);
}

void shell_on_rebase(world *w, sim_node *n) {
        enum { REBASE_EFFECTS = 40 };
        shell *s = n->shell;
        rq_task *task = s->rebase;
        s->rebase = NULL;
        if (task == NULL || !task->pending)
                return;
        task->pending = false;
        const bool ends = n->storage_failed || n->stopping;
        const bool dies = may_die(s, REBASE_EFFECTS);
        s->reopen_failed = false;
        task->run(task->arg);
        if (dies && disk_is_dead(n->disk)) {
                die_if_dead(w, n);
                return;
        }
        disk_revive(n->disk);
        if (s->reopen_failed || ends)
                faults_die(w, n, NODE_KILLED);
}
