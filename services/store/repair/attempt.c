/* One attempt to repair a database. It asks the members in turn, and installs the first good copy.
 *
 *   ASKING -> HALTING -> OPENING -> RECEIVING -> STAGED -> repaired
 *
 * A failure in any stage continues with the next member. After the last one the local copy is checked again, and the
 * attempt ends. */
#include "repair/repair_parts.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/aside.h"
#include "disk/free_room.h"
#include "disk/repaired_files.h"
#include "history/forgotten.h"
#include "log/log.h"

enum {
        ASKING_SILENCE_US = 15 * 1000 * 1000,
        PAUSE_MIN_US      = 2 * 1000 * 1000,
        PAUSE_MAX_US      = 300 * 1000 * 1000,
        PAUSE_PER_WORK    = 20, /* a failed attempt may have read the whole database */
};

#define HAS_DIVERGED_AGAIN                                                                                             \
        "it has diverged again within 7 days of a repair. Look for the cause (memory, disk, another build), and then " \
        "delete aside/ in its directory"
#define AWAITS_SNAPSHOT "it waits for a snapshot from the leader"
#define IS_ALONE                                                                                                       \
        "no other node has a copy. If the page is in the WAL, restart the node. Otherwise see \"Salvaging a "          \
        "database\" in the manual. If it is a named one, you can also drop and purge the database"

static uint64_t routed(const repairs *r) { return router_catalog(r->options.router)->index; }

static void send_request(const repairs *r, Rq__RepairMessage__Kind kind) {
        const attempt *a = &r->attempt;
        Rq__RepairMessage m = RQ__REPAIR_MESSAGE__INIT;
        m.kind = kind;
        m.session = a->session;
        m.database = a->database->number;
        m.routed_index = a->routed_index;
        m.needed_index = a->needed_index;
        m.round = a->round;
        m.offset = a->round_offset;
        m.released = a->written_bytes;
        m.until = a->written_bytes + REPAIR_WINDOW_BYTES;
        repairs_send(r, a->peer, &m);
}

static void enter(repairs *r, attempt_stage stage) {
        static const Rq__RepairMessage__Kind requests[ATTEMPT_RECHECKING + 1] = {
                [ATTEMPT_ASKING] = RQ__REPAIR_MESSAGE__KIND__CHECK,
                [ATTEMPT_HALTING] = RQ__REPAIR_MESSAGE__KIND__CHECK, /* keeps the session alive */
                [ATTEMPT_OPENING] = RQ__REPAIR_MESSAGE__KIND__OPEN,
                [ATTEMPT_RECEIVING] = RQ__REPAIR_MESSAGE__KIND__READ,
        };
        r->attempt.stage = stage;
        if (requests[stage] != RQ__REPAIR_MESSAGE__KIND__NONE)
                send_request(r, requests[stage]);
}

static void leave_member(repairs *r) {
        attempt *a = &r->attempt;
        if (a->peer != 0)
                send_request(r, RQ__REPAIR_MESSAGE__KIND__CLOSE);
        a->install = install_free(a->install);
        if (a->staging_fd >= 0)
                repaired_files_discard(a->folder_fd);
        rq_closep(&a->staging_fd);
        registry_drop_records(r->registry, a->database->number);
        a->peer = a->received_bytes = a->written_bytes = a->round_offset = a->round = 0;
}

void attempt_cancel(repairs *r) {
        attempt *a = &r->attempt;
        if (a->stage == ATTEMPT_NONE)
                return;
        leave_member(r);
        inspection_end(&a->recheck);
        rq_closep(&a->folder_fd);
        rq_buf_done(&a->asked);
        *a = (attempt) {0};
}

/* --- failure ---------------------------------------------------------------------------------- */

static void give_up(repairs *r) {
        const attempt *a = &r->attempt;
        damaged_database *d = a->database;
        const uint64_t now_us = rq_clock_mono_us(), doubled_us = d->pause_us * 2;
        const uint32_t crc = rq_crc32c(0, a->problem, strlen(a->problem));
        /* A first failure is usual right after a start, and the next attempt follows soon. */
        if (d->pause_us != 0 && RQ_TAKE(d->logged_crc, crc) != crc)
                rq_log_warning("Cannot repair the database \"%s\" yet: %s", note_name(r, d->number), a->problem);
        d->pause_us = doubled_us < PAUSE_MIN_US ? PAUSE_MIN_US : doubled_us < PAUSE_MAX_US ? doubled_us : PAUSE_MAX_US;
        d->due_us = now_us + d->pause_us;
        if (a->stage == ATTEMPT_RECHECKING)
                d->due_us += PAUSE_PER_WORK * (now_us - a->heard_us);
        memcpy(d->problem, a->problem, sizeof d->problem);
        attempt_cancel(r);
        rq_wake_signal(&r->wake);
}

