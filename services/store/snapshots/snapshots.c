#include "snapshots/snapshots.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "consensus.pb-c.h"
#include "core/set_format.h"
#include "disk/catalog_file.h"
#include "disk/free_room.h"
#include "disk/incoming.h"
#include "disk/swap.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "registry/set_stream.h"
#include "replication/stream.h"
#include "snapshots/replace.h"
#include "transfer/image_pump.h"
#include "transfer/install.h"

enum {
        RETRY_US          = 5 * 1000,             /* during a checkpoint no image can be opened */
        OPEN_WAIT_US      = 60 * 1000 * 1000,     /* how long the wanted index may take to get into the file */
        LINK_BYTES_MAX    = 16 * 1024 * 1024,     /* if so much is queued to consensus, chunks wait in the pump */
        SMALL_BODY_BYTES  = 512,
        SMALL_TEXT_BYTES  = 256,
        ROOM_PAUSE_S      = 30,
};

/* A snapshot that is being sent. */
typedef struct outgoing {
        ipc_link *link;        /* to consensus, for another node, or to rq-backup */
        uint64_t session;      /* 0: the place is free */
        uint64_t min_index;    /* the image must have this entry; of a set, the floor */
        bool takes_parts, takes_stream; /* the forms of a set that the receiver understands */
        bool is_open;          /* a head was sent, and its chunks may be read */
        uint64_t give_up_us;
        image_pump *pump;      /* of a store without a catalog */
        database_use use;      /* with pump */
        set_source *set;       /* of one with a catalog */
        set_stream *stream;    /* of that set, with takes_stream */
} outgoing;

struct snapshots {
        store *store;
        rq_wake wake;
        rq_timer retry, replace;
        outgoing out[SNAPSHOTS_OUT_MAX];
        install *install;      /* NULL: none */
        uint64_t install_session, install_bytes;
        bool install_forward_only; /* entries that the database has aren't given up for it */
        install_phase told_phase;
        uint64_t told_offset;
        bool committing;       /* the files are about to be replaced, or have been */
        snapshots_stats stats;
};

static bool is_reopening(const store *s) { return registry_running(s->registry, DEFAULT_DATABASE) == NULL; }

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

