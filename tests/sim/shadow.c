#include "shadow.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "index_jump.h"
#include "membership/founding.h"
#include "peer/peer_seal.h"
#include "world.h"

enum { READ_BYTES = 256 * 1024 };

bool shadow_watches(const sim_node *n) { return n->writer != NULL && !n->outside; }

raft_index node_shadow_last(const sim_node *n) { return n->shadow_base + n->shadow.size / sizeof(shadow_entry); }

const shadow_entry *node_shadow(const sim_node *n, raft_index index) {
        if (index <= n->shadow_base || index > node_shadow_last(n))
                return NULL;
        return (const shadow_entry *) (const void *) n->shadow.data + (index - n->shadow_base - 1);
}

uint64_t node_chain(const sim_node *n, raft_index index) {
        const shadow_entry *entry = node_shadow(n, index);
        return entry != NULL ? entry->chain : index == n->shadow_base ? n->shadow_base_chain : 0;
}

raft_index node_holds(const world *w, const sim_node *n) {
        raft_index index = n->durable < checks_commit(w) ? n->durable : checks_commit(w);
        while (index > n->shadow_base && node_chain(n, index) != checks_committed(w, index)->chain)
                index--;
        return index;
}

/* --- entries ---------------------------------------------------------------- */

static void add_fillers(sim_node *n, const shadow_entry *jump, uint64_t count) {
        const shadow_entry *before = node_shadow(n, node_shadow_last(n));
        const bool keeps_clock = before != NULL && recovery_term(before->term) == recovery_term(jump->term);
        const shadow_entry filler = { .term = jump->term, .chain = ~jump->chain | 1, .kind = SHADOW_FILLER,
                                      .clock_us = keeps_clock ? before->clock_us : 0 };
        for (uint64_t i = 0; i < count; i++)
                rq_assert(rq_buf_append(&n->shadow, &filler, sizeof filler) >= 0);
}

static void add_record(world *w, sim_node *n, const uint8_t *record) {
        record_header header;
        request_body request;
        rq_assert(record_header_decode(record, &header) >= 0 && record_previous_index(&header) == node_shadow_last(n));
        const rq_bytes body = rq_bytes_of(record + RECORD_HEADER_BYTES, header.body_bytes);
        shadow_entry entry = {
                .term = header.term, .clock_us = header.clock_us, .kind = header.kind, .level = header.feature_level,
                .chain = record_chain(node_chain(n, node_shadow_last(n)), record),
        };
        const bool is_of_model = entry.kind == RECORD_SQL && !world_has_gateways(w);
        if (is_of_model && request_decode(body, &request))
                entry.request = request.number;
        else if (is_of_model) /* the operator's, with an id floor */
                entry.level = ID_FLOORS_LEVEL;
        if (entry.kind == RECORD_CONFIGURATION)
                check_configuration_seen(w, header.index, entry.chain, body);
        add_fillers(n, &entry, header.skipped);
        rq_assert(rq_buf_append(&n->shadow, &entry, sizeof entry) >= 0);
}

/* The checkers have every key that a full node's log has had, and so can compare a witness's entries, too. */
static void add_sealed(world *w, sim_node *n, const uint8_t *record) {
        const membership_key *keys = (const membership_key *) (const void *) w->checks.keys.data;
        for (size_t i = w->checks.keys.size / sizeof *keys; i-- > 0;) {
                RQ_CLEANUP(rq_buf_done) rq_buf plain = {0};
                if (peer_seal_open(&keys[i], rq_bytes_of(record, record_peek_bytes(record)), &plain) >= 0) {
                        add_record(w, n, plain.data);
                        return;
                }
        }
        world_fail(w, "witness", "node %u has entry %lu, which no key opens", n->number,
                   (unsigned long) record_peek_index(record));
}

static void add_records(world *w, sim_node *n, rq_bytes records) {
        for (size_t at = 0; at < records.size && !w->failed; at += record_peek_bytes(records.data + at))
                (n->witness ? add_sealed : add_record)(w, n, records.data + at);
}

