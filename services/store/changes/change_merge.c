/* A k-way merge. Each database has a *track*: the cursor of its next change, and where its log has it. A heap orders
 * the tracks. The first one is read up to the next index of any other, so only one piece is in memory at a time. */
#include "changes/change_merge.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/state_file.h"

enum {
        WORK_BYTES_MAX = 32 * 1024 * 1024,        /* read in one round; then other streams have their turn */
        VISIT_BYTES    = 4096,                    /* what visiting a track counts as */
        TRACKS_MAX     = 2 * CATALOG_ENTRIES_MAX, /* beyond that, most are of purged databases */
        EVENT_BYTES    = 128,
};

typedef struct track {
        const merge_source *source; /* during a round */
        change_cursor next;         /* it has no change between the stream's position and this */
        change_place place;
        uint64_t oldest_index;      /* of the log that `place` refers to: a new log reuses segment numbers */
        bool told_off;
} track;

typedef struct merger {
        merge_round *round;
        track **heap;
        size_t count;
        rq_buf piece;
        uint64_t work_bytes;
} merger;

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }
static bool is_transient(rq_err r) { return r == RQ_ENOMEM || r == RQ_EMFILE; }

void change_merge_done(change_merge *m) {
        uint64_t number;
        size_t at = 0;
        for (track *t; (t = rq_table_next(&m->tracks, &at, &number)) != NULL;)
                free(t);
        rq_table_done(&m->tracks);
        *m = (change_merge) {0};
}

void merge_round_done(merge_round *round) {
        const merge_source *sources = (const void *) round->sources.data;
        for (size_t i = 0; i < round->sources.size / sizeof *sources; i++)
                (void) change_log_free(sources[i].log);
        rq_buf_done(&round->sources);
        rq_buf_done(&round->events);
        rq_buf_done(&round->lines);
}

/* --- lines that no database has recorded ------------------------------------------------------ */

/* It leaves the position as it is, so a client that continues on another node misses nothing unnoticed.
 * name NULL: of unknown databases. until_index 0: it has no end yet. */
static rq_err put_gap(merge_round *round, const char *name, const char *reason, uint64_t until_index) {
        char event[EVENT_BYTES], until[EVENT_BYTES / 4] = "";
        if (until_index != 0)
                (void) snprintf(until, sizeof until, ",\"until\":%" PRIu64, until_index);
        (void) snprintf(event, sizeof event, "{\"op\":\"GAP\",\"reason\":\"%s\"%s}", reason, until);
        round->filter.database = name;
        return change_json_put_line(&round->filter, round->position.index, event, round->position, &round->lines);
}

static rq_err put_event(merge_round *round, const catalog_event *event) {
        const char *events = event->operation == RQ__CATALOG_CHANGE__OPERATION__DROP     ? "{\"op\":\"DROP\"}"
                             : event->operation == RQ__CATALOG_CHANGE__OPERATION__CREATE ? "{\"op\":\"CREATE\"}"
                                                                            : "{\"op\":\"CREATE\"},{\"op\":\"RELOAD\"}";
        round->filter.database = event->name;
        round->position = (change_cursor) { .index = event->index + 1 };
        return change_json_put_line(&round->filter, event->index, events, round->position, &round->lines);
}

/* --- one database ----------------------------------------------------------------------------- */

static void skip_through(track *t, uint64_t index) { t->next = (change_cursor) { .index = index + 1 }; }
static bool is_exhausted(const track *t) { return t->next.index > t->source->last_index; }
static bool is_full(const merge_round *round) { return round->lines.size >= round->filter.bytes_max; }

/* Skips the entries up to index. Those after changed_index have changed nothing. */
static rq_err skip_lost(merge_round *round, track *t, uint64_t index, uint64_t changed_index) {
        const bool has_lost = t->next.index <= changed_index;
        skip_through(t, index);
        t->place = (change_place) {0};
        t->told_off = false;
        round->lacks_changes |= has_lost;
        return has_lost ? put_gap(round, t->source->name, "missing", index) : RQ_OK;
}

/* Reported once. The entry that switches recording on again is lost too, which ends the gap. */
static rq_err skip_unrecorded(merge_round *round, track *t, uint64_t changed_index) {
        const bool tells = t->next.index <= changed_index && !t->told_off;
        skip_through(t, t->source->last_index);
        t->told_off |= tells;
        return tells ? put_gap(round, t->source->name, "off", 0) : RQ_OK;
}

