#include "requests/horizon.h"

#include "base/clock.h"
#include "base/rng.h"
#include "consensus.pb-c.h"
#include "database_record.h"

enum {
        POLL_US         = 500 * 1000,  /* how long a poll waits for a voter that is connected */
        REPLICA_POLL_US = 1500 * 1000, /* without a far replica's report, reads would wait for the whole write */
        PACKED_BYTES    = 48,
        INQUIRIES_MAX   = 32,          /* more than a store has writers */
};

typedef struct request { raft_id from; uint64_t token; } request;
typedef struct request_list { request v[MEMBERSHIP_COUNT_MAX]; uint32_t count; } request_list;

typedef struct polled {
        raft_id id;
        raft_index bound; /* its report; before that, what it can have received */
        bool awaited, is_replica;
} polled;

typedef struct poll_round {
        uint64_t token;   /* 0: no poll is in progress */
        raft_term term;
        uint64_t begun_us;
        raft_index bound, reached; /* of former members, and of the reports so far */
        polled members[MEMBERSHIP_COUNT_MAX];
        uint32_t member_count;
        request_list served;  /* they arrived before the poll began */
} poll_round;

/* The requests for the horizon of one database. */
typedef struct inquiry {
        uint64_t database;
        poll_round poll;
        request_list waiting; /* for the next poll */
} inquiry;

struct horizon {
        node_context *node;

        /* No node outside the configuration of entry configuration_index has applied an entry beyond former_bound. */
        raft_index configuration_index, former_bound;
        uint32_t inquiry_count;
        inquiry inquiries[INQUIRIES_MAX];
};

static raft_index higher(raft_index a, raft_index b) { return a > b ? a : b; }

/* --- sending ---------------------------------------------------------------- */

static bool send_to_peer(node_context *node, peer_horizon message) {
        const uint16_t minor = message.database == DEFAULT_DATABASE ? PEER_MINOR_HORIZON : PEER_MINOR_NAMED_HORIZON;
        peers_view view;
        message.from = node->raft_id;
        message.term = node_term(node);
        return peers_view_of(node->peers, message.to, &view) && view.up && view.protocol_minor >= minor &&
               peers_send_horizon(node->peers, &message) >= 0;
}

/* Of `message`, the store gets the token, the database and the indexes. */
static bool send_to_store(node_context *node, ipc_type type, const peer_horizon *message) {
        const uint16_t minor = message->database == DEFAULT_DATABASE ? IPC_MINOR_HORIZON : IPC_MINOR_NAMED_HORIZON;
        uint8_t packed[PACKED_BYTES];
        Rq__Horizon body = RQ__HORIZON__INIT;
        body.bound = message->bound;
        body.reached = message->reached;
        body.database = message->database;
        ipc_link *store = node_store_link(node);
        return store != NULL && ipc_link_protocol_minor(store) >= minor &&
               driver_stream(node->driver)->state == STREAM_OPEN &&
               ipc_link_send(store, type, message->token, rq_bytes_of(packed, rq__horizon__pack(&body, packed)),
                             (rq_bytes) {0}) >= 0;
}

/* --- the leader ------------------------------------------------------------- */

/* NULL: there are too many. The last slot is kept for the default database, on which /readyz depends. */
static inquiry *inquiry_for(struct horizon *h, uint64_t database) {
        for (uint32_t i = 0; i < h->inquiry_count; i++)
                if (h->inquiries[i].database == database)
                        return &h->inquiries[i];
        if (h->inquiry_count + (database != DEFAULT_DATABASE) >= INQUIRIES_MAX)
                return NULL;
        h->inquiries[h->inquiry_count] = (inquiry) { .database = database };
        return &h->inquiries[h->inquiry_count++];
}

/* A member's newer request replaces its older one: the response is valid for both. */
static void add_request(struct horizon *h, raft_id from, uint64_t database, uint64_t token) {
        inquiry *q = inquiry_for(h, database);
        if (q == NULL)
                return;
        request_list *waiting = &q->waiting;
        uint32_t i = 0;
        while (i < waiting->count && waiting->v[i].from != from)
                i++;
        if (i == MEMBERSHIP_COUNT_MAX)
                return;
        waiting->v[i] = (request) { .from = from, .token = token };
        waiting->count += i == waiting->count;
        node_wake(h->node);
}

