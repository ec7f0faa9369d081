#include "apply/row_changes.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/compressor.h"
#include "history/history.h"
#include "log/log.h"
#include "record.h"

enum { STARVED_TRIES_MAX = 4 };

static rq_err sync_changes(void *log, uint64_t index) { return change_log_sync(log, index); }

static rq_err compress_changes(void *arg, uint64_t before_us, const compress_control *control) {
        const row_changes *c = arg;
        return change_log_compress(c->log, files_checkpoint_index(c->files), before_us, control);
}

static void say_use(const row_changes *c, const store_state *state) {
        change_log_use(c->log, state->changes_from, c->history_bytes_max ?: UINT64_MAX);
}

rq_err row_changes_open(row_changes *c, files *f, const store_state *state, const change_log_options *options) {
        const change_log_position at = { .database_id = state->database_id, .index = state->index,
                                         .durable_index = files_checkpoint_index(f) };
        bool anew = false;
        c->files = f;
        rq_err r = change_log_new(options, &c->log);
        if (r < 0)
                return r;
        say_use(c, state);
        change_log_set_clock(c->log, state->clock_us);
        if (!store_state_records_changes(state)) {
                change_log_end(c->log);
                compressor_set(files_compressor(f), COMPRESSOR_CHANGES, compress_changes, c);
                return RQ_OK;
        }
        r = change_log_open(c->log, &at, &anew);
        if (change_log_is_on(c->log))
                compressor_set(files_compressor(f), COMPRESSOR_CHANGES, compress_changes, c);
        if (r >= 0 && anew)
                rq_log_notice("Recording row changes from entry %" PRIu64 "; this node lacks earlier ones",
                              at.index + 1);
        if (r != RQ_ENOMEM && change_log_is_on(c->log)) /* reads go on; the first change asks for a file again */
                r = RQ_OK;
        if (r >= 0)
                r = capture_new(c->log, &c->capture);
        if (r >= 0)
                files_before_checkpoint(f, sync_changes, c->log);
        return r;
}

void row_changes_close(row_changes *c, uint64_t index) {
        if (c->log == NULL)
                return;
        compressor_set(files_compressor(c->files), COMPRESSOR_CHANGES, NULL, NULL);
        files_before_checkpoint(c->files, NULL, NULL);
        if (c->capture != NULL && !files_swapped(c->files)) /* the last checkpoint comes after this */
                (void) change_log_sync(c->log, index);
        c->capture = capture_free(c->capture);
        c->log = change_log_free(c->log);
}

/* Where they begin is written before the commit: a start that finds it done finds their place. */
rq_err row_changes_write(row_changes *c, const store_state *state, const store_state *next) {
        if (c->capture != NULL)
                return capture_write(c->capture, false);
        if (!store_state_records_changes(next))
                return RQ_OK;
        const bool is_new_cluster = next->history && state->feature_level < SQL_RULES_0_3;
        change_log_set_clock(c->log, is_new_cluster ? CHANGE_LOG_NO_PAST : next->clock_us);
        rq_err r = change_log_begin(c->log, &next->database_id, next->index);
        if (next->changes_from == 0 && change_log_is_on(c->log)) /* the first change asks for room again */
                r = RQ_OK;
        return r < 0 ? r : capture_new(c->log, &c->begun);
}

void row_changes_failed(row_changes *c) { c->begun = capture_free(c->begun); }

void row_changes_tried(row_changes *c, rq_err result) {
        if (c->capture == NULL)
                return;
        c->starved_tries = result == RQ_ENOMEM && capture_failure(c->capture) == RQ_ENOMEM ? c->starved_tries + 1 : 0;
        capture_skip_rows(c->capture, c->starved_tries >= STARVED_TRIES_MAX);
}

bool row_changes_committed(row_changes *c, const store_state *state) {
        change_log_set_clock(c->log, state->clock_us);
        if (c->capture != NULL && capture_has_skipped(c->capture)) {
                rq_log_warning("Not enough memory to record the changes of the write at or before index %" PRIu64
                               ". It was applied without them: on this node, nothing up to it can be undone, and "
                               "consumers of the change stream must read the tables again", state->index);
                capture_abandon(c->capture);
                row_changes_drop(c, state);
        }
        if (c->capture != NULL)
                capture_publish(c->capture, state->index);
        say_use(c, state);
        if (c->begun != NULL) {
                c->capture = RQ_TAKE(c->begun, NULL);
                files_before_checkpoint(c->files, sync_changes, c->log);
                rq_log_notice("Recording row changes from entry %" PRIu64, state->index + 1);
                return true;
        }
        if (store_state_records_changes(state) || c->capture == NULL)
                return false;
        files_before_checkpoint(c->files, NULL, NULL);
        c->capture = capture_free(c->capture);
        change_log_end(c->log);
        rq_log_notice("Stopped recording row changes at entry %" PRIu64, state->index + 1);
        return true;
}

void row_changes_trim(row_changes *c, const store_state *state, uint64_t cutoff_us) {
        const uint64_t slack_us = history_slack_us(files_history(c->files)), now_us = rq_clock_wall_us();
        if (c->capture == NULL || state->changes_from != 0)
                return;
        capture_abandon(c->capture);
        change_log_trim(c->log, cutoff_us, now_us > slack_us ? now_us - slack_us : 0);
}

uint64_t row_changes_shrink(row_changes *c, const store_state *state, uint64_t disk_bytes) {
        if (c->capture == NULL || state->changes_from != 0)
                return 0;
        capture_abandon(c->capture);
        change_log_shrink(c->log, disk_bytes);
        return change_log_space_get(c->log).disk_bytes;
}

void row_changes_drop(row_changes *c, const store_state *state) {
        if (c->capture == NULL)
                return;
        rq_err r = change_log_begin(c->log, &state->database_id, state->index);
        if (r < 0)
                (void) rq_log_error(r, "Cannot begin the changes of rows anew");
}
