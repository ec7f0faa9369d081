#include "dispatch.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "compare/comparison.h"
#include "compare/digests.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "consensus.pb-c.h"
#include "digest_entry.h"
#include "feed.h"
#include "folder.h"
#include "handover.h"
#include "log/log.h"
#include "membership/admission.h"
#include "membership/feature_level.h"
#include "membership/left_behind.h"
#include "membership/removals.h"
#include "node/backups.h"
#include "node/member_alarms.h"
#include "node/clocks.h"
#include "node/databases.h"
#include "node/horizon.h"
#include "node/leader.h"
#include "node/load_refusal.h"
#include "node/replies.h"
#include "node/safety.h"
#include "node/store_stream.h"
#include "node_state.h"
#include "probes.h"
#include "purge.h"
#include "relay.h"
#include "request.h"
#include "shipping.h"
#include "size_limit.h"
#include "snapshot/snapshot_in.h"
#include "snapshot/snapshot_out.h"
#include "status.h"
#include "storage.h"
#include "write_check.h"

enum { GOODBYE_MS = 200, SMALL_BODY_BYTES = 256, SNAPSHOT_BODY_BYTES = 512, MARKS_MAX = 64,
       APPLIED_BODY_BYTES = 8192, FULL_BODY_BYTES = 256 * 1024,
       ADDRESSES_BYTES_MAX = 8192 + 64 /* the list, and the rest of the body */ };

static uint64_t deadline_of(uint64_t timeout_us) {
        uint64_t now_us = rq_clock_mono_us();
        return timeout_us == 0 || timeout_us > UINT64_MAX - now_us ? UINT64_MAX : now_us + timeout_us;
}

void dispatch_say_goodbye(consensus *c) {
        driver_refuse_waiting(c->driver, REASON_STOPPING, "the node is stopping");
        if (driver_pending_count(c->driver) > 0)
                rq_log_notice("Stopping while %" PRIu32
                              " writes wait for the cluster: their results come with the next start",
                              driver_pending_count(c->driver));
        replies_send(c);
        size_t cursor = 0;
        for (ipc_link *link; (link = gateways_next(c->gateways, &cursor)) != NULL;) {
                ipc_link_hear_out(link); /* the driver is stopping: it refuses what comes now */
                const answer a = { .reason = REASON_STOPPING,
                                   .outcome = OUTCOME_REFUSED,
                                   .index = ipc_link_taken_count(link),
                                   .text = "the node is stopping" };
                replies_send_one(link, &a);
                ipc_link_write_out(link, GOODBYE_MS);
        }
}

/* Answers that a request was refused: nothing has happened, and this is why. */
static rq_err refuse(consensus *c, ipc_link *link, uint64_t request_id, rq_err err) {
        answer a = { .to = { .request_id = request_id },
                     .outcome = OUTCOME_REFUSED,
                     .reason = REASON_OTHER,
                     .text = rq_err_text(err) };
        switch (err) {
        case RQ_ENOTLEADER:
                a.reason = REASON_NO_LEADER;
                a.text = c->log_failed ? "the disk of the log has failed"
                       : c->storage_failed ? "this node starts anew"
                       : c->unformed ? "this node is in no cluster yet"
                       : c->left_behind ? left_behind_text(c)
                       : c->removed ? "this node was removed from the cluster" : "there is no leader";
                break;
        case RQ_EFULL:
                a.reason = REASON_OVERLOADED;
                a.text = driver_why_full(c->driver);
                break;
        case RQ_ENOMEM:
                a.reason = REASON_OVERLOADED;
                break;
        case RQ_ECANCELED:
                a.reason = REASON_STOPPING;
                a.text = "the node is stopping";
                break;
        case RQ_ENOSPC:
                a.reason = REASON_DISK_FULL;
                a.text = c->store_full || storage_is_stalled(c->storage) ? "writes are refused until there is space"
                                                                         : storage_refusal(c->storage);
                break;
        case RQ_ETOOBIG:
                a.reason = REASON_INVALID;
                a.text = safety_refusal(c) != NULL ? safety_refusal(c)
                                                   : "the request is larger than a log entry may be";
                break;
        case RQ_EINVAL:
                a.reason = REASON_INVALID;
                a.text = "a request of a kind that this version doesn't know";
                break;
        case RQ_EACCES:
                a.reason = REASON_DATABASE_FULL;
                a.text = SIZE_LIMIT_EXCEEDED_TEXT;
                break;
        case RQ_EBUSY:
                a.text = safety_refusal(c);
                break;
        case RQ_EDIVERGED:
                a.reason = REASON_STORE_FAILED;
                a.text = c->store_out ? "this node's database differs from that of a majority of the nodes again: see "
                                        "its journal"
                         : c->store_refuted
                                 ? "this node's database differs from that of a majority of the nodes, and is to be "
                                   "replaced"
                                 : "this node's database does not belong to its log: see the journal of rq-consensus";
                break;
        case RQ_EIO:
                a.reason = REASON_NO_LEADER;
                a.text = "the disk of the log has failed";
                break;
        default:
                break;
        }
        c->counts.refused++;
        replies_send_one(link, &a);
        return RQ_OK;
}