static poll_round *find_poll(struct horizon *h, uint64_t token) {
        for (uint32_t i = 0; i < h->inquiry_count && token != 0; i++)
                if (h->inquiries[i].poll.token == token)
                        return &h->inquiries[i].poll;
        return NULL;
}

static void take_report(struct horizon *h, raft_id from, uint64_t token, raft_index bound, raft_index reached) {
        poll_round *poll = find_poll(h, token);
        if (poll == NULL)
                return;
        for (uint32_t i = 0; i < poll->member_count; i++)
                if (poll->members[i].id == from)
                        poll->members[i] = (polled) { .id = from, .bound = bound };
        poll->bound = higher(poll->bound, bound);
        poll->reached = higher(poll->reached, reached);
        node_wake(h->node);
}

static polled poll_member(node_context *node, raft_id id, const inquiry *q) {
        const peer_horizon message = { .to = id, .step = HORIZON_POLL, .token = q->poll.token,
                                       .database = q->database };
        if (id == node->raft_id)
                return (polled) { .id = id, .bound = driver_visible_here(node->driver, UINT64_MAX),
                                  .awaited = send_to_store(node, IPC_VISIBLE, &message) };
        return (polled) { .id = id,
                          .bound = driver_sent_until(node->driver, id),
                          .awaited = send_to_peer(node, message),
                          .is_replica = node_lacks_vote(node, id) };
}

static void begin_poll(struct horizon *h, inquiry *q) {
        poll_round *poll = &q->poll;
        raft_index configuration_index;
        const membership *m = driver_membership(h->node->driver, &configuration_index);
        *poll = (poll_round) {
                .term = node_term(h->node), .begun_us = rq_clock_mono_us(),
                .bound = configuration_index == h->configuration_index ? h->former_bound : UINT64_MAX,
                .served = q->waiting,
        };
        q->waiting.count = 0;
        rq_random_bytes(&poll->token, sizeof poll->token); /* reports for an earlier run must not match */
        poll->token |= 1;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (!m->members[i].witness) /* it has no store */
                        poll->members[poll->member_count++] = poll_member(h->node, id, q);
        }
}

/* A member isn't waited for if it can't have got further than another one has. */
static uint64_t poll_end_us(const poll_round *poll) {
        uint64_t wait_us = 0;
        for (uint32_t i = 0; i < poll->member_count && wait_us < REPLICA_POLL_US; i++)
                if (poll->members[i].awaited && poll->members[i].bound > poll->reached)
                        wait_us = poll->members[i].is_replica ? REPLICA_POLL_US : POLL_US;
        return poll->begun_us + wait_us;
}

static void end_poll(node_context *node, inquiry *q) {
        poll_round *poll = &q->poll;
        peer_horizon response = { .step = HORIZON_RESPONSE, .bound = poll->bound, .reached = poll->reached,
                                  .database = q->database };
        for (uint32_t i = 0; i < poll->member_count; i++)
                response.bound = higher(response.bound, poll->members[i].bound);
        for (uint32_t i = 0; i < poll->served.count; i++) {
                response.to = poll->served.v[i].from;
                response.token = poll->served.v[i].token;
                if (response.to == node->raft_id)
                        (void) send_to_store(node, IPC_HORIZON, &response);
                else
                        (void) send_to_peer(node, response);
        }
        poll->token = 0;
}

/* False: it has neither a poll nor a request any more. */
static bool advance_inquiry(struct horizon *h, inquiry *q) {
        if (!node_leads(h->node) || q->poll.term != node_term(h->node))
                q->poll.token = 0;
        if (!node_leads(h->node) || !raft_commit_is_current(node_raft(h->node)))
                q->waiting.count = 0;
        for (;;) {
                if (q->poll.token != 0 && rq_clock_mono_us() >= poll_end_us(&q->poll))
                        end_poll(h->node, q);
                if (q->poll.token != 0 || q->waiting.count == 0)
                        return q->poll.token != 0;
                begin_poll(h, q);
        }
}

/* --- every member ----------------------------------------------------------- */

