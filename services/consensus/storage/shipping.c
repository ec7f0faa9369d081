#include "storage/shipping.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"

enum {
        WINDOW_BYTES  = 16 * 1024 * 1024, /* on their way and not yet safe, or one record */
        BATCH_BYTES   = 1024 * 1024,      /* in one frame, or one record */
        GATHER_US     = 200000,           /* few entries wait for more, so that a write costs no frame of its own */
        GATHER_COUNT  = 1024,
        EXPECTED_US   = 60000000,         /* until rq-backup has said what it wants */
        BODY_BYTES    = 512,
        REPORTS       = 8,                /* that are asked for while the log grows by keep_bytes */
};

struct shipping {
        node_context *node;
        struct storage *storage;

        ipc_link *link;          /* of who ships; NULL: not connected */
        bool streams;            /* it has asked for entries */
        raft_index next;         /* to be sent */
        uint64_t sent_bytes, taken_bytes; /* of this stream */
        uint64_t sent_at_us;

        bool holds;              /* the log above safe is kept */
        uint64_t expires_us;     /* unless rq-backup says so again; UINT64_MAX: it has */
        raft_index safe;         /* stored elsewhere up to here */
        uint64_t keep_bytes;     /* of log that isn't safe yet; 0: not said yet, log_held_bytes */
        uint64_t reported_bytes; /* of log above safe, when rq-backup last reported or was asked to */
        raft_index lost;         /* the last entry that was given up */
};

void shipping_expected(struct shipping *s) {
        if (s->link == NULL)
                s->expires_us = rq_clock_mono_us() + EXPECTED_US;
}

void shipping_down(struct shipping *s, const ipc_link *link) {
        if (s->link != link)
                return;
        s->link = NULL;
        s->streams = false;
}

/* --- frames ----------------------------------------------------------------- */

/* Of several links, that of who asked last. */
static void listen_to(struct shipping *s, ipc_link *link) {
        if (s->link != link)
                s->streams = false;
        s->link = link;
}

