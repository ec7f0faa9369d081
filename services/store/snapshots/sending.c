/* Sends snapshots to other nodes and to the continuous backup. */
#include "snapshots/transfers.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "core/set_format.h"
#include "log/log.h"
#include "replication/stream.h"

enum {
        OPEN_WAIT_US   = 60 * 1000 * 1000, /* how long the wanted index may take to get into the file */
        LINK_BYTES_MAX = 16 * 1024 * 1024, /* if so much is queued to consensus, chunks wait in the pump */
};

/* --- frames to consensus ---------------------------------------------------- */

static void send_failed(ipc_link *link, uint64_t session, const char *text) {
        uint8_t packed[SMALL_BODY_BYTES];
        char shown[SMALL_TEXT_BYTES];
        Rq__SnapshotFailed body = RQ__SNAPSHOT_FAILED__INIT;
        (void) snprintf(shown, sizeof shown, "%s", text);
        body.session = session;
        body.text = shown;
        size_t size = rq__snapshot_failed__pack(&body, packed);
        (void) ipc_link_send(link, IPC_SNAPSHOT_FAILED, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

static void describe_id(const image_id *id, Rq__ImageId *ret_id, rq_uuid *disk_id) {
        *disk_id = id->disk_id;
        rq__image_id__init(ret_id);
        ret_id->disk_id = (ProtobufCBinaryData) { .data = disk_id->bytes, .len = RQ_UUID_BYTES };
        ret_id->index = id->index;
        ret_id->term = id->term;
        ret_id->digest = id->digest;
}

/* facts: NULL for the catalog. */
static rq_err send_head(const outgoing *o, const image_facts *facts, const Rq__SnapshotHead *head) {
        RQ_CLEANUP(rq_buf_done) rq_buf state = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf payload = {0};
        uint8_t packed[SMALL_BODY_BYTES];
        Rq__SnapshotHead body = *head;
        Rq__ImageId id;
        rq_uuid disk_id;
        rq_err r = o->stream != NULL ? rq_buf_append(&payload, SET_OFFER_MAGIC, SET_OFFER_MAGIC_BYTES) : RQ_OK;
        if (r >= 0 && facts != NULL)
                r = image_encode_state(facts, &state);
        if (r >= 0)
                r = rq_buf_append_bytes(&payload, rq_buf_bytes(&state));
        if (r < 0)
                return r;
        body.session = o->session;
        if (facts != NULL) {
                describe_id(&facts->id, &id, &disk_id);
                body.id = &id;
                body.clock_us = facts->position.clock_us;
                body.database_id.data = (uint8_t *) (uintptr_t) facts->position.database_id.bytes;
                body.database_id.len = RQ_UUID_BYTES;
        }
        size_t size = rq__snapshot_head__pack(&body, packed);
        return ipc_link_send(o->link, IPC_SNAPSHOT_HEAD, 0, rq_bytes_of(packed, size), rq_buf_bytes(&payload));
}

static rq_err send_chunk(snapshots *n, const outgoing *o, const snapshot_chunk *c) {
        uint8_t packed[SMALL_BODY_BYTES];
        Rq__SnapshotChunk body = RQ__SNAPSHOT_CHUNK__INIT;
        body.session = o->session;
        body.offset = c->offset;
        body.raw_bytes = c->raw_bytes;
        body.crc = c->crc;
        body.packed = c->packed;
        size_t size = rq__snapshot_chunk__pack(&body, packed);
        n->stats.sent_bytes += c->raw_bytes;
        return ipc_link_send(o->link, IPC_SNAPSHOT_CHUNK, 0, rq_bytes_of(packed, size),
                             rq_bytes_of(c->data, c->size));
}

/* --- out -------------------------------------------------------------------- */

void outgoing_end(outgoing *o) {
        (void) image_pump_free(o->pump);
        registry_release(&o->use);
        (void) set_stream_free(o->stream);
        (void) set_source_free(o->set);
        *o = (outgoing) {0};
}

/* Each side counts its sessions by itself. NULL and 0: a free place. */
static outgoing *find_outgoing(snapshots *n, const ipc_link *link, uint64_t session) {
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                if (n->out[i].session == session && n->out[i].link == link)
                        return &n->out[i];
        return NULL;
}

static const char *purpose(const outgoing *o) {
        return ipc_link_role(o->link) == IPC_BACKUP ? "the continuous backup" : "another node";
}

void outgoing_fail(outgoing *o, const char *text) {
        rq_log_notice("A snapshot for %s was given up: %s", purpose(o), text);
        send_failed(o->link, o->session, text);
        outgoing_end(o);
}

/* Another node can have a later snapshot soon. The first copy of a backup must come to its end, however busy the
 * database is. */
static uint64_t side_bytes_max(const outgoing *o) {
        return ipc_link_role(o->link) == IPC_BACKUP ? UINT64_MAX : IMAGE_SIDE_BYTES_DEFAULT;
}

static void log_begun(const outgoing *o, uint64_t index, uint64_t bytes) {
        rq_log_info("A snapshot for %s begins: index %" PRIu64 ", %" PRIu64 " bytes", purpose(o), index, bytes);
}

static void on_use(database_use *use, use_event event) {
        if (event == USE_FAILED || registry_must_leave(use))
                outgoing_fail(RQ_LIST_ENTRY(use, outgoing, use), "the database was replaced");
}

static rq_err open_image(snapshots *n, outgoing *o) {
        store *s = n->store;
        Rq__SnapshotHead head = RQ__SNAPSHOT_HEAD__INIT;
        image *opened;
        if (files_checkpoint_index(s->db->files) < o->min_index) {
                apply_thread_checkpoint(s->db->writer);
                return RQ_EAGAIN;
        }
        rq_err r = image_open(files_images(s->db->files), side_bytes_max(o), &opened);
        if (r == RQ_OK)
                r = image_pump_new(opened, &n->wake, &o->pump);
        if (r < 0)
                return r;
        const image_facts *facts = image_pump_facts(o->pump);
        if (facts->id.index < o->min_index) { /* the image is from before a replacement of the database */
                o->pump = image_pump_free(o->pump);
                return RQ_EAGAIN;
        }
        o->use.on_event = on_use;
        r = registry_use(s->registry, DEFAULT_DATABASE, &o->use);
        if (r < 0)
                return r;
        (void) registry_enter(&o->use);
        log_begun(o, facts->id.index, facts->bytes);
        head.bytes = facts->bytes;
        head.is_last = o->takes_parts;
        return send_head(o, facts, &head);
}

/* The whole set passes for one image at the floor. No other set has its id: a transfer resumes only in its session. */
static rq_err open_stream(outgoing *o) {
        const database_catalog *catalog = set_source_catalog(o->set);
        image_facts facts = set_source_part(o->set)->image;
        Rq__SnapshotHead head = RQ__SNAPSHOT_HEAD__INIT;
        const rq_err r = set_stream_new(o->set, &o->stream);
        if (r < 0)
                return r;
        facts.id = (image_id) { .disk_id = rq_uuid_random(), .index = catalog->index, .term = catalog->term };
        head.bytes = set_stream_estimate(o->stream);
        log_begun(o, catalog->index, head.bytes);
        return send_head(o, &facts, &head);
}

static rq_err open_part(snapshots *n, outgoing *o) {
        const set_source_options options = {
                .router = n->store->router, .min_index = o->min_index,
                .side_bytes_max = side_bytes_max(o), .wake = &n->wake,
        };
        Rq__SnapshotHead head = RQ__SNAPSHOT_HEAD__INIT;
        rq_err r = o->set != NULL ? RQ_OK : set_source_new(&options, &o->set);
        if (r >= 0)
                r = set_source_next(o->set);
        if (r < 0 || o->takes_stream)
                return r < 0 ? r : open_stream(o);
        const set_part *part = set_source_part(o->set);
        head.bytes = part->bytes;
        head.database = part->database;
        head.is_catalog = head.is_last = part->is_catalog;
        head.floor_index = set_source_catalog(o->set)->index;
        head.floor_term = set_source_catalog(o->set)->term;
        if (!part->is_catalog && part->database == DEFAULT_DATABASE)
                log_begun(o, head.floor_index, head.bytes);
        return send_head(o, part->is_catalog ? NULL : &part->image, &head);
}

static const char *problem_of(outgoing *o) {
        return o->set != NULL ? set_source_problem(o->set) : o->pump != NULL ? image_pump_problem(o->pump) : NULL;
}

static void try_open(snapshots *n, outgoing *o) {
        const bool is_set = router_is_active(n->store->router);
        if (is_set && !o->takes_parts && !o->takes_stream) {
                outgoing_fail(o, "the service that asks for it is too old for named databases");
                return;
        }
        const rq_err r = is_reopening(n->store) ? RQ_EAGAIN : is_set ? open_part(n, o) : open_image(n, o);
        /* A load whose gateway is gone must not delay a node's join or repair. A backup can wait. */
        n->store->snapshot_waits |= r == RQ_EAGAIN && o->link == n->store->consensus;
        if (r >= 0)
                o->is_open = true;
        else if (r != RQ_EAGAIN)
                outgoing_fail(o, problem_of(o) ?: rq_err_text(r));
        else if (rq_clock_mono_us() < o->give_up_us)
                rq_timer_set(&n->retry, RETRY_US);
        else
                outgoing_fail(o, "the database didn't get as far as is wanted in time");
}

/* *ret_sent: there was a chunk. RQ_EAGAIN: the next part of a stream cannot be opened yet. */
static rq_err send_next_chunk(snapshots *n, outgoing *o, bool *ret_sent) {
        RQ_CLEANUP(rq_freep) snapshot_chunk *own = NULL;
        const snapshot_chunk *c = NULL;
        rq_err r = RQ_OK;
        if (o->stream != NULL) {
                r = set_stream_take(o->stream, &c);
        } else {
                own = o->set != NULL ? set_source_take(o->set) : image_pump_take(o->pump);
                c = own;
        }
        *ret_sent = c != NULL;
        return r < 0 || c == NULL ? r : send_chunk(n, o, c);
}

static void send_chunks(snapshots *n, outgoing *o) {
        rq_err r = RQ_OK;
        for (bool sent = true; r >= 0 && sent && ipc_link_queued_bytes(o->link) < LINK_BYTES_MAX;)
                r = send_next_chunk(n, o, &sent);
        if (problem_of(o) != NULL || (r < 0 && r != RQ_EAGAIN))
                outgoing_fail(o, problem_of(o) ?: rq_err_text(r));
        else if (r == RQ_EAGAIN)
                rq_timer_set(&n->retry, RETRY_US);
}

void snapshots_advance_outgoing(snapshots *n) {
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++) {
                outgoing *o = &n->out[i];
                if (o->is_open)
                        send_chunks(n, o);
                else if (o->session != 0)
                        try_open(n, o);
        }
}

/* A session that is unknown has failed, and its owner will hear that. */
static rq_err open_next_part(snapshots *n, outgoing *o) {
        if (o == NULL)
                return RQ_OK;
        const set_part *part = o->set != NULL ? set_source_part(o->set) : NULL;
        if (!o->is_open || o->set == NULL || o->stream != NULL || (part != NULL && part->is_catalog))
                return RQ_EPROTO;
        o->is_open = false;
        o->give_up_us = rq_clock_mono_us() + OPEN_WAIT_US;
        try_open(n, o);
        return RQ_OK;
}

rq_err snapshots_on_open(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        Rq__SnapshotOpen *m = rq__snapshot_open__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const outgoing asked = {
                .link = link, .session = m->session, .min_index = m->min_index, .takes_parts = m->databases,
                .takes_stream = m->as_stream, .give_up_us = rq_clock_mono_us() + OPEN_WAIT_US,
        };
        const bool is_next = m->next;
        rq__snapshot_open__free_unpacked(m, NULL);
        outgoing *o = find_outgoing(n, link, asked.session);
        if (asked.session == 0 || (o != NULL && !is_next))
                return RQ_EPROTO;
        if (is_next)
                return open_next_part(n, o);
        o = find_outgoing(n, NULL, 0);
        if (o == NULL) {
                send_failed(link, asked.session, "too many snapshots at a time");
                return RQ_OK;
        }
        *o = asked;
        try_open(n, o);
        return RQ_OK;
}

static void read_outgoing(snapshots *n, outgoing *o, const Rq__SnapshotRead *m) {
        if (o->pump != NULL) {
                image_pump_read(o->pump, m->from, m->until, m->released);
        } else if (o->stream == NULL) {
                set_source_read(o->set, m->from, m->until, m->released);
        } else if (set_stream_read(o->stream, m->from, m->until, m->released) < 0) {
                outgoing_fail(o, "the receiver has lost what it had written");
                return;
        }
        send_chunks(n, o); /* also chunks that have waited for room on the link */
}

rq_err snapshots_on_read(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        Rq__SnapshotRead *m = rq__snapshot_read__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        outgoing *o = m->session != 0 ? find_outgoing(n, link, m->session) : NULL;
        if (o != NULL && o->is_open)
                read_outgoing(n, o, m);
        rq__snapshot_read__free_unpacked(m, NULL);
        return RQ_OK; /* there is none: it has failed, and consensus will hear that */
}

rq_err snapshots_on_close(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        Rq__SnapshotSession *m = rq__snapshot_session__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        outgoing *o = m->session != 0 ? find_outgoing(n, link, m->session) : NULL;
        rq__snapshot_session__free_unpacked(m, NULL);
        if (o != NULL)
                outgoing_end(o);
        return RQ_OK;
}
