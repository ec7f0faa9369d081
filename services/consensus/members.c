#include "members.h"

#include "database_record.h"
#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "folder.h"
#include "log/log_fields.h"
#include "membership/admission.h"
#include "membership/feature_level.h"
#include "membership/forming.h"
#include "membership/former_address.h"
#include "membership/founding.h"
#include "membership/joining.h"
#include "membership/late_node.h"
#include "membership/left_behind.h"
#include "membership/old_copies.h"
#include "membership/removals.h"
#include "membership/steering.h"
#include "membership/twins.h"
#include "node/backups.h"
#include "node/member_alarms.h"
#include "node/clocks.h"
#include "node/horizon.h"
#include "node/leader.h"
#include "node/safety.h"
#include "node/witness_log.h"
#include "node/witness_memory.h"
#include "peer/peer_seal.h"
#include "probes.h"
#include "relay.h"
#include "shipping.h"
#include "snapshot/position.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "storage.h"
#include "write_check.h"

static const raft_term TERM_LEAP_MAX = (raft_term) 1 << 32, /* a thousand elections a second, for seven weeks */
                       TERM_MAX = (raft_term) 1 << 62;

struct members {
        bool unreadable;    /* in the last turn an entry that a member needs couldn't be read */
        rq_log_limit limit; /* of lines about the log that can't be read for a member */
};

struct members *members_new(void) {
        struct members *m = calloc(1, sizeof *m);
        if (m != NULL)
                m->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return m;
}

/* --- in --------------------------------------------------------------------- */

/* A leader counts this node in, which was removed before: it takes part again. */
static void return_to_members(consensus *c, raft_id leader) {
        const member *m = members_find(c, leader);
        rq_log_event(LOG_NOTICE, RQ_MSG_MEMBERS_CHANGED, "This node is a member of the cluster again, says node \"%s\"",
                     m != NULL ? m->node_id : "?");
        c->removed = false;
        c->state_dirty = true;
}

static rq_err receive(consensus *c, const raft_message *message, rq_bytes records) {
        if (late_node_defers_vote(c, message) || late_node_refuses_append(c, message, records))
                return RQ_OK; /* the message counts as lost */
        return driver_receive(c->driver, message, records, rq_clock_mono_us());
}

static bool is_witness(const consensus *c, raft_id id) {
        peers_view view;
        return members_find(c, id) != NULL ? membership_is_witness(driver_membership(c->driver, NULL), id)
                                           : peers_view_of(c->peers, id, &view) && view.witness;
}

static rq_err receive_sealed(consensus *c, const raft_message *message, rq_bytes sealed) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        const membership *m = driver_membership(c->driver, NULL);
        const rq_err r = m != NULL ? peer_seal_open(&m->key, sealed, &records) : RQ_EACCES;
        if (r == RQ_EACCES && rq_log_allowed(&c->members->limit, &(uint32_t) {0}))
                rq_log_warning("Cannot open the entries that the witness sends: this node has been away since before "
                               "they got their key, or they were changed. It waits for a full node to lead");
        if (r < 0)
                return r == RQ_EACCES ? RQ_OK : r; /* the message counts as lost */
        return receive(c, message, rq_buf_bytes(&records));
}

static rq_err on_message(void *arg, raft_id from, const raft_message *message, rq_bytes records) {
        consensus *c = arg;
        if (c->unformed || c->storage_failed || c->left_behind ||
            (message->type == RAFT_MSG_VOTE && !left_behind_may_vote(c)))
                return RQ_OK; /* the message counts as lost */
        if (c->removed && (message->type == RAFT_MSG_APPEND || message->type == RAFT_MSG_HEARTBEAT))
                return_to_members(c, from);
        old_copies_take_promise(c, message);
        const rq_err r = records.size > 0 && !c->o.config.witness && is_witness(c, from)
                                 ? receive_sealed(c, message, records)
                                 : receive(c, message, records);
        if (r == RQ_EPROTO && message->type == RAFT_MSG_APPEND)
                late_node_on_contradiction(c, message);
        return r;
}

static rq_err on_forward(void *arg, const driver_forward *forward) {
        consensus *c = arg;
        /* A stopping node takes no proposal: the next leader does. */
        rq_err r = c->unformed || c->stopping || c->left_behind || c->o.config.witness ? RQ_ENOTLEADER : RQ_OK;
        feature lacked;
        if (r >= 0 && !feature_level_admits(c, forward->kind, forward->body, &lacked))
                r = record_kind_level(forward->kind) == UINT32_MAX ? RQ_EINVAL : RQ_EVERSION;
        if (r >= 0)
                r = write_check(c, database_record_inner_kind(forward->kind, forward->body), forward->body);
        if (r >= 0)
                r = driver_forwarded(c->driver, forward);
        if (r >= 0)
                c->counts.forwarded_in++;
        else
                (void) peers_send_forward_refused(c->peers, forward->to, forward->term, forward->seed, r);
        return RQ_OK;
}

