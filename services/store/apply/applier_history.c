/* What the applier does for the history: when it is on, and when the past goes. */
#include "apply/applier_parts.h"
#include "base/clock.h"
#include "disk/free_room.h"
#include "disk/history.h"
#include "sqlite/connection.h"

enum { TEND_US_MIN = 1000 * 1000, TEND_US_MAX = 10 * 1000 * 1000 };
enum { TRIFLE_BYTES = 64 * 1024 }; /* so little room helps no write */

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

/* The WAL and *intent* have pages as they were before, which no state needs. */
static bool wipe(applier *a) {
        bool made = false;
        return !a->load.open && applier_empty_wal(a, &made) >= 0 && files_wal_position(a->files).frames <= 1 &&
               files_drop_intent_pages(a->files);
}

static bool is_tended(const applier *a) { return a->state.history || a->tending.forgot; }

void applier_tend(applier *a) {
        if (!is_tended(a))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us < a->tending.due_us || files_swapped(a->files) || files_broken(a->files))
                return;
        history *h = files_history(a->files);
        const uint64_t slack_us = history_slack_us(h), wall_us = rq_clock_wall_us();
        history_trim(h, wall_us);
        row_changes_trim(&a->changes, &a->state, wall_us);

        if (a->tending.wipe_us == 0)
                a->tending.wipe_us = now_us + slack_us;
        if (a->tending.forgot || (now_us >= a->tending.wipe_us && a->tending.wiped_index != a->state.index)) {
                a->tending.wipe_us = now_us + slack_us;
                if (wipe(a)) {
                        a->tending.wiped_index = a->state.index;
                        a->tending.forgot = false;
                }
        }
        const uint64_t pause_us = a->tending.forgot || slack_us < TEND_US_MIN ? TEND_US_MIN : slack_us;
        a->tending.due_us = now_us + (pause_us < TEND_US_MAX ? pause_us : TEND_US_MAX);
}

uint32_t applier_tend_wait_ms(const applier *a) {
        if (!is_tended(a))
                return UINT32_MAX;
        const uint64_t now_us = rq_clock_mono_us();
        return (uint32_t) ((a->tending.due_us > now_us ? a->tending.due_us - now_us : TEND_US_MIN) / 1000 + 1);
}

/* No write fails or waits for the sake of the past. */
rq_err applier_make_room(applier *a, bool *ret_made) {
        history *h = files_history(a->files);
        const uint64_t before = free_room(a->options.spill_dir_fd);
        if (history_span_get(h).bytes > 0)
                history_forget(h);
        if (a->state.changes_from == 0 && a->changes.capture != NULL) {
                const change_log_span kept = change_log_span_get(a->changes.log);
                if (kept.bytes > TRIFLE_BYTES)
                        row_changes_drop(&a->changes, &a->state);
        }
        const bool freed = a->state.history && free_room(a->options.spill_dir_fd) > before + TRIFLE_BYTES;
        const rq_err r = applier_empty_wal(a, ret_made);
        *ret_made |= freed && r >= 0;
        return r;
}
