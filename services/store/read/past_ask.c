#include "read/past_ask.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/cleanup.h"
#include "changes/change_log.h"
#include "changes/change_walk.h"

enum { USER_VERSION_AT = 60, APPLICATION_ID_AT = 68, HEADER_FIELD_BYTES = 4 }; /* in page 1 */

void past_ask_time(uint64_t clock_us, char ret_text[static PAST_TIME_BYTES]) {
        const time_t seconds = (time_t) (clock_us / 1000000);
        char day[32] = "";
        struct tm tm;
        if (gmtime_r(&seconds, &tm) != NULL)
                (void) strftime(day, sizeof day, "%Y-%m-%dT%H:%M:%S", &tm);
        (void) snprintf(ret_text, PAST_TIME_BYTES, "%s.%06uZ", day, (unsigned) (clock_us % 1000000));
}

static void say_oldest(files *f, char problem[static PAST_PROBLEM_BYTES]) {
        const history_commit oldest = history_span_get(files_history(f)).oldest;
        char when[PAST_TIME_BYTES];
        past_ask_time(oldest.clock_us, when);
        (void) snprintf(problem, PAST_PROBLEM_BYTES,
                        "this node's history starts at index %" PRIu64 " (%s): choose a later time, ask another node, "
                        "or restore a backup. The database may not have existed yet. Otherwise -history-time and "
                        "-history-limit set the retention, and receiving a snapshot resets the history",
                        oldest.index, when);
}

rq_err past_ask_open(files *f, const applier *a, const Rq__Moment *as_of, uint64_t own_bytes_max, past_db **ret_db,
                     uint64_t *ret_index, char problem[static PAST_PROBLEM_BYTES]) {
        const uint64_t applied = applier_lo(a);
        const history_moment moment = { .index = as_of != NULL ? as_of->index : applied,
                                        .clock_us = as_of != NULL ? as_of->clock_us : UINT64_MAX };
        if (moment.index > applied) {
                (void) snprintf(problem, PAST_PROBLEM_BYTES, "as_of: this node has no entry %" PRIu64 " yet: its last "
                                "one is %" PRIu64, moment.index, applied);
                return RQ_EINVAL;
        }
        const rq_err r = past_db_open(f, &moment, own_bytes_max, ret_db);
        if (r >= 0) {
                const history_commit *commit = past_commit(past_db_past(*ret_db));
                *ret_index = moment.index == 0                    ? commit->index
                             : moment.index < commit->last_index ? moment.index
                                                                 : commit->last_index;
        } else if (r == RQ_ENOENT) {
                (void) snprintf(problem, PAST_PROBLEM_BYTES, "no history is kept: enable it with `rqctl history on` or "
                                "PUT /db/history, at this database's URL. For earlier states, restore a backup");
        } else if (r == RQ_ECANCELED) {
                say_oldest(f, problem);
        } else if (r == RQ_ECORRUPT) {
                (void) snprintf(problem, PAST_PROBLEM_BYTES, "the history of this node is damaged after that point in "
                                "time: ask another node, or choose a later time");
                return RQ_ECANCELED;
        } else {
                (void) snprintf(problem, PAST_PROBLEM_BYTES, "cannot open the past state: %s", rq_err_text(r));
        }
        return r;
}

/* Finds the first change of this entry or a later one. Errors: as change_log_read(). */
static rq_err find_change(change_log *log, uint64_t from_index, history_commit *ret_entry) {
        for (change_place place = {0}, next;; place = next) {
                RQ_CLEANUP(rq_buf_done) rq_buf piece = {0};
                change_span span;
                change_item item;
                rq_err r = change_log_read(log, from_index, &place, &next, &piece, &span);
                if (r < 0)
                        return r;
                RQ_CLEANUP(change_walk_done) change_walk walk = { .in = { .bytes = rq_buf_bytes(&piece) } };
                do
                        r = change_walk_next(&walk, &item);
                while (r == RQ_OK &&
                       (item.index < from_index || (item.kind == CHANGE_STATE && item.state.kind == OMITTED_SETTING)));
                if (r == RQ_OK)
                        *ret_entry = (history_commit) { .index = item.index, .clock_us = item.clock_us };
                if (r != RQ_EAGAIN)
                        return r;
        }
}

/* Version 0.4 doesn't record PRAGMA user_version and application_id, so they are compared with the next commit's. */
static bool keeps_header_fields(files *f, past *p) {
        past *next = NULL;
        const uint8_t *before, *after;
        const bool same = past_open(files_history(f), &(history_moment) { .index = past_next_index(p) }, &next) >= 0 &&
                          past_commit(p)->pages > 0 && past_commit(next)->pages > 0 &&
                          past_read(p, 1, &before) >= 0 && past_read(next, 1, &after) >= 0 &&
                          memcmp(before + USER_VERSION_AT, after + USER_VERSION_AT, HEADER_FIELD_BYTES) == 0 &&
                          memcmp(before + APPLICATION_ID_AT, after + APPLICATION_ID_AT, HEADER_FIELD_BYTES) == 0;
        (void) past_close(next);
        return same;
}

bool past_ask_is_complete(files *f, const applier *a, const Rq__Moment *as_of, past_db *db) {
        past *p = past_db_past(db);
        const uint64_t first_unknown = past_commit(p)->last_index + 1;
        if (as_of == NULL || past_next_index(p) <= first_unknown || (as_of->index > 0 && as_of->index < first_unknown))
                return true;
        const history_moment moment = { .index = as_of->index, .clock_us = as_of->clock_us };
        history_commit changed = {0};
        const rq_err r = find_change(applier_changes(a), first_unknown, &changed);
        return (r == RQ_EAGAIN || (r >= 0 && !history_has_reached(&moment, &changed))) && keeps_header_fields(f, p);
}