/* Writes the changes up to limit_index, and finds the next one. */
static rq_err read_frames(merger *m, track *t, change_log *log, uint64_t limit_index) {
        merge_round *round = m->round;
        round->filter.database = t->source->name;
        round->filter.last_index = lower(limit_index, t->source->last_index);
        while (!is_exhausted(t)) {
                change_place place = t->place, after;
                change_span span;
                m->piece.size = 0;
                rq_err r = change_log_read(log, t->next.index, &place, &after, &m->piece, &span);
                if (r == RQ_EAGAIN || (r >= 0 && span.first > t->source->last_index)) {
                        skip_through(t, t->source->last_index);
                        break;
                }
                if (r < 0)
                        return r;
                t->place = place;
                m->work_bytes += m->piece.size;
                if (span.first > t->next.index)
                        t->next = (change_cursor) { .index = span.first };
                if (t->next.index > limit_index)
                        break;
                r = change_json_write(rq_buf_bytes(&m->piece), span.goes_on, &round->filter, &t->next, &round->lines);
                if (r < 0)
                        return r;
                if (t->next.index <= span.last && (is_full(round) || t->next.index > round->filter.last_index))
                        break;
                t->place = after;
                if (m->work_bytes >= WORK_BYTES_MAX)
                        break;
        }
        return RQ_OK;
}

static rq_err read_log(merger *m, track *t, change_log *log, uint64_t changed_index, uint64_t limit_index) {
        for (;;) {
                const change_log_span span = change_log_span_get(log);
                if (span.oldest != t->oldest_index)
                        t->place = (change_place) {0};
                t->oldest_index = span.oldest;
                if (!change_log_is_on(log))
                        return skip_unrecorded(m->round, t, changed_index);
                if (span.oldest == 0)
                        return RQ_ENOENT;
                if (t->next.index < span.oldest) {
                        const bool is_known = span.oldest - 1 <= t->source->last_index;
                        return skip_lost(m->round, t, span.oldest - 1, is_known ? changed_index : UINT64_MAX);
                }
                const rq_err r = read_frames(m, t, log, limit_index);
                if (r != RQ_ENOENT || change_log_span_get(log).oldest == span.oldest) /* else it was just trimmed */
                        return r;
        }
}

/* A closed database without a log either records nothing, or came with a snapshot. */
static rq_err read_closed(merger *m, track *t, uint64_t limit_index) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        merge_round *round = m->round;
        const uint64_t last_index = t->source->last_index;
        char path[sizeof DATABASES_DIRECTORY + DATABASE_DIRECTORY_BYTES] = DATABASES_DIRECTORY "/";
        database_directory_name(t->source->number, "", path + sizeof DATABASES_DIRECTORY);
        RQ_CLEANUP(rq_closep) int fd = openat(round->store_fd, t->source->number == DEFAULT_DATABASE ? "." : path,
                                              O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0)
                return files_io_error(errno);
        change_log *log = NULL;
        state_file state;
        rq_err r = change_log_view(&(change_log_options) { .io = round->io, .store_fd = fd }, &round->cluster,
                                   t->next.index, last_index, &log);
        if (is_transient(r))
                return r;
        const bool has_state = (log == NULL || t->next.index < change_log_span_get(log).oldest) &&
                               state_file_read(round->io, fd, &state, &problem) >= 0 &&
                               state.position.index >= last_index;
        const uint64_t changed_index = has_state ? store_state_changed_index(&state.position) : last_index;
        if (log != NULL)
                r = read_log(m, t, log, changed_index, limit_index);
        else if (has_state && !store_state_records_changes(&state.position))
                r = skip_unrecorded(round, t, changed_index);
        else
                r = skip_lost(round, t, last_index, changed_index);
        (void) change_log_free(log);
        return r;
}

/* Writes the track's changes up to limit_index, or its gap. */
static rq_err visit(merger *m, track *t, uint64_t limit_index) {
        const merge_source *s = t->source;
        m->work_bytes += VISIT_BYTES;
        if (s->is_purged) {
                skip_through(t, s->last_index);
                return put_gap(m->round, s->name, "purged", s->last_index);
        }
        const rq_err r = s->log != NULL ? read_log(m, t, s->log, s->changed_index, limit_index)
                                        : read_closed(m, t, limit_index);
        return r < 0 && !is_transient(r) ? skip_lost(m->round, t, s->last_index, UINT64_MAX) : r;
}

/* --- all databases ---------------------------------------------------------------------------- */

static uint64_t index_at(const merger *m, size_t at) { return at < m->count ? m->heap[at]->next.index : UINT64_MAX; }

static void sift_down(merger *m, size_t at) {
        for (;;) {
                const size_t left = 2 * at + 1, child = left + (index_at(m, left + 1) < index_at(m, left));
                if (index_at(m, child) >= index_at(m, at))
                        return;
                track *moved = m->heap[at];
                m->heap[at] = m->heap[child];
                m->heap[child] = moved;
                at = child;
        }
}

