#include "replication/replication.h"

#include <inttypes.h>

#include "admission/admission.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "log/log_fields.h"
#include "peer/peer_seal.h"
#include "witness/witness_log.h"
#include "witness/witness_memory.h"

struct replication {
        node_context *node;
        const struct clocks *clocks;
        struct late_node *late_node;
        struct left_behind *left_behind;
        struct old_copies *old_copies;
        struct positions *positions;
        struct retention *retention;
        struct roster *roster;
        struct safety *safety;
        struct stages *stages;
        struct storage *storage;

        bool unreadable;    /* in the last iteration an entry that a member needs couldn't be read */
        rq_log_limit limit; /* of lines about the log that can't be read for a member */
};

/* --- in --------------------------------------------------------------------- */

/* A leader counts this node in, which was removed before: it takes part again. */
static void return_to_members(node_context *node, raft_id leader) {
        rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "This node is a member of the cluster again, says node \"%s\"",
                     node_member_name(node, leader));
        lifecycle_advance(&node->lifecycle, LIFECYCLE_READMIT);
        node->state_dirty = true;
}

static rq_err receive(struct replication *rep, const raft_message *message, rq_bytes records) {
        if (late_node_defers_vote(rep->late_node, message) ||
            late_node_refuses_append(rep->late_node, message, records))
                return RQ_OK; /* the message counts as lost */
        return driver_receive(rep->node->driver, message, records, rq_clock_mono_us());
}

static bool is_witness(const node_context *node, raft_id id) {
        peers_view view;
        return node_find_member(node, id) != NULL ? membership_is_witness(node_members(node), id)
                                                  : peers_view_of(node->peers, id, &view) && view.witness;
}

/* A large fleet gets fewer heartbeats, so that they cost the leader no more than those of 63 members. */
static uint64_t fleet_interval_us(const node_context *node) {
        const uint64_t heartbeats = node_members(node)->count / (MEMBERSHIP_SMALL_COUNT_MAX + 1);
        return heartbeats < 2 ? 0 : heartbeats * node->o.config.heartbeat_us - node->o.config.heartbeat_us / 2;
}

static void note_pace(node_context *node, raft_id id) {
        const member *m = node_leads(node) ? node_find_member(node, id) : NULL;
        peers_view view;
        if (m != NULL && !m->voter && peers_view_of(node->peers, id, &view))
                driver_set_replica(node->driver, id, m->stays, view.contact_interval_us ?: fleet_interval_us(node));
}

static rq_err receive_sealed(struct replication *rep, const raft_message *message, rq_bytes sealed) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        const membership *m = node_members(rep->node);
        const rq_err r = m != NULL ? peer_seal_open(&m->key, sealed, &records) : RQ_EACCES;
        if (r == RQ_EACCES && rq_log_allowed(&rep->limit, &(uint32_t) {0}))
                rq_log_warning("Cannot open the entries that the witness sends: this node has been away since before "
                               "they got their key, or they were changed. It waits for a full node to lead");
        if (r < 0)
                return r == RQ_EACCES ? RQ_OK : r; /* the message counts as lost */
        return receive(rep, message, rq_buf_bytes(&records));
}

rq_err replication_on_message(struct replication *rep, raft_id from, const raft_message *message, rq_bytes records) {
        if (!node_has_writable_log(rep->node) || node_is_left_behind(rep->node) ||
            (message->type == RAFT_MSG_VOTE && !left_behind_may_vote(rep->left_behind)))
                return RQ_OK; /* the message counts as lost */
        if (node_is_removed(rep->node) && (message->type == RAFT_MSG_APPEND || message->type == RAFT_MSG_HEARTBEAT))
                return_to_members(rep->node, from);
        old_copies_take_promise(rep->old_copies, message);
        const rq_err r = records.size > 0 && !rep->node->o.config.witness && is_witness(rep->node, from)
                                 ? receive_sealed(rep, message, records)
                                 : receive(rep, message, records);
        if (r == RQ_EPROTO && message->type == RAFT_MSG_APPEND)
                late_node_on_contradiction(rep->late_node, message);
        if (message->type == RAFT_MSG_APPEND_REPLY || message->type == RAFT_MSG_HEARTBEAT_REPLY)
                note_pace(rep->node, from);
        return r;
}