static void observe(world *w, sim_node *n) {
        const raft *r = driver_raft(n->driver);
        const raft_index commit = raft_commit_of(r);
        check_state(w, n);
        check_witness_state(w, n);
        n->seen_role = raft_role_of(r);
        n->seen_term = raft_term_of(r);
        if (commit > n->seen_commit) {
                world_trace(w, (trace_record) { .event = TRACE_COMMIT, .node = (uint8_t) n->number,
                                                .peer = TRACE_NOBODY, .term = n->seen_term, .index = commit });
                check_commit(w, n, n->seen_commit + 1, commit);
                if (n->seen_role == RAFT_LEADER)
                        check_leader_committed(n);
                n->seen_commit = commit;
        } else if (commit < n->seen_commit) {
                world_fail(w, "commit", "node %u: its commit index falls from %lu to %lu", n->number,
                           (unsigned long) n->seen_commit, (unsigned long) commit);
        }
        check_bounds(w, n);
        check_positions(w, n);
}

static void follow_entries(world *w, sim_node *n, const driver_plan *plan) {
        check_not_skipped(w, n, "the index before a write", plan->first - 1);
        if (w->failed)
                return;
        if (plan->first <= node_shadow_last(n))
                n->shadow.size = (plan->first - n->shadow_base - 1) * sizeof(shadow_entry);
        if (plan->first <= n->durable)
                n->durable = plan->first - 1;
        for (raft_index next = plan->first, last; next <= plan->last; next = last + 1)
                add_records(w, n, driver_entry_piece(n->driver, next, plan->last, SIZE_MAX, &last));
        for (raft_index i = plan->first; i <= plan->last && !w->failed; i++)
                check_appended(w, n, i);
}

void shadow_on_plan(world *w, sim_node *n, const driver_plan *plan) {
        if (plan->persist)
                world_trace(w, (trace_record) { .event = TRACE_PERSIST, .node = (uint8_t) n->number,
                                                .peer = TRACE_NOBODY, .flag = plan->hard, .index = plan->first,
                                                .term = plan->hard ? plan->term : 0, .count = plan->last });
        if (plan->persist && plan->first != 0)
                follow_entries(w, n, plan);
        if (!w->failed)
                observe(w, n);
}

/* --- the log writer --------------------------------------------------------- */

void shadow_on_submit(sim_node *n, const log_write *write, uint64_t sequence) {
        const shadow_write noted = { .sequence = sequence, .hard = write->hard, .term = write->state.term,
                                     .vote = write->state.vote, .first = write->first_index,
                                     .last = write->last_index };
        rq_assert(rq_buf_append(&n->writes, &noted, sizeof noted) >= 0);
}

void shadow_on_durable(world *w, sim_node *n, uint64_t sequence) {
        const shadow_write *writes = (const shadow_write *) (const void *) n->writes.data;
        const size_t count = n->writes.size / sizeof *writes;
        size_t done = 0;
        for (; done < count && writes[done].sequence <= sequence; done++) {
                if (writes[done].hard) {
                        n->durable_term = writes[done].term;
                        n->durable_vote = writes[done].vote;
                }
                if (writes[done].first != 0)
                        n->durable = writes[done].last;
        }
        for (size_t i = done; i < count; i++) /* what is replaced in memory already */
                if (writes[i].first != 0 && writes[i].first <= n->durable)
                        n->durable = writes[i].first - 1;
        if (done == 0)
                return;
        rq_buf_consume(&n->writes, done * sizeof *writes);
        world_trace(w, (trace_record) { .event = TRACE_PERSISTED, .node = (uint8_t) n->number, .peer = TRACE_NOBODY,
                                        .term = n->durable_term, .index = n->durable });
}

/* --- opening the directory -------------------------------------------------- */

static void forget_log(sim_node *n) {
        n->shadow.size = n->writes.size = 0;
        n->shadow_base = n->shadow_base_chain = n->durable = n->durable_vote = 0;
        n->durable_term = FOUNDING_TERM;
        n->rebasing = n->recovering = false;
}

void shadow_retire(world *w, sim_node *n) {
        if (n->id != 0 && !n->outside) {
                const sim_node retired = { .number = n->number, .id = n->id, .durable = n->durable,
                                           .shadow_base = n->shadow_base, .shadow_base_chain = n->shadow_base_chain,
                                           .shadow = RQ_TAKE(n->shadow, (rq_buf) {0}) };
                rq_assert(rq_buf_append(&w->checks.retired, &retired, sizeof retired) >= 0);
        }
        forget_log(n);
}