static void send_state(snapshots *n, Rq__InstallState__Phase phase, uint64_t offset, const char *text,
                       uint32_t pause_s) {
        uint8_t packed[SMALL_BODY_BYTES];
        char shown[SMALL_TEXT_BYTES];
        Rq__InstallState body = RQ__INSTALL_STATE__INIT;
        if (n->store->consensus == NULL)
                return;
        (void) snprintf(shown, sizeof shown, "%s", text);
        body.session = n->install_session;
        body.phase = phase;
        body.offset = offset;
        body.text = shown;
        body.pause_s = pause_s;
        body.next = n->install != NULL ? install_next(n->install) : 0;
        if (phase == RQ__INSTALL_STATE__PHASE__DONE) {
                body.index = install_id(n->install)->index;
                body.term = install_id(n->install)->term;
        }
        size_t size = rq__install_state__pack(&body, packed);
        (void) ipc_link_send(n->store->consensus, IPC_INSTALL_STATE, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

static void send_install(snapshots *n, Rq__InstallState__Phase phase, uint64_t offset, const char *text) {
        send_state(n, phase, offset, text, 0);
}

static void send_refused(snapshots *n, const char *text, uint32_t pause_s) {
        send_state(n, RQ__INSTALL_STATE__PHASE__FAILED, 0, text, pause_s);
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

static void end_outgoing(outgoing *o) {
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

static void fail_outgoing(outgoing *o, const char *text) {
        rq_log_notice("A snapshot for %s was given up: %s", purpose(o), text);
        send_failed(o->link, o->session, text);
        end_outgoing(o);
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
                fail_outgoing(RQ_LIST_ENTRY(use, outgoing, use), "the database was replaced");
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
                fail_outgoing(o, "the service that asks for it is too old for named databases");
                return;
        }
        const rq_err r = is_reopening(n->store) ? RQ_EAGAIN : is_set ? open_part(n, o) : open_image(n, o);
        if (r >= 0)
                o->is_open = true;
        else if (r != RQ_EAGAIN)
                fail_outgoing(o, problem_of(o) ?: rq_err_text(r));
        else if (rq_clock_mono_us() < o->give_up_us)
                rq_timer_set(&n->retry, RETRY_US);
        else
                fail_outgoing(o, "the database didn't get as far as is wanted in time");
}

/* *ret_sent: there was a chunk. RQ_EAGAIN: the next part of a stream cannot be opened yet. */
static rq_err send_next_chunk(snapshots *n, outgoing *o, bool *ret_sent) {
        RQ_CLEANUP(rq_freep) snapshot_chunk *own = NULL;
        const snapshot_chunk *c = NULL;
        rq_err r = RQ_OK;
        if (o->stream != NULL)
                r = set_stream_take(o->stream, &c);
        else
                c = own = o->set != NULL ? set_source_take(o->set) : image_pump_take(o->pump);
        *ret_sent = c != NULL;
        return r < 0 || c == NULL ? r : send_chunk(n, o, c);
}

static void send_chunks(snapshots *n, outgoing *o) {
        rq_err r = RQ_OK;
        for (bool sent = true; r >= 0 && sent && ipc_link_queued_bytes(o->link) < LINK_BYTES_MAX;)
                r = send_next_chunk(n, o, &sent);
        if (problem_of(o) != NULL || (r < 0 && r != RQ_EAGAIN))
                fail_outgoing(o, problem_of(o) ?: rq_err_text(r));
        else if (r == RQ_EAGAIN)
                rq_timer_set(&n->retry, RETRY_US);
}

static void advance_outgoing(snapshots *n) {
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++) {
                outgoing *o = &n->out[i];
                if (o->is_open)
                        send_chunks(n, o);
                else if (o->session != 0)
                        try_open(n, o);
        }
}

static void on_retry(void *arg) { advance_outgoing(arg); }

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
                fail_outgoing(o, "the receiver has lost what it had written");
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
                end_outgoing(o);
        return RQ_OK;
}

/* --- in --------------------------------------------------------------------- */

static void end_install(snapshots *n) {
        if (n->install == NULL)
                return;
        const bool is_directory = install_is_directory(n->install);
        n->install = install_free(n->install);
        n->committing = false;
        if (is_directory) {
                incoming_discard(rq_service_folder_fd(n->store->service));
                return;
        }
        if (files_broken(n->store->db->files)) /* the disk may have the intent that names the file: a start decides */
                return;
        swap_discard(&files_io_kernel, rq_service_folder_fd(n->store->service));
        files_give_up_swap(n->store->db->files);
}

static bool id_equal(const image_id *a, const image_id *b) {
        return rq_uuid_equal(&a->disk_id, &b->disk_id) && a->index == b->index && a->term == b->term &&
               a->digest == b->digest;
}

static bool read_id(const Rq__ImageId *from, image_id *ret_id) {
        if (from == NULL || from->disk_id.len != RQ_UUID_BYTES)
                return false;
        *ret_id = (image_id) { .index = from->index, .term = from->term, .digest = from->digest };
        memcpy(ret_id->disk_id.bytes, from->disk_id.data, RQ_UUID_BYTES);
        return true;
}

/* Why the snapshot may not become this store's database; NULL: it may. */
static const char *objection(const store *s, const set_staging_options *what, uint64_t bytes) {
        const state_file *state = &what->state;
        const store_state *position = &state->position;
        const bool fits = what->is_set ? position->index >= what->index
                                       : position->index == what->index && position->term == what->term &&
                                                 state->database.bytes == bytes;
        if (!fits || bytes == 0 || rq_uuid_is_zero(&position->database_id))
                return "what is said of the snapshot doesn't fit together";
        if (!rq_uuid_is_zero(&s->db->state.database_id) &&
            !rq_uuid_equal(&s->db->state.database_id, &position->database_id))
                return "it is the snapshot of another cluster";
        if (!position->foreign_keys.switched && state->settings.foreign_keys != files_foreign_keys(s->db->files))
                return state->settings.foreign_keys ? "the cluster was created with -fk=true, this node with -fk=false"
                                                    : "the cluster was created with -fk=false, this node with -fk=true";
        return NULL;
}

/* A snapshot takes the place of the database when all of it is here. Without room for both, the disk
 * would be full, also for the log, before the transfer is given up. False: ret_text says what is
 * missing. */
static bool has_room(const store *s, uint64_t bytes, char ret_text[static SMALL_TEXT_BYTES]) {
        const uint64_t free_bytes = free_room(rq_service_folder_fd(s->service)), needed = bytes + FREE_ROOM_LOG_BYTES;
        if (free_bytes >= needed)
                return true;
        (void) snprintf(ret_text, SMALL_TEXT_BYTES,
                        "it needs %" PRIu64 " MiB of disk beside the database that is here, and %" PRIu64
                        " MiB are free",
                        (needed >> 20) + 1, free_bytes >> 20);
        return false;
}

static const char GONE_BEYOND[] = "the database has got as far by itself meanwhile";

/* With a catalog, any database may have applied the entries that were routed. */
static bool is_beyond(const snapshots *n, uint64_t index) {
        const router *r = n->store->router;
        const uint64_t reached = router_is_active(r) ? router_catalog(r)->index : n->store->db->state.index;
        return n->install_forward_only && reached >= index;
}

/* The file may be there while the router isn't active yet. */
static bool has_catalog(const store *s) {
        return router_is_active(s->router) ||
               faccessat(rq_service_folder_fd(s->service), CATALOG_FILE_NAME, F_OK, 0) == 0;
}

static rq_err begin_install(snapshots *n, uint64_t session, const image_id *id, uint64_t bytes, rq_bytes state_bytes) {
        set_staging_options what = {
                .io = &files_io_kernel, .folder_fd = rq_service_folder_fd(n->store->service),
                .is_set = set_offer_unwrap(&state_bytes), .index = id->index, .term = id->term,
                .settings = { .foreign_keys = files_foreign_keys(n->store->db->files) },
        };
        const bool as_directory = what.is_set || has_catalog(n->store);
        size_t offset;
        if (state_file_decode(state_bytes, &what.state, &offset) < 0)
                return RQ_EPROTO;
        if (n->install != NULL && id_equal(install_id(n->install), id)) {
                n->install_session = session; /* it has the same bytes, so the transfer goes on where it is */
                return RQ_OK;
        }
        n->install_session = session;
        end_install(n);
        char shortage[SMALL_TEXT_BYTES];
        uint32_t pause_s = 0;
        const char *text = objection(n->store, &what, bytes);
        if (text == NULL && !has_room(n->store, bytes, shortage)) {
                text = shortage;
                pause_s = ROOM_PAUSE_S;
        }
        if (text == NULL && is_beyond(n, id->index))
                text = GONE_BEYOND;
        if (text == NULL && !as_directory && !files_claim_swap(n->store->db->files))
                text = "a loaded file is about to take the place of the database";
        if (text != NULL) {
                rq_log_event(LOG_WARNING, RQ_MSG_SEED_FAILED, "A snapshot from another node was refused: %s", text);
                send_refused(n, text, pause_s);
                return RQ_OK;
        }
        const rq_err r = install_new(&what, id, as_directory, &n->wake, &n->install);
        n->install_bytes = bytes;
        if (r < 0 && !as_directory)
                files_give_up_swap(n->store->db->files);
        if (r >= 0)
                rq_log_info("A snapshot from another node begins: index %" PRIu64 ", %" PRIu64 " bytes", id->index,
                            bytes);
        return r;
}

static void tell_install(snapshots *n, bool always) {
        uint64_t offset;
        const char *problem;
        if (n->install == NULL || n->committing)
                return;
        install_phase phase = install_phase_of(n->install, &offset, &problem);
        if (!always && phase == n->told_phase && offset == n->told_offset)
                return;
        n->told_phase = phase;
        n->told_offset = offset;
        n->stats.staged_bytes = offset;
        if (phase == INSTALL_FAILED) {
                rq_log_event(LOG_WARNING, RQ_MSG_SEED_FAILED,
                             "A snapshot from another node was given up at %" PRIu64 " bytes: %s", offset, problem);
                send_install(n, RQ__INSTALL_STATE__PHASE__FAILED, offset, problem);
                end_install(n);
                return;
        }
        send_install(n, phase == INSTALL_STAGED ? RQ__INSTALL_STATE__PHASE__STAGED : RQ__INSTALL_STATE__PHASE__STAGING,
                     offset, "");
}

rq_err snapshots_on_begin(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__InstallBegin *m = rq__install_begin__unpack(NULL, frame->body.size, frame->body.data);
        image_id id;
        if (m == NULL || !read_id(m->id, &id)) {
                rq__install_begin__free_unpacked(m, NULL);
                return RQ_EPROTO;
        }
        const uint64_t session = m->session, bytes = m->bytes;
        const bool forward_only = m->forward_only;
        rq__install_begin__free_unpacked(m, NULL);
        if (n->committing || is_reopening(n->store))
                return RQ_OK; /* consensus asks again if it still wants it then */
        n->install_forward_only = forward_only;
        rq_err r = begin_install(n, session, &id, bytes, frame->payload);
        if (r == RQ_OK)
                tell_install(n, true);
        return r;
}

rq_err snapshots_on_chunk(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__SnapshotChunk *m = rq__snapshot_chunk__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        snapshot_chunk *c = NULL;
        if (n->install != NULL && m->session == n->install_session && !n->committing) {
                c = malloc(sizeof *c + frame->payload.size);
                if (c != NULL) {
                        *c = (snapshot_chunk) { .offset = m->offset,
                                               .raw_bytes = m->raw_bytes,
                                               .crc = m->crc,
                                               .packed = m->packed != 0,
                                               .size = frame->payload.size };
                        memcpy(c->data, frame->payload.data, frame->payload.size);
                }
        }
        rq__snapshot_chunk__free_unpacked(m, NULL);
        /* A chunk that doesn't follow was sent before one got lost. The sender is told where to go
         * on. */
        if (c != NULL && install_put(n->install, c) < 0)
                tell_install(n, true);
        return RQ_OK;
}

static void give_up_install(snapshots *n, const char *why) {
        rq_log_notice("A snapshot from another node was given up: %s", why);
        send_install(n, RQ__INSTALL_STATE__PHASE__FAILED, 0, why);
        end_install(n);
}

static void tell_installed(snapshots *n) {
        char index[48];
        const uint64_t at = install_id(n->install)->index;
        const char *fields[] = { RQ_MSG_SEEDED, rq_log_field_u64(index, sizeof index, RQ_FIELD_INDEX, at), NULL };
        rq_log_write(LOG_NOTICE, fields, "The database is the snapshot of another node now, at index %" PRIu64, at);
        n->stats.installed_count++;
        send_install(n, RQ__INSTALL_STATE__PHASE__DONE, n->told_offset, "");
        n->install = install_free(n->install);
        n->committing = false;
}


static void on_replace(void *arg) {
        snapshots *n = arg;
        store *s = n->store;
        if (s->stopping)
                return;
        if (registry_default_is_entered(s->registry)) {
                rq_timer_set(&n->replace, RETRY_US);
                return;
        }
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                if (n->out[i].session != 0)
                        fail_outgoing(&n->out[i], "the database was replaced");
        const rq_err r = store_finish_replacing(s);
        if (r < 0) {
                (void) rq_log_error(r, "The database's files cannot be opened anew: restarting");
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
                return;
        }
        tell_installed(n);
        store_fetch(s);
}

static void begin_replacing(snapshots *n) {
        store_begin_replacing(n->store);
        rq_timer_set(&n->replace, 0);
}

static void commit_directory(snapshots *n) {
        store *s = n->store;
        if (is_reopening(s) || s->stopping || is_beyond(n, install_id(n->install)->index)) {
                give_up_install(n, is_reopening(s) || s->stopping ? "the store is closing its files" : GONE_BEYOND);
                return;
        }
        const rq_err r = incoming_commit(&files_io_kernel, rq_service_folder_fd(s->service));
        if (r < 0 && r != RQ_EIO) {
                give_up_install(n, rq_err_text(r));
                return;
        }
        n->committing = true;
        if (r >= 0) {
                begin_replacing(n);
                return;
        }
        (void) rq_log_error(r, "Cannot install the snapshot in %s: restarting", rq_service_folder_path(s->service));
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

rq_err snapshots_on_commit(snapshots *n, ipc_link *link, const ipc_frame *frame) {
        (void) link;
        Rq__SnapshotSession *m = rq__snapshot_session__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const uint64_t session = m->session;
        uint64_t offset;
        const char *problem;
        rq__snapshot_session__free_unpacked(m, NULL);
        if (n->install == NULL || session != n->install_session || n->committing ||
            install_phase_of(n->install, &offset, &problem) != INSTALL_STAGED)
                return RQ_OK;
        if (install_is_directory(n->install)) {
                commit_directory(n);
        } else if (has_catalog(n->store)) {
                give_up_install(n, "the store has got named databases meanwhile");
        } else if (!is_reopening(n->store)) {
                n->committing = true;
                apply_thread_swap(n->store->db->writer, &install_state(n->install)->position, n->install_forward_only);
        }
        return RQ_OK;
}

/* Gives a snapshot up if the log has brought what the snapshot was for. It must not be installed
 * any more, and its file takes space. */
static void give_up_if_beyond(snapshots *n) {
        if (n->install != NULL && !n->committing && is_beyond(n, install_id(n->install)->index))
                give_up_install(n, GONE_BEYOND);
}

void snapshots_applied(snapshots *n) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        rq_err r = RQ_OK;
        if (n->install == NULL)
                return;
        if (apply_thread_swap_result(n->store->db->writer, &r, &text) && r >= 0)
                begin_replacing(n);
        if (r < 0) {
                char shown[SMALL_TEXT_BYTES];
                (void) snprintf(shown, sizeof shown, "%.*s", (int) text.size,
                                text.size > 0 ? (const char *) text.data : "");
                (void) rq_log_error_event(r, RQ_MSG_SEED_FAILED,
                                          "The snapshot from another node cannot become the database: %s", shown);
                send_install(n, RQ__INSTALL_STATE__PHASE__FAILED, 0, shown);
                end_install(n);
        }
        give_up_if_beyond(n);
}

/* --- life ------------------------------------------------------------------- */

static void on_wake(void *arg) {
        snapshots *n = arg;
        advance_outgoing(n);
        tell_install(n, false);
}

void snapshots_link_down(snapshots *n, const ipc_link *link) {
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                if (n->out[i].link == link)
                        end_outgoing(&n->out[i]);
}

rq_err snapshots_new(store *s, snapshots **ret_snapshots) {
        snapshots *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->store = s;
        n->wake.fd = -1;
        rq_err r = rq_wake_init(&n->wake, rq_service_loop(s->service), on_wake, n);
        if (r >= 0)
                r = rq_timer_init(&n->retry, rq_service_loop(s->service), on_retry, n);
        if (r >= 0)
                r = rq_timer_init(&n->replace, rq_service_loop(s->service), on_replace, n);
        if (r < 0) {
                (void) snapshots_free(n);
                return r;
        }
        *ret_snapshots = n;
        return RQ_OK;
}

snapshots *snapshots_free(snapshots *n) {
        if (n == NULL)
                return NULL;
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                end_outgoing(&n->out[i]);
        /* A file that it has staged is left: the next start deletes it, or finishes the swap. */
        n->install = install_free(n->install);
        rq_timer_done(&n->replace);
        if (n->retry.event != NULL)
                rq_timer_done(&n->retry);
        if (n->wake.event != NULL)
                rq_wake_done(&n->wake);
        free(n);
        return NULL;
}

void snapshots_stats_get(snapshots *n, snapshots_stats *ret_stats) {
        *ret_stats = n->stats;
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                ret_stats->sending += n->out[i].is_open || n->out[i].set != NULL;
        ret_stats->staging = n->install != NULL;
        ret_stats->staging_bytes = n->install != NULL ? n->install_bytes : 0;
}
