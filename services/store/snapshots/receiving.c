/* Stages the snapshot of another node, and installs it. */
#include "snapshots/transfers.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "consensus.pb-c.h"
#include "core/set_format.h"
#include "disk/catalog_file.h"
#include "disk/free_room.h"
#include "disk/incoming.h"
#include "disk/swap.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "replication/stream.h"
#include "snapshots/replace.h"

enum { ROOM_PAUSE_S = 30 };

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

void snapshots_tell_install(snapshots *n, bool always) {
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
                snapshots_tell_install(n, true);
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
                snapshots_tell_install(n, true);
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


void snapshots_try_replacing(void *arg) {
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
                        outgoing_fail(&n->out[i], "the database was replaced");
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
