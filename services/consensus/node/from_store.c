#include "node/from_store.h"

#include "consensus.pb-c.h"
#include "context/own_report.h"
#include "context/store_stream.h"
#include "digest_entry.h"
#include "requests/load_refusal.h"

enum {
        SMALL_BODY_BYTES    = 256,
        SNAPSHOT_BODY_BYTES = 512,
        DIGEST_BODY_BYTES   = 1024,
        APPLIED_BODY_BYTES  = 8192,
        FULL_BODY_BYTES     = 256 * 1024,
        REPAIR_BODY_BYTES   = 1024 * 1024,
        MARKS_MAX           = 64,
};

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

/* With its last FETCH, or a stream that was held back would still open at that position. */
static void forget_stream(node_context *node) {
        driver_store_gone(node->driver);
        node->store.last_fetch = (stream_fetch) {0};
}

static rq_err on_fetch(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        (void) link;
        Rq__Fetch *body = rq__fetch__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        stream_fetch fetch = {
                .from = body->from_index, .applied_term = body->applied_term,
                .clock_us = body->clock_us, .checkpoint = body->checkpoint_index,
                .wanted = body->wanted_index,
        };
        p->node->store.out = body->out;
        p->node->store.damaged = false; /* APPLIED follows */
        repair_report_done(&p->node->store.report); /* so does REPAIR_STATE */
        purge_on_store(p->purge, body->history, body->forgotten_us);
        bool valid = read_uuid(body->database_id, &fetch.database_id);
        const peer_profile profile = profile_of(body);
        rq_arena_reset(p->node->arena);
        if (!valid)
                return RQ_EPROTO;
        divergence_on_fetch(p->divergence, &profile);

        if (fetch.from > 0 && snapshot_receipt_on_fetch(p->snapshot_receipt, fetch.from - 1, fetch.applied_term)) {
                forget_stream(p->node); /* the store is at the snapshot now, and asks again after the rebase */
                return RQ_OK;
        }
        stuck_on_fetch(p->stuck);
        p->node->store.last_fetch = fetch;
        feed_try_again(p->feed);
        if (!divergence_holds_feed(p->divergence, fetch.from > 0 ? fetch.from - 1 : 0))
                store_stream_open(p->node, &fetch);
        p->node->state_dirty = true; /* ready, or not any more */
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
        const parts *p = arg;
        (void) link;
        Rq__Applied *body = rq__applied__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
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
        storage_note_store_full(p->storage, body->disk_full);
        p->node->store.blocked = body->blocked;
        if (body->damaged && !p->node->store.damaged)
                node_wake(p->node);
        p->node->store.damaged = body->damaged;
        if (p->node->store.damaged)
                checkpoint = snapshot_receipt_limit_checkpoint(p->snapshot_receipt, checkpoint);
        purge_on_store(p->purge, body->history, body->forgotten_us);
        purge_on_database_purged(p->purge, body->purged_index);
        clocks_on_store(p->clocks, rq_bytes_of(body->clock.data, body->clock.len));
        if (body->switched_profile != 0)
                divergence_on_switch(p->divergence, body->switched_profile);
        const uint64_t short_group = body->short_group, short_database = body->short_database;
        const uint64_t silent_group = body->silent_group, silent_database = body->silent_database;
        const load_silence silent_cause = (load_silence) body->silent_cause;
        const uint32_t needed_mib = body->needed_mib, free_mib = body->free_mib;
        rq_arena_reset(p->node->arena);
        if (short_group != 0)
                load_refusal_for_space(p->node, short_database, short_group, needed_mib, free_mib);
        if (silent_group != 0)
                load_refusal_for_silence(p->node, silent_database, silent_group, silent_cause);
        divergence_on_marks(p->divergence, marks, mark_count);
        const rq_err r = ranges.taken != 0 ? driver_applied_ranges(p->node->driver, applied, &ranges) : RQ_OK;
        return r < 0 ? r : driver_applied(p->node->driver, applied, checkpoint);
}