/* A gateway keeps queued writes until all members know the feature. */
static rq_err refuse_feature(consensus *c, ipc_link *link, uint64_t request_id, const feature *lacked) {
        char why[400];
        const answer a = { .to = { .request_id = request_id }, .outcome = OUTCOME_REFUSED, .reason = REASON_OTHER,
                           .text = why };
        feature_level_say_why(c, lacked, why, sizeof why);
        c->counts.refused++;
        replies_send_one(link, &a);
        return RQ_OK;
}

/* Whether the log of this follower has no space. The leader's log could take the entry, but its result comes from
 * this node's store, once this log has it, too. */
static bool log_lacks_space(const consensus *c) {
        return raft_role_of(driver_raft(c->driver)) != RAFT_LEADER && storage_is_stalled(c->storage);
}

static rq_err on_propose(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        Rq__Propose *propose = rq__propose__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (propose == NULL)
                return RQ_EPROTO;
        driver_proposal proposal = {
                .from = { .gateway = gateways_number(link), .request_id = frame->request_id },
                .kind = (uint8_t) propose->kind,
                .deadline_us = deadline_of(propose->timeout_us),
                .step_budget = propose->step_budget,
        };
        const uint64_t database = propose->database;
        const bool is_limited = database != DEFAULT_DATABASE && !propose->passed_trial;
        const bool is_known = driver_takes(proposal.kind) && propose->kind <= UINT8_MAX;
        rq_err r = is_known && proposal.kind != RECORD_DATABASE ? RQ_OK : RQ_EINVAL;
        rq_arena_reset(c->arena);
        if (r >= 0 && c->removed)
                r = RQ_ENOTLEADER; /* at once: a removed node has no leader to wait for */
        /* The result comes from this node's store: without space it would come late, or never. */
        if (r >= 0 && (c->store_full || log_lacks_space(c)) && !write_frees_space(proposal.kind, frame->payload))
                r = RQ_ENOSPC;
        feature lacked;
        if (r >= 0 && (!feature_level_admits(c, proposal.kind, frame->payload, &lacked) ||
                       (database != DEFAULT_DATABASE &&
                        !feature_level_admits(c, RECORD_DATABASE, (rq_bytes) {0}, &lacked))))
                return refuse_feature(c, link, frame->request_id, &lacked);
        if (r >= 0 && is_limited && databases_is_too_full(c, database, proposal.kind, frame->payload))
                r = RQ_EACCES;
        if (r >= 0)
                r = write_check(c, proposal.kind, frame->payload);
        if (r >= 0)
                r = database == DEFAULT_DATABASE ? driver_propose(c->driver, &proposal, frame->payload)
                                                 : databases_propose(c, database, &proposal, frame->payload);
        if (r < 0)
                return refuse(c, link, frame->request_id, r);
        c->counts.proposals++;
        stages_asked(&c->stages);
        return RQ_OK;
}

