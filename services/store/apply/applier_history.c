/* What the applier does for the history: when it is on, and when the past goes. */
#include "apply/applier_parts.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/free_room.h"
#include "history/forgotten.h"
#include "history/history.h"
#include "sqlite/connection.h"
#include "sqlite/wipe.h"

enum { TEND_US_MIN = 1000 * 1000, TEND_US_MAX = 10 * 1000 * 1000 };
enum { TRIFLE_BYTES = 64 * 1024 }; /* so little room helps no write */
enum { SLICE_BYTES = 512 * 1024, SLICE_PAUSE_US = 20 * 1000 }; /* of free pages, in one transaction */
enum { PAUSE_FACTOR = 10 }; /* a slice gets slower with the length of the free list, and writes wait for it */
/* After forgetting, the log goes on in a new segment. The old one goes only behind a checkpoint of its last entry. */
enum { PROMPT_US = 30 * 1000 * 1000 };

rq_err applier_look_if_new(applier *a, bool *ret_new) {
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(a->entry.db, "PRAGMA schema_version", -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        if (code == SQLITE_ROW)
                *ret_new = sqlite3_column_int(stmt, 0) == 0;
        (void) sqlite3_finalize(stmt);
        if (code == SQLITE_ROW)
                return RQ_OK;
        const rq_err r = files_failure(a->files, false);
        return r < 0 ? r : connection_error(code);
}

/* --- forgetting ------------------------------------------------------------------------------ */

static const files_io *io_of(const applier *a) { return history_files(files_history(a->files))->io; }

rq_err applier_will_forget(applier *a, uint64_t index) {
        const forgotten note = { .index = index, .wall_us = rq_clock_wall_us() };
        const rq_err r = forgotten_write(io_of(a), files_folder_fd(a->files), &note);
        if (r >= 0)
                atomic_store(&a->forgotten_us, note.wall_us);
        return r;
}

void applier_forget(applier *a) {
        row_changes_drop(&a->changes, &a->state);
        files_forget(a->files, &a->state);
        a->tending.forgot = true;
        a->tending.due_us = 0;
}

void applier_finish_forgetting(applier *a) {
        const forgotten note = forgotten_read(io_of(a), files_folder_fd(a->files));
        atomic_store(&a->forgotten_us, note.wall_us);
        if (note.index == 0 || note.index > a->state.index)
                return;
        const history_span past = history_span_get(files_history(a->files));
        if (past.bytes > 0 && past.oldest.last_index < note.index)
                files_forget(a->files, &a->state);
        if (change_log_span_get(a->changes.log).oldest <= note.index)
                row_changes_drop(&a->changes, &a->state);
        a->tending.forgot = true;
}

uint64_t applier_forgotten_us(const applier *a) { return atomic_load(&a->forgotten_us); }

/* --- what is too old --------------------------------------------------------------------------- */

/* Looks at so many free pages at most, in a commit that changes no row. True: all of them are wiped. */
static bool wipe_free_pages(applier *a, int most) {
        sqlite3 *db = a->entry.db;
        a->entry.index = a->state.index;
        (void) files_failure(a->files, true);
        if (a->changes.capture != NULL)
                capture_abandon(a->changes.capture);
        if (sqlite3_exec(db, "BEGIN", NULL, NULL, NULL) == SQLITE_OK &&
            rq_sqlite_wipe_free_pages(db, &most) == SQLITE_OK && entry_commit(&a->entry) == SQLITE_OK) {
                files_committed(a->files, &a->state);
                return most > 0;
        }
        (void) sqlite3_exec(db, "ROLLBACK", NULL, NULL, NULL);
        a->suspect = true;
        return false;
}

/* What free pages had goes to the history, as of all pages. Within its time, they may take half of its room. */
static uint64_t free_pages_of_a_round(history *h) {
        const history_limits limits = history_span_get(h).limits;
        return limits.bytes_max / 2 / (limits.time_us / history_slack_us(h)) / history_files(h)->page_size + 1;
}

/* Wipes the next free pages of this round. True: none is left that has old bytes. */
static bool wipe_slice(applier *a) {
        const uint64_t pages = SLICE_BYTES / history_files(files_history(a->files))->page_size,
                       left = RQ_TAKE(a->tending.free_pages_left, 0);
        if (!a->state.history)
                return true;
        if (a->suspect || a->load.open || free_room_to_spare(files_folder_fd(a->files)) < 4 * SLICE_BYTES)
                return false;
        if (wipe_free_pages(a, (int) pages))
                return true;
        a->tending.free_pages_left = left > pages ? left - pages : 0;
        return false;
}

/* The WAL and *intent* have pages as they were before, which no state needs. */
static bool wipe_wal(applier *a) {
        bool made = false;
        return !a->load.open && applier_empty_wal(a, &made) >= 0 && files_wal_position(a->files).frames <= 1 &&
               files_drop_intent_pages(a->files);
}

/* A round wipes free pages, slice by slice, and then the WAL. */
static void go_on_wiping(applier *a) {
        const bool all_are_wiped = wipe_slice(a);
        if (a->tending.free_pages_left == 0 && wipe_wal(a) && all_are_wiped)
                a->tending.wiped_index = a->state.index;
}

/* Pages and row changes each get half of the share, and whatever the other leaves unused. */
static void keep_share(applier *a, history *h) {
        const uint64_t share = a->options.history_share != NULL ? atomic_load(a->options.history_share) : 0;
        if (share == 0)
                return;
        const uint64_t pages = history_span_get(h).disk_bytes;
        const uint64_t for_changes = pages < share / 2 ? share - pages : share / 2;
        const uint64_t changes = row_changes_shrink(&a->changes, &a->state, for_changes);
        history_shrink(h, changes < share ? share - changes : 0);
}

static bool is_tended(const applier *a) {
        return a->state.history || a->tending.forgot || a->tending.prompt_until_us != 0;
}

void applier_tend(applier *a) {
        if (!is_tended(a))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < a->tending.due_us || files_swapped(a->files) || files_broken(a->files))
                return;
        history *h = files_history(a->files);
        const uint64_t slack_us = history_slack_us(h),
                       cutoff_us = a->options.history_cutoff_us != NULL ? atomic_load(a->options.history_cutoff_us) : 0;
        history_trim(h, cutoff_us);
        row_changes_trim(&a->changes, &a->state, cutoff_us);
        keep_share(a, h);

        if (a->tending.forgot && wipe_wal(a)) {
                a->tending.forgot = false;
                a->tending.prompt_until_us = now_us + PROMPT_US;
        }
        if (now_us < a->tending.prompt_until_us)
                files_checkpoint_soon(a->files);
        else
                a->tending.prompt_until_us = 0;
        if (a->tending.wipe_us == 0)
                a->tending.wipe_us = now_us + slack_us;
        if (now_us >= a->tending.wipe_us && a->tending.wiped_index != a->state.index) {
                a->tending.wipe_us = now_us + slack_us;
                a->tending.free_pages_left = free_pages_of_a_round(h);
        }
        if (a->tending.free_pages_left > 0)
                go_on_wiping(a);
        const uint64_t end_us = rq_clock_mono_us(), rest_us = PAUSE_FACTOR * (end_us - now_us);
        const bool soon = a->tending.forgot || a->tending.prompt_until_us != 0 || slack_us < TEND_US_MIN;
        const uint64_t pause_us = a->tending.free_pages_left > 0 ? rest_us > SLICE_PAUSE_US ? rest_us : SLICE_PAUSE_US
                                  : soon                         ? TEND_US_MIN
                                                                 : slack_us;
        a->tending.due_us = end_us + (pause_us < TEND_US_MAX ? pause_us : TEND_US_MAX);
}