bool replication_lacks_entries(const struct replication *rep) { return rep->unreadable; }

/* --- out -------------------------------------------------------------------- */

/* Errors: those of peers_send_append() and peer_seal_records(); RQ_EAGAIN: a witness may do without this entry. */
static rq_err send_records(struct replication *rep, const raft_message *message, const rq_bytes *pieces,
                           size_t piece_count) {
        const membership *m = node_members(rep->node);
        if (!membership_is_witness(m, message->to) || rep->node->o.config.witness)
                return peers_send_append(rep->node->peers, message, pieces, piece_count);
        if (pieces[0].size > RECORD_HEADER_BYTES + WITNESS_WRITE_BYTES_MAX) {
                positions_note_large(rep->positions, pieces[0].data);
                if (positions_hold_back(rep->positions, message->to, message->append.previous_index + 1))
                        return RQ_EAGAIN;
                if (rq_log_allowed(&rep->limit, &(uint32_t) {0}))
                        rq_log_warning("A full node may lack the write at index %" PRIu64 ", so the witness gets it, "
                                       "and needs up to %" PRIu64 " MiB of memory. If writes stay blocked, start that "
                                       "node, or give the witness more memory",
                                       message->append.previous_index + 1, witness_memory_needed_mib(pieces[0].size));
        }
        RQ_CLEANUP(rq_buf_done) rq_buf sealed = {0};
        rq_err r = RQ_OK;
        for (size_t i = 0; i < piece_count && r >= 0; i++)
                r = peer_seal_records(&m->key, pieces[i], &sealed);
        safety_note_seal(rep->safety, message->append.previous_index + 1, r);
        const rq_bytes all = rq_buf_bytes(&sealed);
        return r < 0 ? r : peers_send_append(rep->node->peers, message, &all, 1);
}

static rq_err send_from_memory(struct replication *rep, driver_append *append) {
        driver_pieces pieces;
        driver_entry_pieces(rep->node->driver, append->first, append->last, append->bytes_max, &pieces);
        if (driver_append_is_void(rep->node->driver, append, pieces.v[0].data))
                return RQ_OK;
        append->message.append.count = pieces.entry_count;
        rq_err r = send_records(rep, &append->message, pieces.v, pieces.count);
        if (r >= 0)
                driver_append_sent(rep->node->driver, append->message.to, pieces.index_count, pieces.bytes,
                                   rq_clock_mono_us());
        return r;
}

static rq_err send_from_disk(struct replication *rep, driver_append *append) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_bytes records;
        uint32_t count;
        rq_err r =
                storage_read(rep->storage, append->first, append->last, append->bytes_max, &records, &count, &problem);
        if (r < 0) {
                uint32_t suppressed;
                if (rq_log_allowed(&rep->limit, &suppressed))
                        (void) rq_log_error_event(r, RQ_MSG_LOG_CORRUPT,
                                                  "Cannot read entry %" PRIu64 " of the log for a member: %.*s",
                                                  append->first,
                                            (int) problem.size, problem.size > 0 ? (const char *) problem.data : "");
                if (r == RQ_ECORRUPT || r == RQ_EIO) {
                        if (retention_give_up(rep->retention, append->first))
                                node_wake(rep->node);
                        else
                                rep->unreadable = true;
                }
                return r;
        }
        if (driver_append_is_void(rep->node->driver, append, records.data)) {
                storage_end_reading(rep->storage);
                return RQ_OK;
        }
        append->message.append.count = count;
        r = send_records(rep, &append->message, &records, 1);
        if (r >= 0)
                driver_append_sent(rep->node->driver, append->message.to,
                                   record_peek_index(records_last(records)) + 1 - append->first, records.size,
                                   rq_clock_mono_us());
        storage_end_reading(rep->storage);
        return r;
}