/* Whether this node has heard its leader within freshness_us. A clock that has gone back, as on a
 * machine that slept, proves nothing. */
static bool is_fresh(const consensus *c, uint64_t freshness_us) {
        const raft *r = driver_raft(c->driver);
        const uint64_t at_us = leader_heard_us(c), now_us = rq_clock_mono_us();
        return at_us != 0 && raft_commit_is_known(r) && now_us >= at_us && now_us - at_us <= freshness_us;
}

static rq_err on_read(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        Rq__Read *read = rq__read__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (read == NULL)
                return RQ_EPROTO;
        Rq__ReadLevel level = read->level;
        uint64_t timeout_us = read->timeout_us, min_index = read->min_index;
        uint64_t freshness_us = level == RQ__READ_LEVEL__LEVEL_LINEARIZABLE ? read->freshness_us : 0;
        bool strict = read->freshness_strict;
        rq_arena_reset(c->arena);

        rq_err r = level == RQ__READ_LEVEL__LEVEL_WEAK || level == RQ__READ_LEVEL__LEVEL_LINEARIZABLE ||
                   level == RQ__READ_LEVEL__LEVEL_STRONG ? RQ_OK : RQ_EINVAL;
        driver_read_level wanted = level == RQ__READ_LEVEL__LEVEL_WEAK     ? DRIVER_READ_WEAK
                                   : level == RQ__READ_LEVEL__LEVEL_STRONG ? DRIVER_READ_STRONG
                                                                           : DRIVER_READ_LINEARIZABLE;
        if (r >= 0 && store_stream_misfits(c))
                r = RQ_EDIVERGED;
        if (freshness_us > 0 && is_fresh(c, freshness_us)) {
                wanted = DRIVER_READ_LOCAL;
                raft_index commit = strict ? raft_appliable_of(driver_raft(c->driver)) : 0;
                min_index = commit > min_index ? commit : min_index;
        }
        if (r >= 0 && wanted == DRIVER_READ_STRONG)
                r = log_lacks_space(c) ? RQ_ENOSPC : write_check(c, RECORD_BARRIER, (rq_bytes) {0});
        if (r >= 0 && c->removed && wanted != DRIVER_READ_LOCAL)
                r = RQ_ENOTLEADER;
        const request_origin from = { .gateway = gateways_number(link), .request_id = frame->request_id };
        if (r >= 0)
                r = driver_read(c->driver, from, wanted, deadline_of(timeout_us), min_index, frame->payload);
        /* The driver refuses every read for lack of a leader; a read that is fresh enough needs
         * none. */
        if (r == RQ_ENOTLEADER && wanted == DRIVER_READ_LOCAL)
                r = feed_local_read(c, from, min_index, deadline_of(timeout_us), frame->payload);
        if (r < 0)
                return refuse(c, link, frame->request_id, r);
        c->counts.reads++;
        return RQ_OK;
}

/* --- members: who leads, who goes -------------------------------------------- */

static rq_err on_transfer(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        /* There is room for one character more than a name has: a name that is too long belongs to no node. */
        char node_id[MEMBERSHIP_NODE_MAX + 2];
        Rq__Transfer *body = rq__transfer__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        (void) snprintf(node_id, sizeof node_id, "%s", body->node_id);
        const bool wait = body->wait;
        const uint64_t deadline_us = deadline_of(body->timeout_us);
        rq_arena_reset(c->arena);
        handover_add(c, gateways_number(link), frame->request_id, node_id, wait, deadline_us);
        return RQ_OK;
}