static rq_err add_track(merger *m, change_merge *merge, const merge_source *source) {
        track *t = rq_table_get(&merge->tracks, source->number);
        if (t == NULL && ((t = calloc(1, sizeof *t)) == NULL || rq_table_put(&merge->tracks, source->number, t) < 0)) {
                free(t);
                return RQ_ENOMEM;
        }
        t->source = source;
        if (t->next.index < m->round->position.index)
                t->next = m->round->position;
        if (t->next.index < source->first_index)
                t->next = (change_cursor) { .index = source->first_index };
        if (!is_exhausted(t))
                m->heap[m->count++] = t;
        return RQ_OK;
}

/* Looks at every track that may have a gap at this index, before any line moves the position beyond it. */
static rq_err look_at_ties(merger *m, size_t at, uint64_t index) {
        rq_err r = RQ_OK;
        if (index_at(m, at) > index)
                return r;
        for (size_t child = 2 * at + 1; child <= 2 * at + 2 && r >= 0; child++)
                r = look_at_ties(m, child, index);
        if (r >= 0 && !is_exhausted(m->heap[at]))
                r = visit(m, m->heap[at], index - 1);
        sift_down(m, at);
        return r;
}

static int by_index(const void *a, const void *b) {
        const uint64_t x = ((const catalog_event *) a)->index, y = ((const catalog_event *) b)->index;
        return (x > y) - (x < y);
}

static void move_to(merge_round *round, change_cursor to) {
        if (to.index > round->position.index ||
            (to.index == round->position.index && to.sequence > round->position.sequence))
                round->position = to;
}

/* Writes the changes before end_index. Tracks may tie at an index, but only one has changes there. */
static rq_err merge_until(merger *m, uint64_t end_index) {
        merge_round *round = m->round;
        uint64_t looked_index = 0;
        rq_err r = RQ_OK;
        while (r >= 0) {
                const uint64_t index = index_at(m, 0), other_index = lower(index_at(m, 1), index_at(m, 2));
                move_to(round, (change_cursor) { .index = lower(index, end_index) });
                if (index >= end_index || is_full(round) || m->work_bytes >= WORK_BYTES_MAX)
                        break;
                track *t = m->heap[0];
                if (is_exhausted(t)) {
                        m->heap[0] = m->heap[--m->count];
                } else if (other_index == index && looked_index != index) {
                        const uint64_t work_bytes = m->work_bytes; /* so that every round makes progress */
                        r = look_at_ties(m, 0, looked_index = index);
                        m->work_bytes = work_bytes;
                } else {
                        r = visit(m, t, other_index == index ? index : lower(other_index, end_index) - 1);
                        if (t->next.sequence > 0)
                                move_to(round, t->next);
                }
                sift_down(m, 0);
        }
        return r;
}

static rq_err merge_with_events(merger *m) {
        merge_round *round = m->round;
        catalog_event *events = (void *) round->events.data;
        const size_t count = round->events.size / sizeof *events;
        if (count > 0)
                qsort(events, count, sizeof *events, by_index);
        for (size_t i = 0; i < count && events[i].index <= round->horizon_index; i++) {
                rq_err r = merge_until(m, events[i].index);
                if (r < 0 || round->position.index < events[i].index || is_full(round))
                        return r;
                rq_assert(round->position.index == events[i].index);
                r = look_at_ties(m, 0, events[i].index);
                if (r >= 0)
                        r = put_event(round, &events[i]);
                if (r < 0)
                        return r;
        }
        return merge_until(m, round->horizon_index + 1);
}

rq_err change_merge_run(change_merge *merge, merge_round *round) {
        const merge_source *sources = (const void *) round->sources.data;
        const size_t count = round->sources.size / sizeof *sources;
        merger m = { .round = round, .heap = calloc(count + 1, sizeof(track *)) };
        rq_err r = m.heap != NULL ? RQ_OK : RQ_ENOMEM;
        move_to(round, (change_cursor) { .index = 1 });
        if (merge->tracks.count > TRACKS_MAX)
                change_merge_done(merge);
        if (r >= 0 && round->position.index <= round->lost_index && merge->told_lost_index < round->lost_index) {
                merge->told_lost_index = round->lost_index;
                r = put_gap(round, NULL, "databases", round->lost_index);
        }
        for (size_t i = 0; i < count && r >= 0; i++)
                r = add_track(&m, merge, &sources[i]);
        for (size_t i = m.count / 2; i-- > 0;)
                sift_down(&m, i);
        if (r >= 0)
                r = merge_with_events(&m);
        rq_buf_done(&m.piece);
        free(m.heap);
        return r;
}