static rq_err on_stuck(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        (void) link;
        Rq__Stuck *body = rq__stuck__unpack(rq_arena_allocator(p->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const raft_index index = body->index;
        const Rq__Stuck__Why why = body->why;
        rq_arena_reset(p->node->arena);
        stuck_on_store(p->stuck, index, why);
        return RQ_OK;
}

static rq_err on_repair_state(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        (void) link;
        Rq__RepairState *body = rq__repair_state__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const rq_err r = own_report_set(p->node, body);
        if (r >= 0 && body->withdraws_marks) {
                divergence_withdraw(p->divergence);
                snapshot_sends_store_gone(p->snapshot_sends); /* they were checked with the previous copy */
        }
        divergence_on_report(p->divergence);
        rq__repair_state__free_unpacked(body, NULL);
        return r;
}

static rq_err on_status_get(void *arg, ipc_link *link, const ipc_frame *frame) {
        const parts *p = arg;
        return status_on_get(p->status, link, frame);
}

/* Defines the handler `name` for a frame that goes to one part. */
#define TO_PART(name, part, function)                                           \
        static rq_err name(void *arg, ipc_link *link, const ipc_frame *frame) { \
                (void) link;                                                    \
                return function(((const parts *) arg)->part, frame);            \
        }

TO_PART(on_snapshot_head,   snapshot_sends,   snapshot_sends_on_head)
TO_PART(on_snapshot_chunk,  snapshot_sends,   snapshot_sends_on_chunk)
TO_PART(on_snapshot_failed, snapshot_sends,   snapshot_sends_on_failed)
TO_PART(on_install_state,   snapshot_receipt, snapshot_receipt_on_state)
TO_PART(on_digest,          digests,          digests_on_digest)
TO_PART(on_databases_full,  size_limits,      size_limits_on_full)
TO_PART(on_relay,           store_relay,      store_relay_on_store)
TO_PART(on_horizon,         horizon,          horizon_on_request)
TO_PART(on_visible,         horizon,          horizon_on_visible)

static const ipc_rule store_rules[] = {
        { IPC_SNAPSHOT_HEAD,   IPC_STORE, SNAPSHOT_BODY_BYTES, PEER_SNAPSHOT_STATE_MAX, on_snapshot_head },
        { IPC_SNAPSHOT_CHUNK,  IPC_STORE, SNAPSHOT_BODY_BYTES, PEER_SNAPSHOT_DATA_MAX, on_snapshot_chunk },
        { IPC_SNAPSHOT_FAILED, IPC_STORE, SNAPSHOT_BODY_BYTES, 0, on_snapshot_failed },
        { IPC_INSTALL_STATE,   IPC_STORE, SNAPSHOT_BODY_BYTES, 0, on_install_state },
        { IPC_DIGEST,     IPC_STORE, DIGEST_BODY_BYTES, DIGEST_POSITION_BYTES_MAX, on_digest },
        { IPC_FETCH,      IPC_STORE, SMALL_BODY_BYTES, 0, on_fetch },
        { IPC_APPLIED,    IPC_STORE, APPLIED_BODY_BYTES, 0, on_applied },
        { IPC_DATABASES_FULL, IPC_STORE, FULL_BODY_BYTES, 0, on_databases_full },
        { IPC_REPAIR_STATE,   IPC_STORE, REPAIR_BODY_BYTES, 0, on_repair_state },
        { IPC_RELAY,      IPC_STORE, SMALL_BODY_BYTES, PEER_RELAY_BYTES_MAX, on_relay },
        { IPC_STUCK,      IPC_STORE, SMALL_BODY_BYTES, 0, on_stuck },
        { IPC_HORIZON,    IPC_STORE, SMALL_BODY_BYTES, 0, on_horizon },
        { IPC_VISIBLE,    IPC_STORE, SMALL_BODY_BYTES, 0, on_visible },
        { IPC_STATUS_GET, IPC_STORE, SMALL_BODY_BYTES, 0, on_status_get },
};

static void on_store_up(void *arg, ipc_link *link) {
        (void) arg;
        (void) link; /* the store speaks first, with FETCH */
}

static void on_store_down(void *arg, ipc_link *link) {
        const parts *p = arg;
        (void) link;
        storage_note_store_full(p->storage, false);
        p->node->store.damaged = p->node->store.blocked = false;
        store_relay_store_gone(p->store_relay);
        forget_stream(p->node);
        feed_try_again(p->feed);
        snapshot_sends_store_gone(p->snapshot_sends);
        snapshot_receipt_store_gone(p->snapshot_receipt);
}

static void on_turn_end(void *arg, ipc_link *link) {
        const parts *p = arg;
        (void) link;
        node_wake(p->node);
}

ipc_handlers from_store_handlers(parts *p) {
        return (ipc_handlers) {
                .rules = store_rules, .rule_count = sizeof store_rules / sizeof store_rules[0],
                .on_up = on_store_up, .on_down = on_store_down, .on_turn_end = on_turn_end, .arg = p,
        };
}