/* REMOVE, PROMOTE and DEMOTE. */
static rq_err on_remove(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        char node_id[MEMBERSHIP_NODE_MAX + 1];
        Rq__Remove *body = rq__remove__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const bool fits = strlen(body->node_id) <= MEMBERSHIP_NODE_MAX && body->node_id[0] != '\0';
        (void) snprintf(node_id, sizeof node_id, "%.*s", MEMBERSHIP_NODE_MAX, body->node_id);
        const uint64_t deadline_us = deadline_of(body->timeout_us);
        rq_arena_reset(c->arena);
        const peer_type type = frame->type == IPC_PROMOTE  ? PEER_PROMOTE
                               : frame->type == IPC_DEMOTE ? PEER_DEMOTE
                                                           : PEER_REMOVE;
        if (fits || type != PEER_REMOVE) /* "": no member has such a name, so it is refused */
                removals_add(c, gateways_number(link), frame->request_id, fits ? node_id : "", type, deadline_us);
        else /* no node has such a name */
                replies_send_removed(c, gateways_number(link), frame->request_id, REMOVE_OUTCOME_DONE, "");
        return RQ_OK;
}

static rq_err on_compare(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link, (void) frame;
        comparison_begin(arg);
        return RQ_OK;
}

/* --- status ----------------------------------------------------------------- */

void dispatch_send_statuses(consensus *c) {
        const consensus_probe *probe;
        uint32_t gateway;
        uint64_t request_id;
        while ((probe = probes_next(c, &gateway, &request_id)) != NULL) {
                RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
                ipc_link *link = gateways_find(c->gateways, gateway);
                if (link != NULL && status_document(c, probe, &document) >= 0)
                        (void) ipc_link_send(link, IPC_STATUS, request_id, (rq_bytes) {0}, rq_buf_bytes(&document));
        }
}

static rq_err on_status_get(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        Rq__StatusGet *body = rq__status_get__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const bool probe = body->probe && ipc_link_role(link) == IPC_GATEWAY, figures = body->figures;
        rq_arena_reset(c->arena);
        if (probe && !c->unformed && probes_add(c, gateways_number(link), frame->request_id))
                return RQ_OK;
        if (!figures && ipc_link_role(link) == IPC_GATEWAY)
                member_alarms_ask(c);
        rq_err r = figures ? status_figures(c, &document) : status_document(c, NULL, &document);
        if (r < 0)
                return r;
        (void) ipc_link_send(link, IPC_STATUS, frame->request_id, (rq_bytes) {0}, rq_buf_bytes(&document));
        return RQ_OK;
}

static bool read_uuid(ProtobufCBinaryData bytes, rq_uuid *ret_uuid) {
        *ret_uuid = (rq_uuid) {0};
        if (bytes.len != 0 && bytes.len != RQ_UUID_BYTES)
                return false;
        if (bytes.len == RQ_UUID_BYTES)
                memcpy(ret_uuid->bytes, bytes.data, RQ_UUID_BYTES);
        return true;
}

/* Reads what the store says of its SQLite. The version goes to other nodes and to the journal. If it doesn't look
 * like a version, the whole profile is left out. */
static peer_profile profile_of(const Rq__Fetch *body) {
        peer_profile profile = { .digest = body->profile, .extensions = body->extensions,
                                 .foreign_keys = (body->foreign_keys_switched ? PROFILE_KEYS_SWITCHED : 0U) |
                                                 (body->foreign_keys_initially ? PROFILE_KEYS_INITIALLY : 0U) };
        const size_t size = strlen(body->sqlite_version);
        bool valid = profile.digest != 0 && size > 0 && size <= OUTCOMES_VERSION_MAX;
        for (size_t i = 0; i < size && valid; i++)
                valid = body->sqlite_version[i] > ' ' && body->sqlite_version[i] <= '~';
        if (!valid)
                return (peer_profile) {0};
        memcpy(profile.sqlite_version, body->sqlite_version, size);
        return profile;
}

