#include "feed.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "compare/digests.h"
#include "compare/stuck.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"
#include "storage.h"

enum {
        PUT_OFF_US       = 5000,
        PUT_OFF_ENTRIES  = 1024,
        RETRY_US         = 1000000,
        LINK_BYTES_MAX   = 32 * 1024 * 1024, /* with so much queued to the store, it is to read first */
};

struct feed {
        uint64_t fed_at_us, due_us; /* when the store was fed last, and when it is next; due_us 0: not put off */
        bool failed;
        uint64_t retry_us; /* when the log is read again after it failed; UINT64_MAX: not before the store asks anew */
};

feed *feed_new(void) { return calloc(1, sizeof(feed)); }

bool feed_has_failed(const consensus *c) { return c->feed->failed; }
void feed_try_again(consensus *c) { c->feed->failed = false; }

uint64_t feed_deadline_us(const consensus *c) {
        const feed *f = c->feed;
        return f->failed ? f->retry_us : f->due_us != 0 ? f->due_us : UINT64_MAX;
}

/* Sends one message: its body, and its records, which come in pieces. */
static rq_err send_batch(consensus *c, ipc_link *link, const driver_batch *batch, uint32_t count,
                         const rq_bytes *pieces, size_t piece_count, size_t bytes) {
        Rq__Committed body = RQ__COMMITTED__INIT;
        uint8_t *space;
        rq_uuid stream_id = batch->stream_id;
        body.stream_id = (ProtobufCBinaryData) { .data = stream_id.bytes, .len = sizeof stream_id.bytes };
        body.first_index = batch->first;
        body.previous_index = batch->previous;
        body.previous_term = batch->previous_term;
        body.count = count;
        body.commit_index = batch->commit;
        body.disk_uuid = (ProtobufCBinaryData) { .data = c->identity.disk_uuid.bytes, .len = RQ_UUID_BYTES };

        size_t body_bytes = rq__committed__get_packed_size(&body);
        rq_err r = ipc_link_reserve(link, body_bytes, bytes, &space);
        if (r < 0)
                return r;
        (void) rq__committed__pack(&body, space);
        space += body_bytes;
        for (size_t i = 0; i < piece_count; i++) {
                memcpy(space, pieces[i].data, pieces[i].size);
                space += pieces[i].size;
        }
        ipc_link_commit(link, IPC_COMMITTED, 0, body_bytes, bytes);
        driver_batch_sent(c->driver, count, bytes);
        return RQ_OK;
}

static rq_err feed_from_memory(consensus *c, ipc_link *link, const driver_batch *batch) {
        driver_pieces pieces;
        driver_entry_pieces(c->driver, batch->first, batch->last, batch->bytes_max, &pieces);
        if (!driver_batch_fits(c->driver, pieces.bytes))
                return RQ_EAGAIN;
        return send_batch(c, link, batch, pieces.entry_count, pieces.v, pieces.count, pieces.bytes);
}

static rq_err feed_from_disk(consensus *c, ipc_link *link, const driver_batch *batch) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_bytes records;
        uint32_t count;
        rq_err r = storage_read(c->storage, batch->first, batch->last, batch->bytes_max, &records, &count, &problem);
        if (r == RQ_ECORRUPT) {
                const char *fields[] = { RQ_MSG_LOG_CORRUPT, NULL };
                return rq_log_error_(r, fields, "The log in %s is damaged: %.*s", c->o.dir_path, (int) problem.size,
                                     (const char *) problem.data);
        }
        if (r < 0)
                return rq_log_error(r, "Cannot read entry %" PRIu64 " of the log", batch->first);
        if (!driver_batch_fits(c->driver, records.size))
                return RQ_EAGAIN;
        r = send_batch(c, link, batch, count, &records, 1, records.size);
        storage_end_reading(c->storage);
        return r;
}

static void feed_entries(consensus *c, ipc_link *link) {
        driver_batch batch;
        while (!c->feed->failed && ipc_link_queued_bytes(link) < LINK_BYTES_MAX &&
               driver_next_batch(c->driver, &batch)) {
                rq_err r = batch.first > batch.last ? send_batch(c, link, &batch, 0, NULL, 0, 0)
                         : batch.in_memory ? feed_from_memory(c, link, &batch)
                         : feed_from_disk(c, link, &batch);
                if (r == RQ_EAGAIN || r == RQ_EFULL || r == RQ_EPIPE || r == RQ_ENOMEM)
                        break; /* sent again when the store acknowledges, or comes back */
                if (r < 0) {
                        /* What is damaged stays so. What the disk or the system refused may be there in a moment. */
                        c->feed->failed = c->state_dirty = true;
                        c->feed->retry_us = r == RQ_ECORRUPT ? UINT64_MAX : rq_clock_mono_us() + RETRY_US;
                }
        }
}