static void on_forward_refused(void *arg, raft_id from, raft_term term, uint64_t seed, rq_err err) {
        consensus *c = arg;
        if (!c->unformed)
                driver_forward_refused(c->driver, from, term, seed, err);
}

static void on_down(void *arg, raft_id id, bool refused) {
        consensus *c = arg;
        if (c->unformed)
                return;
        driver_peer_down(c->driver, id, refused);
        probes_on_down(c, id);
        relay_on_peer(c, id, (rq_bytes) {0});
        consensus_wake(c);
}

static void on_room(void *arg, raft_id id) {
        (void) id;
        consensus_wake(arg);
}

static void on_turn_end(void *arg) { consensus_wake(arg); }

static void on_hello(void *arg) {
        consensus *c = arg;
        if (c->forming != NULL)
                forming_look(c->forming);
        folder_look(c);
        clocks_on_hello(c);
        backups_on_hello(c);
        c->state_dirty = true; /* a member's API address may be known now */
        consensus_wake(c);
}

static bool is_virgin(void *arg) { return folder_is_virgin(arg); }

static rq_err on_found(void *arg, const peer_hello *from, bool virgin, rq_bytes record) {
        consensus *c = arg;
        if (c->forming != NULL)
                return forming_found(c->forming, from, virgin, record);
        if (c->unformed)
                return RQ_ECANCELED; /* it joins a cluster, and its leader knows it */
        switch (founding_judge(&c->identity, is_virgin(c), record, virgin)) {
        case FOUNDING_ADOPT:
                return folder_adopt_later(c, record);
        case FOUNDING_SAME:
                return RQ_OK;
        case FOUNDING_KEEP:
                return RQ_EBUSY; /* it connects again, and is told ours */
        case FOUNDING_FOREIGN:
        case FOUNDING_INVALID:
                break;
        }
        return RQ_EPROTO;
}

peers_callbacks members_callbacks(consensus *c) {
        return (peers_callbacks) {
                .on_message = on_message, .on_forward = on_forward, .on_forward_refused = on_forward_refused,
                .on_down = on_down, .on_room = on_room, .on_turn_end = on_turn_end, .on_hello = on_hello,
                .on_found = on_found, .is_virgin = is_virgin, .arg = c,
        };
}

/* --- who comes from outside --------------------------------------------------- */

static void on_join(void *arg, const peer_hello *from, const peers_join *join, peer_join_reply *ret_reply,
                    rq_buf *ret_payload) {
        steering_join(arg, from, join, ret_reply, ret_payload);
}

static void on_join_reply(void *arg, const peer_hello *from, const peer_join_reply *reply, rq_bytes payload) {
        consensus *c = arg;
        if (c->joining != NULL)
                joining_reply(c->joining, from, reply, payload);
}

static void on_remove(void *arg, const peer_remove *remove, rq_bytes node_id) { removals_asked(arg, remove, node_id); }

static void on_remove_reply(void *arg, const peer_remove_reply *reply, rq_bytes text) {
        removals_replied(arg, reply, text);
}

static peers_stranger on_stranger(void *arg, const peer_hello *from) { return steering_stranger(arg, from); }

/* Another node says that this one was removed. This is believed as long as no leader says
 * otherwise: a removed node does nothing that it would have to take back. */
static void on_removed(void *arg, const peer_hello *from, raft_index configuration) {
        consensus *c = arg;
        if (c->unformed || c->left_behind || raft_role_of(driver_raft(c->driver)) == RAFT_LEADER ||
            configuration < steering_configuration_index(c))
                return;
        if (!c->removed) {
                rq_log_event(LOG_WARNING, RQ_MSG_REMOVED,
                             "This node \"%s\" was removed from the cluster, says node \"%s\" at %s (entry %" PRIu64
                             " of the log): it takes no part in it "
                             "any more. If another machine has its name now, stop it for good. Otherwise, to bring it "
                             "back, start it again with -join",
                             c->identity.node_id, from->node_id, from->raft_addr, configuration);
                c->removed = c->state_dirty = true;
                driver_refuse_waiting(c->driver, REASON_NO_LEADER, "this node was removed from the cluster");
                driver_abandon(c->driver,
                               "this node was removed from the cluster; the write may or may not have happened");
        }
        /* A node that was removed while it ran stays out. A node that is started wants to be in. */
        if (c->joining != NULL && !leader_was_known(c))
                joining_ask(c->joining);
        consensus_wake(c);
}