static void on_recheck_lost(inspection *i) { give_up(RQ_LIST_ENTRY(i, repairs, attempt.recheck)); }

static void begin_recheck(repairs *r) {
        attempt *a = &r->attempt;
        a->heard_us = rq_clock_mono_us();
        if (a->database->is_unwritable ||
            inspection_begin(&a->recheck, &r->inspectors, a->database->number, 0, on_recheck_lost) < 0) {
                give_up(r);
                return;
        }
        enter(r, ATTEMPT_RECHECKING);
        rq_wake_signal(&r->wake);
}

static bool was_asked(const attempt *a, uint64_t peer) {
        for (size_t at = 0; at < a->asked.size; at += sizeof peer)
                if (memcmp(a->asked.data + at, &peer, sizeof peer) == 0)
                        return true;
        return false;
}

static void ask_next_member(repairs *r) {
        attempt *a = &r->attempt;
        for (size_t i = 0; r->peers != NULL && i < r->peers->n_peers; i++) {
                const Rq__RelayPeers__Peer *peer = r->peers->peers[i];
                if (was_asked(a, peer->id) || rq_buf_append(&a->asked, &peer->id, sizeof peer->id) < 0)
                        continue;
                a->peer = peer->id;
                (void) snprintf(a->peer_name, sizeof a->peer_name, "%s", peer->node_id);
                rq_random_bytes(&a->session, sizeof a->session);
                a->heard_us = rq_clock_mono_us();
                a->routed_index = routed(r);
                enter(r, ATTEMPT_ASKING);
                return;
        }
        begin_recheck(r);
}

static void fail_member(repairs *r, const char *why) {
        attempt *a = &r->attempt;
        (void) snprintf(a->problem, sizeof a->problem, "node \"%.100s\" has sent no copy: %.200s", a->peer_name, why);
        leave_member(r);
        ask_next_member(r);
}

/* No other member would help. */
static void fail_locally(repairs *r, const char *what, rq_err e) {
        (void) snprintf(r->attempt.problem, sizeof r->attempt.problem, "%s: %s", what, rq_err_text(e));
        give_up(r);
}

void attempt_begin(repairs *r, damaged_database *d) {
        attempt *a = &r->attempt;
        *a = (attempt) { .stage = ATTEMPT_ASKING, .database = d, .began_us = rq_clock_mono_us(), .folder_fd = -1,
                         .staging_fd = -1 };
        const bool has_directory = repairs_open_directory(r, d->number, false, &a->folder_fd) >= 0;
        /* Another copy didn't help, so the cause is in this node. */
        d->is_out = note_of(r, d->number)->cause == DAMAGE_DIVERGED && has_directory && aside_has_marked(a->folder_fd);
        const bool asks = !d->is_out && !repairs_need_snapshot(r, d);
        (void) snprintf(a->problem, sizeof a->problem, "%s",
                        d->is_out               ? HAS_DIVERGED_AGAIN
                        : !asks                 ? AWAITS_SNAPSHOT
                        : r->peers->members > 0 ? "no other node with a copy is reachable"
                                                : IS_ALONE);
        if (asks)
                ask_next_member(r);
        else
                give_up(r);
}

/* --- responses -------------------------------------------------------------------------------- */

static void on_ready(repairs *r, uint64_t bytes) {
        attempt *a = &r->attempt;
        const uint64_t needed = bytes + FREE_ROOM_LOG_BYTES;
        a->database->has_source = true;
        if (!r->options.replaces_one(r->options.arg)) {
                (void) snprintf(a->problem, sizeof a->problem, AWAITS_SNAPSHOT);
                give_up(r);
        } else if (free_room(r->folder_fd) < needed) {
                (void) snprintf(a->problem, sizeof a->problem, "its copy needs %" PRIu64 " MiB of free disk space",
                                (needed >> 20) + 1);
                give_up(r);
        } else {
                a->stage = ATTEMPT_HALTING;
                attempt_advance(r);
        }
}