static void send_appends(struct replication *rep, raft_id to, bool witness) {
        driver_append append;
        size_t room;
        while (driver_next_append(rep->node->driver, to, &append) &&
               (room = peers_bulk_room(rep->node->peers, to)) > 0) {
                if (witness && positions_hold_back(rep->positions, to, append.first))
                        return;
                if (append.bytes_max > room)
                        append.bytes_max = room;
                rq_err r;
                if (append.last < append.first) {
                        append.message.append.count = 0;
                        r = peers_send_append(rep->node->peers, &append.message, NULL, 0);
                        if (r >= 0)
                                driver_append_sent(rep->node->driver, to, 0, 0, rq_clock_mono_us());
                } else {
                        r = append.in_memory ? send_from_memory(rep, &append) : send_from_disk(rep, &append);
                }
                if (r < 0)
                        return; /* sent when the queue has drained, or the member is back */
        }
}

static void send_all(struct replication *rep) {
        raft_message message;
        driver_forward forward;
        rep->unreadable = false;
        if (node_is_unformed(rep->node))
                return;
        /* A message that can't be queued is lost, as on any wire: the core asks again. */
        while (driver_next_message(rep->node->driver, &message))
                (void) peers_send(rep->node->peers, &message);
        while (driver_next_forward(rep->node->driver, &forward)) {
                const bool is_known = admission_may_forward(rep->node, &forward);
                if (is_witness(rep->node, forward.to) ||
                    (is_known && peers_send_forward(rep->node->peers, &forward) < 0))
                        break;
                driver_forward_sent(rep->node->driver, &forward);
                if (!is_known)
                        driver_forward_refused(rep->node->driver, forward.to, forward.term, forward.seed, RQ_EVERSION);
        }
        const membership *m = node_members(rep->node);
        if (node_leads(rep->node) && m != NULL)
                for (uint32_t i = 0; i < m->count; i++) {
                        raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                        if (id != rep->node->raft_id)
                                send_appends(rep, id, m->members[i].witness);
                }
}

/* --- the Raft step ---------------------------------------------------------- */

static void step(void *arg) {
        struct replication *rep = arg;
        driver_plan plan;
        driver_turn(rep->node->driver, rq_clock_mono_us(), rep->clocks->entry_us, &plan);
        rq_assert(!plan.persist || !node_is_unformed(rep->node));
        stages_advance(rep->stages);
        send_all(rep);
        storage_write(rep->storage, &plan);
        if (plan.missed_jump)
                rq_log_warning("The recovered cluster reuses the log indexes of lost writes, because a member runs a "
                               "version before 0.7. Make all consumers of change streams reread their tables");
        if (plan.membership_changed)
                roster_update(rep->roster);
        rep->node->state_dirty |= plan.state_changed || plan.membership_changed;
}

static uint64_t next_deadline_us(const void *arg) {
        const struct replication *rep = arg;
        return driver_deadline_us(rep->node->driver);
}

rq_err replication_init(struct replication *rep, node_context *node, const struct clocks *clocks,
                        struct late_node *late_node, struct left_behind *left_behind, struct old_copies *old_copies,
                        struct positions *positions, struct retention *retention, struct roster *roster,
                        struct safety *safety, struct stages *stages, struct storage *storage) {
        rep->node = node;
        rep->clocks = clocks;
        rep->late_node = late_node;
        rep->left_behind = left_behind;
        rep->old_copies = old_copies;
        rep->positions = positions;
        rep->retention = retention;
        rep->roster = roster;
        rep->safety = safety;
        rep->stages = stages;
        rep->storage = storage;
        rep->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return RQ_OK;
}

const part replication_part = { .size = sizeof(struct replication), .step = step, .deadline_us = next_deadline_us };