static rq_err on_fetch(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        (void) link;
        Rq__Fetch *body = rq__fetch__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        stream_fetch fetch = {
                .from = body->from_index, .applied_term = body->applied_term,
                .clock_us = body->clock_us, .checkpoint = body->checkpoint_index,
                .wanted = body->wanted_index,
        };
        c->store_out = body->out;
        c->store_damaged = false; /* APPLIED follows */
        purge_on_store(c, body->history, body->forgotten_us);
        bool valid = read_uuid(body->database_id, &fetch.database_id);
        const peer_profile profile = profile_of(body);
        rq_arena_reset(c->arena);
        if (!valid)
                return RQ_EPROTO;
        divergence_on_fetch(c->divergence, &profile);

        if (fetch.from > 0 && snapshot_receipt_on_fetch(c->receipt, fetch.from - 1, fetch.applied_term)) {
                driver_store_gone(c->driver); /* The next APPLIED is about the snapshot, not about the old stream. */
                return RQ_OK;
        }
        stuck_on_fetch(c);
        c->last_fetch = fetch;
        feed_try_again(c);
        if (!divergence_holds_feed(c->divergence, fetch.from > 0 ? fetch.from - 1 : 0))
                store_stream_open(c, &fetch);
        c->state_dirty = true; /* ready, or not any more */
        return RQ_OK;
}

static void read_ranges(const Rq__Applied *body, applied_ranges *ret_ranges) {
        ret_ranges->taken = body->taken_index;
        ret_ranges->until = body->n_ranges <= APPLIED_RANGES_MAX ? body->ranges_index : 0;
        ret_ranges->skipped = body->skipped_index;
        ret_ranges->count = 0;
        for (size_t i = 0; i < body->n_ranges && i < APPLIED_RANGES_MAX; i++)
                ret_ranges->v[ret_ranges->count++] =
                        (applied_range) { .database = body->ranges[i]->database, .next = body->ranges[i]->next_index };
}

static rq_err on_applied(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        (void) link;
        Rq__Applied *body = rq__applied__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        raft_index applied = body->applied_index, checkpoint = body->checkpoint_index;
        database_mark marks[MARKS_MAX];
        size_t mark_count = 0;
        for (; mark_count < body->n_marks && mark_count < MARKS_MAX; mark_count++)
                marks[mark_count] = (database_mark) { body->marks[mark_count]->database, body->marks[mark_count]->index,
                                                      body->marks[mark_count]->hash };
        applied_ranges ranges;
        read_ranges(body, &ranges);
        storage_note_store_full(c, body->disk_full);
        c->store_blocked = body->blocked;
        if (body->damaged && !c->store_damaged)
                consensus_wake(c);
        c->store_damaged = body->damaged;
        if (c->store_damaged)
                checkpoint = snapshot_receipt_limit_checkpoint(c->receipt, checkpoint);
        purge_on_store(c, body->history, body->forgotten_us);
        purge_on_database_purged(c, body->purged_index);
        clocks_on_store(c, rq_bytes_of(body->clock.data, body->clock.len));
        if (body->switched_profile != 0)
                divergence_on_switch(c->divergence, body->switched_profile);
        const uint64_t short_group = body->short_group, short_database = body->short_database;
        const uint64_t silent_group = body->silent_group, silent_database = body->silent_database;
        const load_silence silent_cause = (load_silence) body->silent_cause;
        const uint32_t needed_mib = body->needed_mib, free_mib = body->free_mib;
        rq_arena_reset(c->arena);
        if (short_group != 0)
                load_refusal_for_space(c, short_database, short_group, needed_mib, free_mib);
        if (silent_group != 0)
                load_refusal_for_silence(c, silent_database, silent_group, silent_cause);
        divergence_on_marks(c->divergence, marks, mark_count);
        const rq_err r = ranges.taken != 0 ? driver_applied_ranges(c->driver, applied, &ranges) : RQ_OK;
        return r < 0 ? r : driver_applied(c->driver, applied, checkpoint);
}