uint32_t applier_tend_wait_ms(const applier *a) {
        if (!is_tended(a))
                return UINT32_MAX;
        const uint64_t now_us = rq_clock_mono_us();
        return (uint32_t) ((a->tending.due_us > now_us ? a->tending.due_us - now_us : TEND_US_MIN) / 1000 + 1);
}

/* A database's writes have priority over its history, unless another database's write has taken the space. */
rq_err applier_make_room(applier *a, bool *ret_made) {
        history *h = files_history(a->files);
        const uint64_t before = free_room(a->options.spill_dir_fd);
        const bool gives_way = !free_room_is_lent(files_folder_fd(a->files));
        if (gives_way && history_span_get(h).bytes > 0)
                history_forget(h);
        if (gives_way && a->state.changes_from == 0 && a->changes.capture != NULL) {
                const change_log_span kept = change_log_span_get(a->changes.log);
                if (kept.bytes > TRIFLE_BYTES)
                        row_changes_drop(&a->changes, &a->state);
        }
        const bool freed = a->state.history && free_room(a->options.spill_dir_fd) > before + TRIFLE_BYTES;
        const rq_err r = applier_empty_wal(a, ret_made);
        *ret_made |= freed && r >= 0;
        return r >= 0 && files_have_old_pages(a->files) ? RQ_EAGAIN : r; /* readers will free more */
}
