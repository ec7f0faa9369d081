#include "replication/feed.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "log/log_fields.h"

enum {
        PUT_OFF_US       = 5000,
        PUT_OFF_ENTRIES  = 1024,
        RETRY_US         = 1000000,
        LINK_BYTES_MAX   = 32 * 1024 * 1024, /* with so much queued to the store, it is to read first */
};

struct feed {
        node_context *node;
        const struct digests *digests;
        struct storage *storage;
        struct stuck *stuck;

        uint64_t fed_at_us, due_us; /* when the store was fed last, and when it is next; due_us 0: not put off */
        bool failed;
        uint64_t retry_us; /* when the log is read again after it failed; UINT64_MAX: not before the store asks anew */
};

bool feed_has_failed(const struct feed *f) { return f->failed; }
void feed_try_again(struct feed *f) { f->failed = false; }

static uint64_t next_deadline_us(const void *arg) {
        const struct feed *f = arg;
        return f->failed ? f->retry_us : f->due_us != 0 ? f->due_us : UINT64_MAX;
}

/* Sends one message: its body, and its records, which come in pieces. */
static rq_err send_batch(node_context *node, ipc_link *link, const driver_batch *batch, uint32_t count,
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
        body.disk_uuid = (ProtobufCBinaryData) { .data = node->identity.disk_uuid.bytes, .len = RQ_UUID_BYTES };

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
        const uint8_t *last = piece_count > 0 ? records_last(pieces[piece_count - 1]) : NULL;
        driver_batch_sent(node->driver, last != NULL ? record_peek_index(last) - batch->previous : 0, bytes);
        return RQ_OK;
}

static rq_err feed_from_memory(node_context *node, ipc_link *link, const driver_batch *batch) {
        driver_pieces pieces;
        driver_entry_pieces(node->driver, batch->first, batch->last, batch->bytes_max, &pieces);
        if (!driver_batch_fits(node->driver, pieces.bytes))
                return RQ_EAGAIN;
        return send_batch(node, link, batch, pieces.entry_count, pieces.v, pieces.count, pieces.bytes);
}

static rq_err feed_from_disk(struct feed *f, ipc_link *link, const driver_batch *batch) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_bytes records;
        uint32_t count;
        rq_err r = storage_read(f->storage, batch->first, batch->last, batch->bytes_max, &records, &count, &problem);
        if (r == RQ_ECORRUPT) {
                const char *fields[] = { RQ_MSG_LOG_CORRUPT, NULL };
                return rq_log_error_(r, fields, "The log in %s is damaged: %.*s", f->node->o.dir_path,
                                     (int) problem.size, (const char *) problem.data);
        }
        if (r < 0)
                return rq_log_error(r, "Cannot read entry %" PRIu64 " of the log", batch->first);
        if (!driver_batch_fits(f->node->driver, records.size))
                return RQ_EAGAIN;
        r = send_batch(f->node, link, batch, count, &records, 1, records.size);
        storage_end_reading(f->storage);
        return r;
}

static void feed_entries(struct feed *f, ipc_link *link) {
        driver_batch batch;
        while (!f->failed && ipc_link_queued_bytes(link) < LINK_BYTES_MAX &&
               driver_next_batch(f->node->driver, &batch)) {
                rq_err r = batch.first > batch.last ? send_batch(f->node, link, &batch, 0, NULL, 0, 0)
                           : batch.in_memory        ? feed_from_memory(f->node, link, &batch)
                                                    : feed_from_disk(f, link, &batch);
                if (r == RQ_EAGAIN || r == RQ_EFULL || r == RQ_EPIPE || r == RQ_ENOMEM)
                        break; /* sent again when the store acknowledges, or comes back */
                if (r < 0) {
                        /* What is damaged stays so. What the disk or the system refused may be there in a moment. */
                        f->failed = f->node->state_dirty = true;
                        f->retry_us = r == RQ_ECORRUPT ? UINT64_MAX : rq_clock_mono_us() + RETRY_US;
                }
        }
}

/* Passes a read on to the store. RQ_OK also if the gateway that asked has gone. */
static rq_err send_read(node_context *node, ipc_link *link, request_origin from, raft_index index, uint64_t deadline_us,
                        rq_bytes query) {
        uint8_t packed[64];
        ipc_link *asking = gateways_find(node->gateways, from.gateway);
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

static void pass_on_reads(struct feed *f, ipc_link *link) {
        const raft_index appliable = raft_appliable_of(node_raft(f->node));
        for (read_request *read; (read = driver_next_read(f->node->driver)) != NULL;) {
                if (read->index > appliable && storage_is_stalled(f->storage))
                        answers_add(driver_answers(f->node->driver), read->from, OUTCOME_REFUSED, REASON_DISK_FULL, 0,
                                    "the log of this node can't take what the read asks for; others may have space");
                else if (send_read(f->node, link, read->from, read->index, read->deadline_us,
                                   rq_bytes_of(read->query, read->query_bytes)) < 0)
                        break; /* the read stays ready until its deadline */
                driver_read_passed_on(f->node->driver, read);
        }
}

rq_err feed_local_read(node_context *node, request_origin from, raft_index index, uint64_t deadline_us,
                       rq_bytes query) {
        ipc_link *link = node_store_link(node);
        if (link == NULL || driver_stream(node->driver)->state != STREAM_OPEN)
                return RQ_ENOTLEADER;
        return send_read(node, link, from, index, deadline_us, query);
}

/* Whether new entries may wait a little before they go to the store. They may on a follower for
 * whose clients nothing is under way. The store then gets several commits in one message: the same
 * entries in fewer transactions, and with fewer wake-ups of four threads. */
static bool may_wait(struct feed *f, uint64_t now_us) {
        const raft *r = node_raft(f->node);
        const stream *s = driver_stream(f->node->driver);
        bool idle = raft_role_of(r) != RAFT_LEADER && driver_pending_count(f->node->driver) == 0 &&
                    driver_read_count(f->node->driver) == 0 && !digests_are_awaited(f->digests, now_us);
        return idle && s->said_commit && now_us - f->fed_at_us < PUT_OFF_US &&
               raft_appliable_of(r) - s->next < PUT_OFF_ENTRIES;
}

static void step(void *arg) {
        struct feed *f = arg;
        ipc_link *link = node_store_link(f->node);
        f->due_us = 0;
        if (link == NULL)
                return;
        if (f->failed && rq_clock_mono_us() >= f->retry_us) {
                f->failed = false;
                f->node->state_dirty = true;
        }
        if (driver_stream(f->node->driver)->state == STREAM_OPEN && stuck_tell_store(f->stuck, link) < 0)
                return;
        if (raft_appliable_of(node_raft(f->node)) >= driver_stream(f->node->driver)->next) {
                uint64_t now_us = rq_clock_mono_us();
                if (may_wait(f, now_us)) {
                        f->due_us = f->fed_at_us + PUT_OFF_US;
                        return;
                }
                f->fed_at_us = now_us;
        }
        feed_entries(f, link);
        /* Reads follow the entries: the store waits for an index that is on its way. A store that
         * hasn't asked for its stream yet doesn't know what to wait for. */
        if (driver_stream(f->node->driver)->state == STREAM_OPEN)
                pass_on_reads(f, link);
}

rq_err feed_init(struct feed *f, node_context *node, const struct digests *digests, struct storage *storage,
                 struct stuck *stuck) {
        f->node = node;
        f->digests = digests;
        f->storage = storage;
        f->stuck = stuck;
        return RQ_OK;
}

const part feed_part = { .size = sizeof(struct feed), .step = step, .deadline_us = next_deadline_us };