static rq_err on_stuck(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        (void) link;
        Rq__Stuck *body = rq__stuck__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const raft_index index = body->index;
        const Rq__Stuck__Why why = body->why;
        rq_arena_reset(c->arena);
        if (driver_stream(c->driver)->state == STREAM_OPEN && index > driver_stream(c->driver)->applied)
                stuck_on_store(c, index, why);
        return RQ_OK;
}

static rq_err on_addresses(void *arg, ipc_link *link, const ipc_frame *frame) {
        consensus *c = arg;
        (void) link;
        Rq__Addresses *body = rq__addresses__unpack(rq_arena_allocator(c->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const rq_err r = folder_set_addresses(c, body->list, body->alone);
        if (r < 0)
                (void) rq_log_error(r, "Cannot look for other nodes at %s", body->list);
        rq_arena_reset(c->arena);
        return RQ_OK;
}

static const ipc_rule gateway_rules[] = {
        { IPC_PROPOSE,    IPC_GATEWAY | IPC_BACKUP | IPC_CDC, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_propose },
        { IPC_READ,       IPC_GATEWAY | IPC_BACKUP, SMALL_BODY_BYTES, IPC_PAYLOAD_BYTES_MAX, on_read },
        { IPC_TRANSFER,   IPC_GATEWAY | IPC_CDC, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_transfer },
        { IPC_REMOVE,     IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_DEMOTE,     IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_PROMOTE,    IPC_GATEWAY, MEMBERSHIP_NODE_MAX + SMALL_BODY_BYTES, 0, on_remove },
        { IPC_COMPARE,    IPC_GATEWAY, SMALL_BODY_BYTES, 0, on_compare },
        { IPC_TURN,       IPC_GATEWAY, SMALL_BODY_BYTES, PEER_TURN_WORD_MAX, relay_on_word },
        { IPC_STATUS_GET, IPC_GATEWAY | IPC_BACKUP | IPC_CDC | IPC_TOOL, SMALL_BODY_BYTES, 0, on_status_get },
        { IPC_ADDRESSES,  IPC_DISCOVERY, ADDRESSES_BYTES_MAX, 0, on_addresses },
        { IPC_LOG_FETCH,   IPC_BACKUP, SMALL_BODY_BYTES, 0, shipping_on_fetch },
        { IPC_LOG_SHIPPED, IPC_BACKUP, SMALL_BODY_BYTES, 0, shipping_on_shipped },
        { IPC_BACKUP_STATE, IPC_BACKUP, SMALL_BODY_BYTES, 0, backups_on_state },
        { IPC_ALARMS,     IPC_GATEWAY, 0, PEER_ALARMS_MAX, member_alarms_on_own },
        { IPC_JOIN_CHECKED, IPC_GATEWAY, SMALL_BODY_BYTES, 0, admission_on_checked },
        { IPC_JOIN_CREDENTIALS, IPC_GATEWAY, 0, PEER_JOIN_CREDENTIALS_MAX, admission_on_credentials },
};

static rq_err on_snapshot_head(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return snapshot_sends_on_head(((consensus *) arg)->sends, frame);
}

static rq_err on_snapshot_chunk(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return snapshot_sends_on_chunk(((consensus *) arg)->sends, frame);
}

static rq_err on_snapshot_failed(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return snapshot_sends_on_failed(((consensus *) arg)->sends, frame);
}

static rq_err on_install_state(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return snapshot_receipt_on_state(((consensus *) arg)->receipt, frame);
}

static rq_err on_digest(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return digests_on_digest(arg, frame);
}

static rq_err on_horizon(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return horizon_on_request(arg, frame);
}

static rq_err on_visible(void *arg, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        return horizon_on_visible(arg, frame);
}

static const ipc_rule store_rules[] = {
        { IPC_SNAPSHOT_HEAD,   IPC_STORE, SNAPSHOT_BODY_BYTES, PEER_SNAPSHOT_STATE_MAX, on_snapshot_head },
        { IPC_SNAPSHOT_CHUNK,  IPC_STORE, SNAPSHOT_BODY_BYTES, PEER_SNAPSHOT_DATA_MAX, on_snapshot_chunk },
        { IPC_SNAPSHOT_FAILED, IPC_STORE, SNAPSHOT_BODY_BYTES, 0, on_snapshot_failed },
        { IPC_INSTALL_STATE,   IPC_STORE, SNAPSHOT_BODY_BYTES, 0, on_install_state },
        { IPC_DIGEST,     IPC_STORE, SNAPSHOT_BODY_BYTES, DIGEST_POSITION_BYTES_MAX, on_digest },
        { IPC_FETCH,      IPC_STORE, SMALL_BODY_BYTES, 0, on_fetch },
        { IPC_APPLIED,    IPC_STORE, APPLIED_BODY_BYTES, 0, on_applied },
        { IPC_DATABASES_FULL, IPC_STORE, FULL_BODY_BYTES, 0, databases_on_full },
        { IPC_STUCK,      IPC_STORE, SMALL_BODY_BYTES, 0, on_stuck },
        { IPC_HORIZON,    IPC_STORE, SMALL_BODY_BYTES, 0, on_horizon },
        { IPC_VISIBLE,    IPC_STORE, SMALL_BODY_BYTES, 0, on_visible },
        { IPC_STATUS_GET, IPC_STORE, SMALL_BODY_BYTES, 0, on_status_get },
};

static void on_gateway_up(void *arg, ipc_link *link) {
        consensus *c = arg;
        if (ipc_link_role(link) == IPC_TOOL)
                return; /* a tool asks for the status by itself */
        if (ipc_link_role(link) == IPC_BACKUP)
                shipping_expected(c);
        if (gateways_add(c->gateways, link))
                node_state_send(c, link);
        else
                ipc_link_close(link);
}

static void on_gateway_down(void *arg, ipc_link *link) {
        consensus *c = arg;
        shipping_down(c, link);
        backups_down(c, link);
        if (gateways_number(link) == 0)
                return; /* the link is no gateway's, or there was no place for it */
        if (c->driver == NULL) { /* the folder couldn't be opened anew, and this service ends */
                gateways_remove(c->gateways, link);
                return;
        }
        driver_gateway_gone(c->driver, gateways_number(link));
        gateways_remove(c->gateways, link);
        if (ipc_link_role(link) == IPC_GATEWAY) {
                admission_gateway_gone(c->admission);
                relay_gateway_gone(c);
        }
}

static void on_store_up(void *arg, ipc_link *link) {
        (void) arg;
        (void) link; /* the store speaks first, with FETCH */
}

static void on_store_down(void *arg, ipc_link *link) {
        consensus *c = arg;
        (void) link;
        storage_note_store_full(c, false);
        c->store_damaged = c->store_blocked = false;
        driver_store_gone(c->driver);
        c->last_fetch = (stream_fetch) {0};
        feed_try_again(c);
        snapshot_sends_store_gone(c->sends);
        snapshot_receipt_store_gone(c->receipt);
}

static void on_turn_end(void *arg, ipc_link *link) {
        (void) link;
        consensus_wake(arg);
}

ipc_handlers dispatch_gateway_handlers(consensus *c) {
        return (ipc_handlers) {
                .rules = gateway_rules, .rule_count = sizeof gateway_rules / sizeof gateway_rules[0],
                .on_up = on_gateway_up, .on_down = on_gateway_down, .on_turn_end = on_turn_end, .arg = c,
        };
}

ipc_handlers dispatch_store_handlers(consensus *c) {
        return (ipc_handlers) {
                .rules = store_rules, .rule_count = sizeof store_rules / sizeof store_rules[0],
                .on_up = on_store_up, .on_down = on_store_down, .on_turn_end = on_turn_end, .arg = c,
        };
}