/* False: the node stays outside. */
static bool take_identity(world *w, sim_node *n, const identity *self) {
        const raft_id id = membership_raft_id(&self->disk_uuid);
        if (id != n->id) {
                if (n->id != 0 && !n->outside && !n->rotten)
                        world_fail(w, "durability", "node %u has given up a directory that was sound", n->number);
                shadow_retire(w, n);
                n->outside = n->rotten = n->held = false;
                n->starts_left = 0;
                world_plan(w, 0, (event) { .type = EVENT_STORE_START, .node = (uint8_t) n->number });
        } else if (n->durable <= 1 && n->durable_term == FOUNDING_TERM && n->writes.size == 0 && !n->recovering &&
                   !n->rebasing) {
                forget_log(n); /* it has promised nothing, and may be in another cluster now */
        }
        n->id = id;
        n->disk_uuid = self->disk_uuid;
        n->database_id = self->database_id;
        return !n->outside;
}

static void read_entries(world *w, sim_node *n, log_recovered *log) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0}, problem = {0};
        const committed_entry *base = checks_committed(w, log->base_index);
        n->shadow.size = 0;
        n->shadow_base = log->base_index;
        n->shadow_base_chain = base != NULL ? base->chain : 0;
        while (node_shadow_last(n) < log->last_index && !w->failed) {
                uint32_t count;
                records.size = 0;
                rq_assert(log_catalog_read(&log->catalog, node_shadow_last(n) + 1, log->last_index, READ_BYTES,
                                           &records,
                                           &count, &problem) >= 0);
                add_records(w, n, rq_buf_bytes(&records));
        }
}

static void compare_with_disk(world *w, sim_node *n, const hardstate *hard, log_recovered *log) {
        const shadow_write *writes = (const shadow_write *) (const void *) n->writes.data;
        const uint64_t durable_chain = node_chain(n, n->durable);
        const bool rebased = n->rebasing && log->base_index == n->rebase_index;
        if (n->recovering) {
                n->durable_term = hard->term;
                n->durable_vote = hard->vote;
        }
        shadow_write in_flight = { .term = n->durable_term, .vote = n->durable_vote };
        for (size_t i = 0; i < n->writes.size / sizeof *writes; i++)
                if (writes[i].hard)
                        in_flight = writes[i];
        if (rebased) {
                world_trace(w, (trace_record) { .event = TRACE_REBASED, .node = (uint8_t) n->number,
                                                .peer = TRACE_NOBODY, .index = log->base_index,
                                                .term = log->base_term });
                check_rebased(w, n, log);
        }
        read_entries(w, n, log);
        check_recovered(w, n, hard->term, hard->vote, in_flight.term, in_flight.vote, log->last_index, durable_chain,
                        rebased);
}

void shadow_on_open(world *w, sim_node *n) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0}, problem = {0};
        RQ_CLEANUP(log_recovered_done) log_recovered log = {0};
        const log_io *io = disk_io_read_only(n->disk);
        identity self;
        hardstate hard;
        uint64_t generation;
        rq_assert(identity_load(io, DISK_DIRECTORY_FD, &self) >= 0);
        if (!take_identity(w, n, &self))
                return;
        rq_assert(log_io_load(io, DISK_DIRECTORY_FD, HARDSTATE_NAME, HARDSTATE_FILE_BYTES, &content) >= 0);
        rq_assert(hardstate_decode(rq_buf_bytes(&content), &self.disk_uuid, &hard, &generation) >= 0);
        rq_assert(log_recover(io, DISK_DIRECTORY_FD, &self.database_id, hard.commit, &log, &problem) >= 0);
        world_trace(w, (trace_record) { .event = TRACE_INIT_STATE, .node = (uint8_t) n->number, .peer = TRACE_NOBODY,
                                        .term = hard.term, .index = log.last_index, .count = hard.commit });
        compare_with_disk(w, n, &hard, &log);
        n->writes.size = 0;
        n->rebasing = n->recovering = false;
        n->durable = log.last_index;
        n->durable_term = n->seen_term = hard.term;
        n->durable_vote = hard.vote;
        n->seen_commit = hard.commit < n->shadow_base ? n->shadow_base : hard.commit;
        n->seen_role = RAFT_FOLLOWER;
        n->disturbed_us = w->now_us;
}
