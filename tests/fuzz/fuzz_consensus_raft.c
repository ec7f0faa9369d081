/* One Raft core against members that say anything. No message may break an invariant or reach an assertion, and the
 * term and the commit index never fall. Local events are those of a correct driver. */
#include <stdlib.h>

#include "base/assert.h"
#include "raft/raft.h"
#include "raft/raft_check.h"

enum { MEMBERS = 4, RUNS = 8, ENTRIES_MAX = 4, JUMP_SKIPPED = 3, JUMPS_MAX = 64 };

typedef struct node {
        const uint8_t *input, *input_end;
        raft *raft;
        raft_run runs[RUNS];
        raft_output out;
        uint64_t now_us;
        raft_persisted pending;
        raft_index jumps[JUMPS_MAX]; /* own proposals that skip JUMP_SKIPPED indexes */
        uint32_t jump_count;
} node;

static uint8_t below(node *n, unsigned limit) { return n->input < n->input_end ? (uint8_t) (*n->input++ % limit) : 0; }

/* Mostly near the node's own value, where the interesting cases are. */
static uint64_t near(node *n, uint64_t own) {
        const uint8_t choice = below(n, 16);
        return choice < 12 ? own + 3 - choice : choice < 14 ? choice - 12u : UINT64_MAX - (choice - 14u);
}

static raft_id some_member(node *n) { return below(n, MEMBERS + 1); }
static raft_term some_term(node *n) { return near(n, raft_term_of(n->raft)); }
static raft_index some_index(node *n) { return near(n, raft_trail_of(n->raft)->last); }

static void draw_configuration(node *n, raft_configuration *c) {
        *c = (raft_configuration) { .count = 1u + below(n, MEMBERS), .joint = below(n, 4) == 3 };
        for (uint32_t i = 0; i < c->count; i++) {
                const uint8_t bits = below(n, 16);
                c->members[i] = (raft_member) { .id = i + 1, .voter = !(bits & 1), .outgoing = c->joint && bits & 2,
                                                .witness = bits >= 12 };
        }
}

static void step(node *n, raft_event event) {
        const raft_term term = raft_term_of(n->raft);
        const raft_index commit = raft_commit_of(n->raft);
        event.now_us = n->now_us;
        (void) raft_step(n->raft, &event, &n->out);
        const char *broken = raft_check(n->raft);
        if (broken != NULL)
                rq_assert_failed(broken, __FILE__, __LINE__);
        rq_assert(raft_term_of(n->raft) >= term && raft_commit_of(n->raft) >= commit);
        if (n->out.persist.wanted)
                n->pending = n->out.persist.when_durable;
        if (raft_role_of(n->raft) != RAFT_LEADER)
                n->jump_count = 0;
        raft_output_reset(&n->out);
}

static void draw_append(node *n, raft_message *m, raft_entry *entries) {
        static raft_configuration configurations[ENTRIES_MAX];
        m->append.previous_index = some_index(n);
        m->append.previous_term = some_term(n);
        m->append.commit = some_index(n);
        m->append.count = below(n, ENTRIES_MAX + 1);
        for (uint32_t i = 0; i < m->append.count; i++) {
                entries[i] = (raft_entry) { .term = some_term(n), .bytes = below(n, 200) };
                const uint8_t kind = below(n, 8);
                if (kind == 6)
                        entries[i].skipped = near(n, 8) - (below(n, 2) ? m->append.previous_index + 1 : 0);
                if (kind == 7) {
                        draw_configuration(n, &configurations[i]);
                        entries[i].configuration = &configurations[i];
                }
        }
}

static void receive(node *n) {
        raft_entry entries[ENTRIES_MAX];
        raft_message m = { .type = 1u + below(n, RAFT_MSG_TRANSFER), .to = 1 };
        m.from = some_member(n);
        m.term = some_term(n);
        switch (m.type) {
        case RAFT_MSG_VOTE:
                m.vote.pre = below(n, 2);
                m.vote.transfer = below(n, 2);
                m.vote.campaign_term = m.term + m.vote.pre;
                m.vote.last_index = some_index(n);
                m.vote.last_term = some_term(n);
                break;
        case RAFT_MSG_VOTE_REPLY:
                m.vote_reply.pre = below(n, 2);
                m.vote_reply.granted = below(n, 2);
                m.vote_reply.campaign_term = some_term(n);
                break;
        case RAFT_MSG_APPEND:
                draw_append(n, &m, entries);
                break;
        case RAFT_MSG_APPEND_REPLY:
                m.append_reply.rejected = below(n, 2);
                m.append_reply.index = some_index(n);
                m.append_reply.hint_index = some_index(n);
                m.append_reply.hint_term = some_term(n);
                break;
        case RAFT_MSG_HEARTBEAT:
                m.heartbeat.commit = some_index(n);
                m.heartbeat.announced = some_index(n);
                m.heartbeat.round_trip_us = near(n, 50);
                m.heartbeat.interval_us = near(n, 50);
                m.heartbeat.lease_us = near(n, 50);
                break;
        case RAFT_MSG_HEARTBEAT_REPLY:
                m.heartbeat_reply.round = near(n, 8);
                m.heartbeat_reply.index = some_index(n);
                m.heartbeat_reply.lease_us = near(n, 50);
                break;
        case RAFT_MSG_READ:
                m.read.weak = below(n, 2);
                m.read.round = near(n, 8);
                break;
        case RAFT_MSG_READ_REPLY:
                m.read_reply.refused = below(n, 2);
                m.read_reply.round = near(n, 8);
                m.read_reply.index = some_index(n);
                break;
        case RAFT_MSG_TRANSFER:
                m.transfer.target = some_member(n);
                break;
        case RAFT_MSG_TIMEOUT_NOW:
                break;
        }
        step(n, (raft_event) { .type = RAFT_EV_MESSAGE, .message = { &m, entries } });
}