/* Passes a read on to the store. RQ_OK also if the gateway that asked has gone. */
static rq_err send_read(consensus *c, ipc_link *link, request_origin from, raft_index index, uint64_t deadline_us,
                        rq_bytes query) {
        uint8_t packed[64];
        ipc_link *asking = gateways_find(c->gateways, from.gateway);
        const uint64_t now_us = rq_clock_mono_us();
        if (asking == NULL)
                return RQ_OK;
        Rq__ReadAt body = RQ__READ_AT__INIT;
        rq_uuid incarnation = *ipc_link_incarnation(asking);
        body.index = index;
        body.gateway = (ProtobufCBinaryData) { .data = incarnation.bytes, .len = sizeof incarnation.bytes };
        if (deadline_us != UINT64_MAX)
                body.timeout_us = deadline_us > now_us ? deadline_us - now_us : 1;
        rq_assert(rq__read_at__get_packed_size(&body) <= sizeof packed);
        size_t size = rq__read_at__pack(&body, packed);
        return ipc_link_send(link, IPC_READ_AT, from.request_id, rq_bytes_of(packed, size), query);
}

static void pass_on_reads(consensus *c, ipc_link *link) {
        const raft_index appliable = raft_appliable_of(driver_raft(c->driver));
        for (read_request *read; (read = driver_next_read(c->driver)) != NULL;) {
                if (read->index > appliable && storage_is_stalled(c->storage))
                        answers_add(driver_answers(c->driver), read->from, OUTCOME_REFUSED, REASON_DISK_FULL, 0,
                                    "the log of this node can't take what the read asks for; others may have space");
                else if (send_read(c, link, read->from, read->index, read->deadline_us,
                                   rq_bytes_of(read->query, read->query_bytes)) < 0)
                        break; /* the read stays ready until its deadline */
                driver_read_passed_on(c->driver, read);
        }
}

rq_err feed_local_read(consensus *c, request_origin from, raft_index index, uint64_t deadline_us, rq_bytes query) {
        ipc_link *link = c->store != NULL ? ipc_connector_link(c->store) : NULL;
        if (link == NULL || driver_stream(c->driver)->state != STREAM_OPEN)
                return RQ_ENOTLEADER;
        return send_read(c, link, from, index, deadline_us, query);
}

/* Whether new entries may wait a little before they go to the store. They may on a follower for
 * whose clients nothing is under way. The store then gets several commits in one message: the same
 * entries in fewer transactions, and with fewer wake-ups of four threads. */
static bool may_wait(consensus *c, uint64_t now_us) {
        const raft *r = driver_raft(c->driver);
        const stream *s = driver_stream(c->driver);
        bool idle = raft_role_of(r) != RAFT_LEADER && driver_pending_count(c->driver) == 0 &&
                    driver_read_count(c->driver) == 0 && !digests_are_awaited(c->digests, now_us);
        return idle && s->said_commit && now_us - c->feed->fed_at_us < PUT_OFF_US &&
               raft_appliable_of(r) - s->next < PUT_OFF_ENTRIES;
}

void feed_store(consensus *c) {
        ipc_link *link = c->store != NULL ? ipc_connector_link(c->store) : NULL;
        c->feed->due_us = 0;
        if (link == NULL)
                return;
        if (c->feed->failed && rq_clock_mono_us() >= c->feed->retry_us) {
                c->feed->failed = false;
                c->state_dirty = true;
        }
        if (driver_stream(c->driver)->state == STREAM_OPEN && stuck_tell_store(c, link) < 0)
                return;
        if (raft_appliable_of(driver_raft(c->driver)) >= driver_stream(c->driver)->next) {
                uint64_t now_us = rq_clock_mono_us();
                if (may_wait(c, now_us)) {
                        c->feed->due_us = c->feed->fed_at_us + PUT_OFF_US;
                        return;
                }
                c->feed->fed_at_us = now_us;
        }
        feed_entries(c, link);
        /* Reads follow the entries: the store waits for an index that is on its way. A store that
         * hasn't asked for its stream yet doesn't know what to wait for. */
        if (driver_stream(c->driver)->state == STREAM_OPEN)
                pass_on_reads(c, link);
}