static void on_pong(void *arg, raft_id from, uint64_t number, const peer_lags *lags) {
        probes_on_pong(arg, from, number, lags);
        twins_on_pong(arg, from, number);
}

static peer_lags own_lags(void *arg) { return probes_lags(arg, NULL); }

static void on_turn(void *arg, raft_id from, rq_bytes word) { relay_on_peer(arg, from, word); }

static void on_visit(void *arg, const peer_hello *from) { steering_visit(arg, from); }

static raft_index configuration_index(void *arg) { return steering_configuration_index(arg); }

static void log_range(void *arg, raft_index *ret_base, raft_index *ret_last) {
        const raft_trail *trail = raft_trail_of(driver_raft(((const consensus *) arg)->driver));
        *ret_base = trail->base_index;
        *ret_last = trail->last;
}

/* The highest term that this node accepts. A node that holds no entry yet may join a cluster of any
 * age. */
static raft_term term_max(void *arg) {
        const consensus *c = arg;
        const raft *r = driver_raft(c->driver);
        return raft_trail_of(r)->last == 0 ? TERM_MAX : raft_term_of(r) + TERM_LEAP_MAX;
}

/* What a member knows may come with its start. */
static peers_start on_start(void *arg, const peer_hello *from, peer_old_copy *ret_told) {
        const peers_start verdict = old_copies_on_start(arg, from, ret_told);
        feature_level_update(arg);
        return verdict;
}

peers_changes members_changes(consensus *c) {
        return (peers_changes) {
                .on_join = on_join,
                .on_join_reply = on_join_reply,
                .on_remove = on_remove,
                .on_remove_reply = on_remove_reply,
                .on_stranger = on_stranger,
                .on_removed = on_removed,
                .configuration = configuration_index,
                .on_start = on_start,
                .on_twin = former_address_on_twin,
                .on_old_copy = old_copies_on_told,
                .term_max = term_max,
                .on_pong = on_pong,
                .lags = own_lags,
                .on_turn = on_turn,
                .on_safety = safety_on_peer, .log_range = log_range,
                .on_horizon = horizon_on_peer,
                .on_backups = backups_on_peer,
                .on_alarms = member_alarms_on_peer,
                .on_visit = on_visit,
                .credentials = admission_credentials,
                .succession = left_behind_tells,
                .on_succeeded = left_behind_on_told,
                .arg = c,
        };
}

bool members_lack_entries(const consensus *c) { return c->members->unreadable; }

void members_look(consensus *c) {
        if (c->unformed)
                return;
        former_address_turn(c);
        if (c->joining != NULL && leader_was_known(c) && steering_is_complete(c))
                c->joining = joining_free(c->joining);
}

/* --- snapshots -------------------------------------------------------------- */

/* Another node offers a snapshot. If that node isn't a member as far as this one knows, the offer
 * counts only if this node follows it. */
static rq_err on_offer(void *arg, const peer_snapshot_offer *offer, rq_bytes payload) {
        consensus *c = arg;
        if ((members_find(c, offer->from) == NULL && raft_leader_of(driver_raft(c->driver)) != offer->from) ||
            late_node_refuses_snapshot(c, offer->index_term))
                return RQ_OK; /* the offer counts as lost */
        return snapshot_receipt_on_offer(c->receipt, offer, payload);
}

static void on_chunk(void *arg, const peer_snapshot_chunk *chunk, rq_bytes data) {
        snapshot_receipt_on_chunk(((consensus *) arg)->receipt, chunk, data);
}

static void on_reply(void *arg, const peer_snapshot_reply *reply) {
        snapshot_sends_on_reply(((consensus *) arg)->sends, reply);
}
static void on_wanted(void *arg, const peer_snapshot_wanted *wanted) {
        snapshot_sends_on_wanted(((consensus *) arg)->sends, wanted);
}
static void on_link(void *arg, raft_id id, bool up) { snapshot_sends_on_link(((consensus *) arg)->sends, id, up); }

peers_snapshots members_snapshots(consensus *c) {
        return (peers_snapshots) {
                .on_offer = on_offer,
                .on_chunk = on_chunk,
                .on_reply = on_reply,
                .on_wanted = on_wanted,
                .on_link = on_link,
                .arg = c,
        };
}

/* --- out -------------------------------------------------------------------- */