static void report(struct horizon *h, uint64_t token, raft_index store_bound, raft_index reached) {
        const raft_index bound = driver_visible_here(h->node->driver, store_bound);
        if (node_leads(h->node))
                take_report(h, h->node->raft_id, token, bound, reached);
        else
                (void) send_to_peer(h->node, (peer_horizon) { .to = node_leader(h->node),
                                                              .step = HORIZON_REPORT,
                                                              .token = token,
                                                              .bound = bound,
                                                              .reached = reached });
}

rq_err horizon_on_request(struct horizon *h, const ipc_frame *frame) {
        Rq__Horizon *body = rq__horizon__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const uint64_t database = body->database;
        rq__horizon__free_unpacked(body, NULL);
        if (driver_feature_level(h->node->driver) < HORIZON_LEVEL)
                return RQ_OK;
        if (node_leads(h->node))
                add_request(h, h->node->raft_id, database, frame->request_id);
        else
                (void) send_to_peer(h->node, (peer_horizon) { .to = node_leader(h->node),
                                                              .step = HORIZON_REQUEST,
                                                              .token = frame->request_id,
                                                              .database = database });
        return RQ_OK;
}

rq_err horizon_on_visible(struct horizon *h, const ipc_frame *frame) {
        Rq__Horizon *body = rq__horizon__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        report(h, frame->request_id, body->bound, body->reached);
        rq__horizon__free_unpacked(body, NULL);
        return RQ_OK;
}

/* Only messages of the current term count. A response must not come from an older leader than the one that gave the
 * reads their index: that one doesn't know what its successor has sent to a member that is unreachable. */
void horizon_on_peer(struct horizon *h, const peer_horizon *message) {
        if (node_is_unformed(h->node) || message->term != node_term(h->node))
                return;
        const bool from_leader = message->from == node_leader(h->node);
        switch (message->step) {
        case HORIZON_REQUEST:
                if (node_leads(h->node))
                        add_request(h, message->from, message->database, message->token);
                break;
        case HORIZON_POLL:
                if (from_leader && !send_to_store(h->node, IPC_VISIBLE, message))
                        report(h, message->token, UINT64_MAX, 0);
                break;
        case HORIZON_REPORT:
                take_report(h, message->from, message->token, message->bound, message->reached);
                break;
        case HORIZON_RESPONSE:
                if (from_leader)
                        (void) send_to_store(h->node, IPC_HORIZON, message);
                break;
        }
}

/* A removed node gets no entry after the one that removes it, unless it leads, which it may do until that entry is
 * committed. Once a leader that is a member has committed an entry, from the configuration on, no removed node can be
 * elected. Every node tracks this, so that it still knows the bound if it leads a later term. */
static void note_former_members(struct horizon *h) {
        const raft *r = node_raft(h->node);
        raft_index index;
        const membership *m = driver_membership(h->node->driver, &index);
        if (m == NULL || index == h->configuration_index || index > raft_commit_of(r) ||
            raft_trail_term_at(raft_trail_of(r), raft_commit_of(r)) != raft_term_of(r) ||
            membership_find(m, raft_leader_of(r)) == NULL)
                return;
        h->configuration_index = index;
        h->former_bound = higher(index, driver_before_term(h->node->driver));
}

static void step(void *arg) {
        struct horizon *h = arg;
        note_former_members(h);
        for (uint32_t i = h->inquiry_count; i-- > 0;)
                if (!advance_inquiry(h, &h->inquiries[i]))
                        h->inquiries[i] = h->inquiries[--h->inquiry_count];
}

static uint64_t next_deadline_us(const void *arg) {
        const struct horizon *h = arg;
        uint64_t due_us = UINT64_MAX;
        for (uint32_t i = 0; i < h->inquiry_count; i++) {
                const poll_round *poll = &h->inquiries[i].poll;
                if (poll->token != 0 && poll_end_us(poll) < due_us)
                        due_us = poll_end_us(poll);
        }
        return due_us;
}

rq_err horizon_init(struct horizon *h, node_context *node) {
        h->node = node;
        return RQ_OK;
}

const part horizon_part = { .size = sizeof(struct horizon), .step = step, .deadline_us = next_deadline_us };