static void send_lost(struct shipping *s, raft_index first, bool diverged, const char *reason) {
        uint8_t packed[BODY_BYTES];
        Rq__LogLost body = RQ__LOG_LOST__INIT;
        body.first_index = first;
        body.diverged = diverged;
        body.reason = (char *) (uintptr_t) reason;
        s->streams = false;
        const size_t size = rq__log_lost__pack(&body, packed);
        (void) ipc_link_send(s->link, IPC_LOG_LOST, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

/* A node that starts from an old copy of its directory repeats terms and indexes, but not the entries' clocks. If the
 * entry can't be read any more, its term decides. */
static bool is_same_entry(struct shipping *s, raft_index index, raft_term term, uint64_t clock_us) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        const raft_trail *trail = raft_trail_of(node_raft(s->node));
        rq_bytes record;
        uint32_t count;
        if (raft_trail_term_at(trail, index) != term)
                return false;
        if (clock_us == 0 || index == trail->base_index || index > storage_last_index(s->storage) ||
            storage_read(s->storage, index, index, 0, &record, &count, &ignored) < 0)
                return true;
        const bool is_same = record_peek_clock_us(record.data) == clock_us;
        storage_end_reading(s->storage);
        return is_same;
}

rq_err shipping_on_fetch(struct shipping *s, ipc_link *link, const ipc_frame *frame) {
        Rq__LogFetch *body =
                rq__log_fetch__unpack(rq_arena_allocator(s->node->arena), frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const raft_index from = body->from_index;
        const raft_term term = body->previous_term;
        const uint64_t clock_us = body->previous_clock_us;
        rq_arena_reset(s->node->arena);
        listen_to(s, link);
        s->streams = false;
        if (from == 0)
                return RQ_OK;
        const raft_trail *trail = raft_trail_of(node_raft(s->node));
        if (from - 1 < trail->base_index)
                send_lost(s, trail->base_index + 1, false, "the log doesn't have these entries any more");
        else if (from - 1 > trail->last)
                send_lost(s, trail->last + 1, true, "the log ends before them");
        else if (!is_same_entry(s, from - 1, term, clock_us))
                send_lost(s, trail->base_index + 1, true, "the log has other entries there");
        else {
                s->streams = true;
                s->next = from;
                s->sent_bytes = s->taken_bytes = s->sent_at_us = 0;
        }
        return RQ_OK;
}

rq_err shipping_on_shipped(struct shipping *s, ipc_link *link, const ipc_frame *frame) {
        Rq__LogShipped *body = rq__log_shipped__unpack(rq_arena_allocator(s->node->arena), frame->body.size,
                                                       frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const raft_index safe = body->index;
        const uint64_t taken = body->taken_bytes, keep = body->keep_bytes;
        rq_arena_reset(s->node->arena);
        listen_to(s, link);
        if (s->streams && (taken > s->sent_bytes || taken < s->taken_bytes))
                return RQ_EPROTO;
        s->taken_bytes = s->streams ? taken : 0;
        s->holds = keep > 0;
        s->safe = safe;
        s->keep_bytes = keep;
        s->reported_bytes = storage_bytes_behind(s->storage, safe, 0);
        s->expires_us = UINT64_MAX;
        return RQ_OK;
}

static rq_err send_records(struct shipping *s, raft_index last) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        uint8_t packed[BODY_BYTES];
        rq_bytes records;
        uint32_t count;
        Rq__LogRecords body = RQ__LOG_RECORDS__INIT;
        rq_err r = storage_read(s->storage, s->next, last, BATCH_BYTES, &records, &count, &problem);
        if (r < 0) /* damage is for the store's feed and the next start to tell; here an entry is missing */
                return r;
        body.first_index = s->next;
        body.count = count;
        body.commit_index = last;
        const size_t size = rq__log_records__pack(&body, packed);
        r = ipc_link_send(s->link, IPC_LOG_RECORDS, 0, rq_bytes_of(packed, size), records);
        if (r >= 0) {
                s->next = record_peek_index(records_last(records)) + 1;
                s->sent_bytes += records.size;
        }
        storage_end_reading(s->storage);
        return r;
}

/* --- the step --------------------------------------------------------------- */

/* What the core knows to be committed may not be in the catalog yet. */
static raft_index sendable(const struct shipping *s) {
        const raft *r = node_raft(s->node);
        const raft_index durable = storage_last_index(s->storage), commit = raft_appliable_of(r);
        return !raft_commit_is_known(r) ? 0 : commit < durable ? commit : durable;
}

static bool has_credit(const struct shipping *s) { return s->sent_bytes - s->taken_bytes < WINDOW_BYTES; }

/* A follower's rq-backup polls the object store for the leader's progress. Fast writes would exceed keep_bytes between
 * two polls, and the follower would give up entries that it needs if it becomes the leader. */
static void ask_for_report(struct shipping *s) {
        if (s->link == NULL || !s->holds || s->keep_bytes == 0)
                return;
        const uint64_t bytes = storage_bytes_behind(s->storage, s->safe, 0);
        if (bytes <= s->reported_bytes + s->keep_bytes / REPORTS)
                return;
        s->reported_bytes = bytes;
        uint8_t packed[BODY_BYTES];
        Rq__LogRecords body = RQ__LOG_RECORDS__INIT;
        body.commit_index = sendable(s);
        body.wants_report = true;
        const size_t size = rq__log_records__pack(&body, packed);
        (void) ipc_link_send(s->link, IPC_LOG_RECORDS, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

static void step(void *arg) {
        struct shipping *s = arg;
        if (!s->streams) {
                ask_for_report(s);
                return;
        }
        const raft_index last = sendable(s);
        const uint64_t now_us = rq_clock_mono_us();
        if (last < s->next || !has_credit(s) ||
            (last - s->next < GATHER_COUNT && now_us - s->sent_at_us < GATHER_US))
                return;
        s->sent_at_us = now_us;
        if (s->next <= raft_trail_of(node_raft(s->node))->base_index) {
                send_lost(s, raft_trail_of(node_raft(s->node))->base_index + 1, false,
                          "the log doesn't have these entries any more");
                return;
        }
        rq_err r = RQ_OK;
        while (r >= 0 && s->next <= last && has_credit(s))
                r = send_records(s, last);
        if (r < 0 && r != RQ_EFULL && r != RQ_ENOMEM && r != RQ_EPIPE)
                send_lost(s, s->next + 1, false, "the log can't be read there");
}

static uint64_t next_deadline_us(const void *arg) {
        const struct shipping *s = arg;
        return s->streams && has_credit(s) && sendable(s) >= s->next ? s->sent_at_us + GATHER_US : UINT64_MAX;
}

/* --- what stays in the log -------------------------------------------------- */

raft_index shipping_held(struct shipping *s) {
        if (s->holds && rq_clock_mono_us() >= s->expires_us)
                s->holds = false;
        const uint64_t keep = s->keep_bytes > 0 ? s->keep_bytes : s->node->o.config.log_held_bytes;
        /* On a full disk writes go before the backup. */
        const bool gives_up = !s->holds || storage_is_full(s->storage) ||
                              storage_bytes_behind(s->storage, s->safe, 0) > keep;
        return gives_up ? UINT64_MAX : s->safe;
}

void shipping_on_dropped(struct shipping *s, raft_index last) {
        if (!s->holds || s->keep_bytes == 0 || last <= s->safe || last <= s->lost)
                return;
        const raft_index first = s->lost > s->safe ? s->lost : s->safe;
        char index[64], reason[128] = "The disk is full";
        const char *fields[] = { RQ_MSG_BACKUP_FAILED, rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, first + 1),
                                 NULL };
        s->lost = last;
        if (!storage_is_full(s->storage))
                (void) snprintf(reason, sizeof reason, "The log outgrew what may be kept for the continuous backup "
                                                       "(continuous_log_limit, %" PRIu64 " MiB)", s->keep_bytes >> 20);
        rq_log_write(LOG_ERR, fields,
                     "%s: entries %" PRIu64 " to %" PRIu64 " were dropped before the continuous backup had them",
                     reason, first + 1, last);
}

rq_err shipping_init(struct shipping *s, node_context *node, struct storage *storage) {
        s->node = node;
        s->storage = storage;
        s->holds = node->o.config.backs_up; /* rq-backup will soon say how much of the log it wants */
        s->expires_us = rq_clock_mono_us() + EXPECTED_US;
        return RQ_OK;
}

const part shipping_part = { .size = sizeof(struct shipping), .step = step, .deadline_us = next_deadline_us };