/* Errors: those of peers_send_append() and peer_seal_records(); RQ_EAGAIN: a witness may do without this entry. */
static rq_err send_records(consensus *c, const raft_message *message, const rq_bytes *pieces, size_t piece_count) {
        const membership *m = driver_membership(c->driver, NULL);
        if (!membership_is_witness(m, message->to) || c->o.config.witness)
                return peers_send_append(c->peers, message, pieces, piece_count);
        if (pieces[0].size > RECORD_HEADER_BYTES + WITNESS_WRITE_BYTES_MAX) {
                positions_note_large(c, pieces[0].data);
                if (positions_hold_back(c, message->to, message->append.previous_index + 1))
                        return RQ_EAGAIN;
                if (rq_log_allowed(&c->members->limit, &(uint32_t) {0}))
                        rq_log_warning("A full node may lack the write at index %" PRIu64 ", so the witness gets it, "
                                       "and needs up to %" PRIu64 " MiB of memory. If writes stay blocked, start that "
                                       "node, or give the witness more memory",
                                       message->append.previous_index + 1, witness_memory_needed_mib(pieces[0].size));
        }
        RQ_CLEANUP(rq_buf_done) rq_buf sealed = {0};
        rq_err r = RQ_OK;
        for (size_t i = 0; i < piece_count && r >= 0; i++)
                r = peer_seal_records(&m->key, pieces[i], &sealed);
        safety_note_seal(c, message->append.previous_index + 1, r);
        const rq_bytes all = rq_buf_bytes(&sealed);
        return r < 0 ? r : peers_send_append(c->peers, message, &all, 1);
}

static rq_err send_from_memory(consensus *c, driver_append *append) {
        driver_pieces pieces;
        driver_entry_pieces(c->driver, append->first, append->last, append->bytes_max, &pieces);
        append->message.append.count = pieces.entry_count;
        rq_err r = send_records(c, &append->message, pieces.v, pieces.count);
        if (r >= 0)
                driver_append_sent(c->driver, append->message.to, pieces.entry_count, pieces.bytes, rq_clock_mono_us());
        return r;
}

static rq_err send_from_disk(consensus *c, driver_append *append) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_bytes records;
        uint32_t count;
        rq_err r = storage_read(c->storage, append->first, append->last, append->bytes_max, &records, &count, &problem);
        if (r < 0) {
                uint32_t suppressed;
                if (rq_log_allowed(&c->members->limit, &suppressed))
                        (void) rq_log_error_event(r, RQ_MSG_LOG_CORRUPT,
                                                  "Cannot read entry %" PRIu64 " of the log for a member: %.*s",
                                                  append->first,
                                            (int) problem.size, problem.size > 0 ? (const char *) problem.data : "");
                if (r == RQ_ECORRUPT || r == RQ_EIO) {
                        const raft_index gone = storage_give_up(c, append->first, shipping_held(c));
                        shipping_on_dropped(c, gone);
                        c->members->unreadable |= gone == 0;
                        if (gone != 0)
                                consensus_wake(c);
                }
                return r;
        }
        append->message.append.count = count;
        r = send_records(c, &append->message, &records, 1);
        if (r >= 0)
                driver_append_sent(c->driver, append->message.to, count, records.size, rq_clock_mono_us());
        storage_end_reading(c->storage);
        return r;
}

static void send_appends(consensus *c, raft_id to, bool witness) {
        driver_append append;
        size_t room;
        while ((room = peers_bulk_room(c->peers, to)) > 0 && driver_next_append(c->driver, to, &append)) {
                if (witness && positions_hold_back(c, to, append.first))
                        return;
                if (append.bytes_max > room)
                        append.bytes_max = room;
                rq_err r;
                if (append.last < append.first) {
                        append.message.append.count = 0;
                        r = peers_send_append(c->peers, &append.message, NULL, 0);
                        if (r >= 0)
                                driver_append_sent(c->driver, to, 0, 0, rq_clock_mono_us());
                } else {
                        r = append.in_memory ? send_from_memory(c, &append) : send_from_disk(c, &append);
                }
                if (r < 0)
                        return; /* sent when there is room again, or the member is back */
        }
}

void members_send(consensus *c) {
        raft_message message;
        driver_forward forward;
        c->members->unreadable = false;
        if (c->unformed)
                return;
        /* A message that can't be queued is lost, as on any wire: the core asks again. */
        while (driver_next_message(c->driver, &message))
                (void) peers_send(c->peers, &message);
        while (driver_next_forward(c->driver, &forward)) {
                const bool is_known = feature_level_may_forward(c, &forward);
                if (is_witness(c, forward.to) || (is_known && peers_send_forward(c->peers, &forward) < 0))
                        break;
                driver_forward_sent(c->driver, &forward);
                if (!is_known)
                        driver_forward_refused(c->driver, forward.to, forward.term, forward.seed, RQ_EVERSION);
        }
        const membership *m = driver_membership(c->driver, NULL);
        if (raft_role_of(driver_raft(c->driver)) == RAFT_LEADER && m != NULL)
                for (uint32_t i = 0; i < m->count; i++) {
                        raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                        if (id != c->raft_id)
                                send_appends(c, id, m->members[i].witness);
                }
}