static rq_err begin_staging(repairs *r, const state_file *state) {
        attempt *a = &r->attempt;
        const uint64_t number = a->database->number;
        rq_closep(&a->folder_fd); /* it may have been deleted */
        rq_err e = repairs_open_directory(r, number, true, &a->folder_fd);
        if (e >= 0)
                e = repaired_files_begin(&files_io_kernel, a->folder_fd, &a->staging_fd);
        set_staging_options what = {
                .io = &files_io_kernel, .folder_fd = a->staging_fd, .state = *state, .settings = state->settings,
        };
        if (number == DEFAULT_DATABASE)
                what.settings.foreign_keys = files_foreign_keys(registry_default(r->registry)->files);
        return e < 0 ? e : install_new(&what, &(image_id) {0}, true, &r->wake, &a->install);
}

static void on_head(repairs *r, const Rq__RepairMessage *m) {
        attempt *a = &r->attempt;
        const database *main = registry_default(r->registry);
        state_file state;
        size_t offset;
        if (state_file_decode(rq_bytes_of(m->data.data, m->data.len), &state, &offset) < 0 ||
            state.position.index < a->needed_index || state.database.bytes == 0 ||
            !rq_uuid_equal(&state.position.database_id, &main->state.database_id)) {
                fail_member(r, "its image is not the one that was asked for");
                return;
        }
        if (a->database->number == DEFAULT_DATABASE && !state.position.foreign_keys.switched &&
            state.settings.foreign_keys != files_foreign_keys(main->files)) {
                fail_member(r, "it was created with another -fk");
                return;
        }
        a->copy_source = m->copy_source != 0 ? m->copy_source : a->peer;
        a->forgotten_index = m->forgotten_index;
        const rq_err e = begin_staging(r, &state);
        if (e < 0)
                fail_locally(r, "its copy cannot be stored", e);
        else
                enter(r, ATTEMPT_RECEIVING);
}

/* A chunk that doesn't fit is dropped, and the next SENT shows that. */
static void on_chunk(attempt *a, const Rq__RepairMessage *m) {
        snapshot_chunk *c = malloc(sizeof *c + m->data.len);
        a->received_bytes += m->data.len;
        if (c == NULL)
                return;
        *c = (snapshot_chunk) { .offset = m->offset, .raw_bytes = m->raw_bytes, .crc = m->crc, .packed = m->packed != 0,
                                .size = m->data.len };
        if (c->size > 0)
                memcpy(c->data, m->data.data, c->size);
        (void) install_put(a->install, c);
}

static void on_sent(repairs *r, const Rq__RepairMessage *m) {
        attempt *a = &r->attempt;
        if (m->round != a->round || m->offset <= install_next(a->install))
                return;
        a->round++;
        a->round_offset = install_next(a->install);
        enter(r, ATTEMPT_RECEIVING);
}

void attempt_on_message(repairs *r, const Rq__RepairMessage *m) {
        attempt *a = &r->attempt;
        a->heard_us = rq_clock_mono_us();
        if (m->kind == RQ__REPAIR_MESSAGE__KIND__REFUSED && a->stage != ATTEMPT_STAGED)
                fail_member(r, m->text);
        else if (m->kind == RQ__REPAIR_MESSAGE__KIND__READY && a->stage == ATTEMPT_ASKING)
                on_ready(r, m->bytes);
        else if (m->kind == RQ__REPAIR_MESSAGE__KIND__HEAD && a->stage == ATTEMPT_OPENING)
                on_head(r, m);
        else if (m->kind == RQ__REPAIR_MESSAGE__KIND__CHUNK && a->stage == ATTEMPT_RECEIVING)
                on_chunk(a, m);
        else if (m->kind == RQ__REPAIR_MESSAGE__KIND__SENT && a->stage == ATTEMPT_RECEIVING)
                on_sent(r, m);
}

/* --- progress --------------------------------------------------------------------------------- */

/* The database skips the image's entries, so an erasure among them is noted here. */
static rq_err note_erasure(const attempt *a, uint64_t image_index) {
        const forgotten note = { .index = a->forgotten_index, .wall_us = rq_clock_wall_us() };
        if (note.index > image_index || note.index <= forgotten_read(&files_io_kernel, a->folder_fd).index)
                return RQ_OK;
        return forgotten_write(&files_io_kernel, a->folder_fd, &note);
}