static void propose(node *n) {
        const bool jumps = below(n, 4) == 3 && n->jump_count < JUMPS_MAX;
        const raft_entry entry = { .bytes = 10, .skipped = jumps ? JUMP_SKIPPED : 0 };
        const raft_index last = raft_trail_of(n->raft)->last;
        step(n, (raft_event) { .type = RAFT_EV_PROPOSE, .propose = { &entry, 1 } });
        if (jumps && raft_role_of(n->raft) == RAFT_LEADER && raft_trail_of(n->raft)->last > last + JUMP_SKIPPED)
                n->jumps[n->jump_count++] = last + 1 + JUMP_SKIPPED;
}

/* Sends one entry, as the driver does. */
static void send_append(node *n) {
        const raft_id to = some_member(n);
        raft_message m;
        uint32_t count;
        uint64_t bytes;
        if (!raft_next_append(n->raft, to, &m, &count, &bytes))
                return;
        const raft_index first = m.append.previous_index + 1;
        raft_index last = count > 0 ? first : first - 1;
        for (uint32_t i = 0; i < n->jump_count && count > 0; i++) {
                const raft_index previous = n->jumps[i] - JUMP_SKIPPED - 1;
                if (first > previous + 1 && first <= n->jumps[i]) {
                        raft_probe_after(n->raft, to, previous);
                        return;
                }
                if (first == previous + 1)
                        last = n->jumps[i];
        }
        raft_append_sent(n->raft, to, last + 1 - first, count > 0 ? 10 : 0, n->now_us);
}

/* The position of a snapshot comes from a member, too. */
static void install(node *n) {
        static raft_configuration c;
        raft_event event = { .type = RAFT_EV_INSTALLED, .installed = { .configuration = &c } };
        draw_configuration(n, &c);
        event.installed.index = some_index(n);
        event.installed.term = some_term(n);
        event.installed.configuration_index = some_index(n);
        step(n, event);
}

static void peer_event(node *n, raft_event_type type) {
        raft_event event = { .type = type };
        event.peer.id = some_member(n);
        event.peer.index = some_index(n);
        event.peer.refused = below(n, 2);
        step(n, event);
}

static void next_event(node *n) {
        static raft_configuration target;
        switch (below(n, 16)) {
        case 0:
                n->now_us += 50u * below(n, 64);
                step(n, (raft_event) { .type = RAFT_EV_TICK });
                break;
        case 1:
                if (n->pending.hard_term != 0)
                        step(n, (raft_event) { .type = RAFT_EV_PERSISTED, .persisted = n->pending });
                break;
        case 2: propose(n); break;
        case 3: send_append(n); break;
        case 4: step(n, (raft_event) { .type = RAFT_EV_READ, .read = { below(n, 2) } }); break;
        case 5: step(n, (raft_event) { .type = RAFT_EV_COMPACTED, .compacted_index = some_index(n) }); break;
        case 6: install(n); break;
        case 7:
                draw_configuration(n, &target);
                step(n, (raft_event) { .type = RAFT_EV_CONFIGURE, .configure = &target });
                break;
        case 8: peer_event(n, RAFT_EV_PEER_DOWN); break;
        case 9: peer_event(n, RAFT_EV_COMMIT_WANTED); break;
        case 10: peer_event(n, RAFT_EV_TRANSFER); break;
        case 11: peer_event(n, RAFT_EV_SNAPSHOT_DONE); break;
        default: receive(n); break;
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static node n;
        static raft_configuration members;
        n = (node) { .input = data, .input_end = data + size };
        const raft_options options = {
                .id = 1, .term = 5, .base_index = 10, .base_term = 5, .witness = below(&n, 8) == 7,
                .uncommitted_bytes_max = 1000, .tail_entries_max = 8, .read_round_first = 1, .heartbeat_us = 100,
                .election_us = 1000, .lease_us = 500, .disk_stall_us = 5000, .window_messages = 2, .window_bytes = 100,
                .append_bytes = 40,
        };
        draw_configuration(&n, &members);
        void *memory = malloc(raft_bytes(&options));
        rq_assert(memory != NULL);
        if (raft_init(memory, &options, &members, 1, n.runs, RUNS, &n.raft) == RQ_OK)
                while (n.input < n.input_end)
                        next_event(&n);
        free(memory);
        return 0;
}