/* The copy's source is durable, and consensus knows it, before the database reports anything. */
static void commit(repairs *r) {
        attempt *a = &r->attempt;
        damaged_database *d = a->database;
        const uint64_t number = d->number;
        repair_note *note = note_of(r, number);
        note->copy_source = a->copy_source;
        note->copy_index = install_state(a->install)->position.index;
        note->received_bytes = a->received_bytes;
        memcpy(note->source_node, a->peer_name, sizeof note->source_node);
        rq_err e = note_erasure(a, note->copy_index);
        if (e >= 0)
                e = notes_save(r);
        if (e >= 0)
                e = repaired_files_commit(&files_io_kernel, a->folder_fd,
                                          note->cause == DAMAGE_DIVERGED ? note->detail : NULL);
        if (e < 0) { /* if the rename has happened after all, the next opening finishes it */
                fail_locally(r, "its copy cannot be installed", e);
                return;
        }
        rq_closep(&a->staging_fd);
        a->install = install_free(a->install);
        rq_closep(&a->folder_fd);
        rq_buf_done(&a->asked);
        *a = (attempt) {0};
        notes_close(r, d, true);
        (void) notes_save(r);
        r->options.on_replaced(r->options.arg, number);
        registry_resume(r->registry, number);
}

static void advance_receiving(repairs *r) {
        attempt *a = &r->attempt;
        const char *problem;
        uint64_t written;
        const install_phase phase = install_phase_of(a->install, &written, &problem);
        if (phase == INSTALL_FAILED) {
                fail_member(r, problem);
        } else if (phase == INSTALL_STAGED) {
                send_request(r, RQ__REPAIR_MESSAGE__KIND__CLOSE);
                a->stage = ATTEMPT_STAGED;
        } else if (written >= a->written_bytes + REPAIR_WINDOW_BYTES / 4) {
                a->written_bytes = written;
                enter(r, ATTEMPT_RECEIVING);
        }
}

static void advance_recheck(repairs *r) {
        attempt *a = &r->attempt;
        damaged_database *d = a->database;
        const rq_err e = inspection_poll(&a->recheck);
        if (e == RQ_EAGAIN)
                return;
        if (e < 0 || d->is_unwritable) {
                give_up(r);
                return;
        }
        registry_dismiss_damage(&a->recheck.use);
        attempt_cancel(r);
        notes_close(r, d, false);
}

void attempt_advance(repairs *r) {
        attempt *a = &r->attempt;
        const uint64_t number = a->stage != ATTEMPT_NONE ? a->database->number : DEFAULT_DATABASE;
        if (registry_entry(r->registry, number) == NULL) /* it is purged */
                attempt_cancel(r);
        if (a->stage == ATTEMPT_HALTING && registry_halt(r->registry, number)) {
                a->routed_index = routed(r);
                const rq_err e = registry_keep_records(r->registry, number, &a->needed_index);
                if (e < 0)
                        fail_locally(r, "its writes cannot be kept", e);
                else
                        enter(r, ATTEMPT_OPENING);
        }
        if (a->stage >= ATTEMPT_OPENING && a->stage <= ATTEMPT_STAGED && !registry_keeps_records(r->registry, number))
                fail_locally(r, "its writes cannot be kept", RQ_ENOSPC);
        if (a->stage == ATTEMPT_RECEIVING)
                advance_receiving(r);
        if (a->stage == ATTEMPT_STAGED && routed(r) >= install_state(a->install)->position.index)
                commit(r);
        if (a->stage == ATTEMPT_RECHECKING)
                advance_recheck(r);
        if (a->stage == ATTEMPT_HALTING || a->stage == ATTEMPT_STAGED)
                rq_timer_set(&r->poll, REPAIR_POLL_US);
}

static bool is_reachable(const repairs *r, uint64_t peer) {
        for (size_t i = 0; r->peers != NULL && i < r->peers->n_peers; i++)
                if (r->peers->peers[i]->id == peer)
                        return true;
        return false;
}

/* A transfer outlasts a short outage of the link. */
void attempt_tick(repairs *r) {
        const attempt *a = &r->attempt;
        if (a->stage == ATTEMPT_NONE || a->stage > ATTEMPT_RECEIVING)
                return;
        const bool is_patient = a->stage == ATTEMPT_RECEIVING && is_reachable(r, a->peer);
        if (rq_clock_mono_us() - a->heard_us > (is_patient ? REPAIR_SILENCE_US : ASKING_SILENCE_US))
                fail_member(r, "it doesn't respond");
        else
                enter(r, a->stage);
}
