#include "change_readers/merged_readers.h"

#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "changes/change_merge.h"
#include "disk/thread_pool.h"

enum {
        PAUSE_US          = 2000, /* between the rounds of a stream that has caught up, */
        PAUSE_DATABASE_US = 1,    /* plus this for each database and stream: a round walks through the catalog */
};

typedef struct stream {
        change_reader *reader;   /* NULL: it is between two requests, or the slot is free */
        const Rq__ChangesRead *message;
        change_merge merge;
        uint64_t continuation;   /* of its last response; 0: its merge is of no use */
        uint64_t round_us;       /* when its last round ended */
        bool has_news, is_behind, is_cancelled;
} stream;

struct merged_readers {
        store *store;
        merged_reader_end *on_end;
        void *arg;
        stream streams[MERGED_STREAMS_MAX];
        size_t reader_count;
        uint64_t last_continuation;
        rq_timer timer;
        rq_wake wake;
        pool_task task;          /* the first reader starts its thread */

        stream *running;         /* the thread has its merge and the round, until is_done */
        merge_round round;
        char stuck[DATABASE_NAME_BYTES_MAX + 1]; /* the database that holds the horizon and needs help; "": none */
        rq_err result;
        atomic_bool is_done;
};

static uint64_t routed_index(const merged_readers *all) { return router_catalog(all->store->router)->index; }

/* --- responses -------------------------------------------------------------------------------- */

static void respond(merged_readers *all, change_reader *reader, Rq__Changes__Outcome outcome, bool lacks_changes) {
        Rq__Changes response = RQ__CHANGES__INIT;
        response.outcome = outcome;
        response.oldest_index = 1;
        response.next_index = reader->ask->from.index;
        response.next_sequence = reader->ask->from.sequence;
        response.applied_index = routed_index(all);
        response.continuation = ++all->last_continuation;
        response.lacks_changes = lacks_changes;
        all->on_end(all->arg, reader, &response);
}

static void end_request(merged_readers *all, stream *s, Rq__Changes__Outcome outcome, bool lacks_changes) {
        all->reader_count--;
        respond(all, RQ_TAKE(s->reader, NULL), outcome, lacks_changes);
        s->continuation = all->last_continuation;
        if (outcome != RQ__CHANGES__OUTCOME__READ) {
                change_merge_done(&s->merge);
                *s = (stream) {0};
        }
}

/* --- what a round reads ----------------------------------------------------------------------- */

static bool is_wanted(const merged_readers *all, const char *name) {
        return fnmatch(all->running->message->databases, name, 0) == 0;
}

static rq_err add_source(merge_round *round, merge_source source, const char *name) {
        memcpy(source.name, name, strlen(name) + 1);
        const rq_err r = rq_buf_append(&round->sources, &source, sizeof source);
        if (r < 0)
                (void) change_log_free(source.log);
        return r;
}

/* published: gets the PUBLISH events, by number. A purged database is a source without changes, up to its last DROP. */
static rq_err add_events(merged_readers *all, rq_table *published) {
        RQ_CLEANUP(rq_table_done) rq_table purged = {0};
        const database_catalog *c = router_catalog(all->store->router);
        merge_round *round = &all->round;
        rq_err r = RQ_OK;
        for (size_t i = catalog_event_count(c); i-- > 0 && r >= 0;) {
                const catalog_event *e = catalog_event_at(c, i);
                if (e->index < round->position.index)
                        break;
                if (!is_wanted(all, e->name))
                        continue;
                r = rq_buf_append(&round->events, e, sizeof *e);
                if (r >= 0 && e->operation == RQ__CATALOG_CHANGE__OPERATION__PUBLISH)
                        r = rq_table_put(published, e->number, (void *) e);
                if (r < 0 || catalog_find(c, e->number) != NULL || rq_table_get(&purged, e->number) != NULL)
                        continue;
                r = rq_table_put(&purged, e->number, (void *) e);
                if (r >= 0)
                        r = add_source(round, (merge_source) { .number = e->number, .first_index = e->number + 1,
                                                               .last_index = e->index - 1, .is_purged = true },
                                       e->name);
        }
        return r;
}

static rq_err add_creation(merge_round *round, const catalog_entry *e) {
        catalog_event event = { .index = e->number, .number = e->number,
                                .operation = e->is_fork ? RQ__CATALOG_CHANGE__OPERATION__FORK
                                                        : RQ__CATALOG_CHANGE__OPERATION__CREATE };
        memcpy(event.name, e->name, sizeof event.name);
        return rq_buf_append(&round->events, &event, sizeof event);
}

/* The default database's history begins after the cluster's first write. That is no gap if the write created another
 * database, or if the stream begins with the oldest change. */
static uint64_t start_of_default(const merged_readers *all, database *d) {
        change_log *log = d != NULL ? database_changes(d) : NULL;
        const uint64_t oldest = log != NULL ? change_log_span_get(log).oldest : 0, from = all->round.position.index;
        if (from >= oldest || change_log_complete_after(log) != CHANGE_LOG_NO_PAST)
                return 0;
        return from <= 1 || catalog_find(router_catalog(all->store->router), oldest - 1) != NULL ? oldest - 1 : 0;
}

/* A staged database begins with its PUBLISH. */
static rq_err add_database(merged_readers *all, const catalog_entry *e, const char *name, const rq_table *published) {
        merge_round *round = &all->round;
        const registry_progress at = registry_progress_of(all->store->registry, e);
        const uint64_t from_index = round->position.index;
        if ((at.last_index < from_index && e->number < from_index && at.reached_index >= round->horizon_index) ||
            e->state == DATABASE_STAGED || !is_wanted(all, name))
                return RQ_OK;
        if (at.reached_index < round->horizon_index) {
                round->horizon_index = at.reached_index;
                (void) snprintf(all->stuck, sizeof all->stuck, "%s", at.is_stuck ? name : "");
        }
        const catalog_event *publish = rq_table_get(published, e->number);
        const bool is_new = publish == NULL && e->number >= from_index && e->number != DEFAULT_DATABASE;
        const rq_err r = is_new ? add_creation(round, e) : RQ_OK;
        if (r < 0 || at.last_index < from_index)
                return r;
        const uint64_t start_index = e->number == DEFAULT_DATABASE ? start_of_default(all, at.db)
                                     : publish != NULL             ? publish->index
                                                                   : e->number;
        return add_source(round, (merge_source) {
                .number = e->number, .first_index = start_index + 1,
                .last_index = at.last_index, .log = at.db != NULL ? change_log_hold(database_changes(at.db)) : NULL,
                .changed_index = at.db != NULL ? store_state_changed_index(&at.db->state) : 0,
        }, name);
}

static rq_err prepare_round(merged_readers *all) {
        RQ_CLEANUP(rq_table_done) rq_table published = {0};
        const store *st = all->store;
        const database_catalog *c = router_catalog(st->router);
        const change_ask *ask = all->running->reader->ask;
        const uint64_t last_index = all->running->message->last_index;
        all->stuck[0] = '\0';
        all->round = (merge_round) {
                .io = st->db->options.files.io ?: &files_io_kernel, .store_fd = st->db->options.folder_fd,
                .cluster = st->db->state.database_id, .lost_index = catalog_events_lost_index(c),
                .horizon_index = last_index != 0 && last_index < c->index ? last_index : c->index,
                .filter = ask->filter, .position = ask->from,
        };
        if (st->replacing || st->out)
                return RQ_EAGAIN;
        rq_err r = add_events(all, &published);
        if (r >= 0)
                r = add_database(all, registry_entry(st->registry, DEFAULT_DATABASE), DEFAULT_DATABASE_NAME,
                                 &published);
        for (size_t i = 0; i < c->count && r >= 0; i++)
                r = add_database(all, &c->entries[i], c->entries[i].name, &published);
        return r;
}

/* --- turns ------------------------------------------------------------------------------------ */

static uint64_t due_us_of(const merged_readers *all, const stream *s) {
        const uint64_t walk_us = all->reader_count * router_catalog(all->store->router)->count * PAUSE_DATABASE_US;
        return s->is_behind ? s->round_us : s->has_news ? s->round_us + PAUSE_US + walk_us : s->reader->ask->until_us;
}

static void schedule(void *arg) {
        merged_readers *all = arg;
        stream *first = NULL;
        for (stream *s = all->streams; s < all->streams + MERGED_STREAMS_MAX; s++)
                if (s->reader != NULL && (first == NULL || due_us_of(all, s) < due_us_of(all, first)))
                        first = s;
        if (first == NULL || all->running != NULL)
                return;
        const uint64_t now_us = rq_clock_mono_us(), due_us = due_us_of(all, first);
        if (due_us > now_us) {
                rq_timer_set(&all->timer, due_us - now_us);
                return;
        }
        all->running = first;
        first->has_news = false;
        all->result = prepare_round(all);
        pool_task_wake(&all->task);
}

static uint32_t run(void *arg) {
        merged_readers *all = arg;
        if (all->result >= 0)
                all->result = change_merge_run(&all->running->merge, &all->round);
        atomic_store(&all->is_done, true);
        rq_wake_signal(&all->wake);
        return POOL_TASK_SLEEP;
}

static void take_round(merged_readers *all, stream *s) {
        merge_round *round = &all->round;
        change_ask *ask = s->reader->ask;
        ask->from = round->position;
        s->round_us = rq_clock_mono_us();
        s->is_behind = round->position.index <= round->horizon_index;
        const bool is_complete = s->message->last_index != 0 && round->position.index > s->message->last_index;
        if (round->lines.size == 0 && !is_complete && s->round_us < ask->until_us)
                return;
        ask->lines = RQ_TAKE(round->lines, (rq_buf) {0});
        const bool is_stuck = ask->lines.size == 0 && !is_complete && !s->is_behind && all->stuck[0] != '\0';
        if (is_stuck)
                (void) rq_buf_printf(&ask->lines, "this node cannot apply the writes of the database %s: use another "
                                                  "node, and see rqctl status", all->stuck);
        end_request(all, s, is_stuck ? RQ__CHANGES__OUTCOME__REFUSED : RQ__CHANGES__OUTCOME__READ,
                    round->lacks_changes);
}

static void on_round_done(void *arg) {
        merged_readers *all = arg;
        if (!atomic_exchange(&all->is_done, false))
                return;
        stream *s = RQ_TAKE(all->running, NULL);
        if (all->result < 0 || s->is_cancelled || all->store->replacing)
                end_request(all, s, RQ__CHANGES__OUTCOME__RETRY, false);
        else
                take_round(all, s);
        merge_round_done(&all->round);
        schedule(all);
}

/* The registry is in the middle of taking a writer's output, so the round begins in a later turn of the loop. */
void merged_readers_applied(merged_readers *all) {
        for (stream *s = all->streams; all->reader_count > 0 && s < all->streams + MERGED_STREAMS_MAX; s++) {
                if (s->reader != NULL && !s->has_news) {
                        s->has_news = true;
                        rq_timer_set(&all->timer, 0);
                }
        }
}

/* --- readers ---------------------------------------------------------------------------------- */

/* The stream that this continues, or else an empty one. NULL: all slots are taken. */
static stream *stream_for(merged_readers *all, uint64_t continuation) {
        stream *oldest = NULL;
        for (stream *s = all->streams; s < all->streams + MERGED_STREAMS_MAX; s++) {
                if (s->reader == NULL && continuation != 0 && s->continuation == continuation)
                        return s;
                if (s->reader == NULL && (oldest == NULL || s->round_us < oldest->round_us))
                        oldest = s;
        }
        if (oldest != NULL) {
                change_merge_done(&oldest->merge);
                *oldest = (stream) {0};
        }
        return oldest;
}

void merged_readers_add(merged_readers *all, change_reader *reader, const Rq__ChangesRead *message) {
        static const thread_pool_options thread = { .name = "rq-merge", .threads_max = 1 };
        change_ask *ask = reader->ask;
        if (all->task.pool == NULL && thread_pool_new(&thread, &all->task.pool) < 0) {
                respond(all, reader, RQ__CHANGES__OUTCOME__RETRY, false);
        } else if (all->reader_count == MERGED_STREAMS_MAX) {
                (void) rq_buf_printf(&ask->lines, "this node has its limit of %d streams of all databases: use another "
                                                  "node", MERGED_STREAMS_MAX);
                respond(all, reader, RQ__CHANGES__OUTCOME__REFUSED, false);
        } else if (ask->newest) {
                ask->from = (change_cursor) { .index = routed_index(all) + 1 };
                respond(all, reader, RQ__CHANGES__OUTCOME__READ, false);
        } else {
                stream *s = stream_for(all, message->continuation);
                rq_assert(s != NULL);
                change_ask_settle_tables(ask);
                s->reader = reader;
                s->message = message;
                s->has_news = true;
                all->reader_count++;
                schedule(all);
        }
}

static void cancel(merged_readers *all, stream *s) {
        s->continuation = 0;
        s->is_cancelled = true;
        if (s->reader != NULL && s != all->running)
                end_request(all, s, RQ__CHANGES__OUTCOME__RETRY, false);
}

void merged_readers_cancel(merged_readers *all, change_reader *reader) {
        stream *s = all->streams;
        for (; s->reader != reader; s++)
                rq_assert(s + 1 < all->streams + MERGED_STREAMS_MAX);
        cancel(all, s);
}

void merged_readers_replaced(merged_readers *all) {
        for (stream *s = all->streams; s < all->streams + MERGED_STREAMS_MAX; s++)
                cancel(all, s);
}

/* --- life ------------------------------------------------------------------------------------- */

rq_err merged_readers_new(store *s, merged_reader_end *on_end, void *arg, merged_readers **ret_readers) {
        rq_loop *loop = rq_service_loop(s->service);
        merged_readers *all = malloc(sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        *all = (merged_readers) { .store = s, .on_end = on_end, .arg = arg, .wake.fd = -1,
                                  .task = { .run = run, .arg = all },
                                  .last_continuation = rq_clock_mono_us() }; /* above those of an earlier process */
        rq_err r = rq_wake_init(&all->wake, loop, on_round_done, all);
        if (r >= 0)
                r = rq_timer_init(&all->timer, loop, schedule, all);
        *ret_readers = r < 0 ? merged_readers_free(all) : all;
        return r;
}

merged_readers *merged_readers_free(merged_readers *all) {
        if (all == NULL)
                return NULL;
        pool_task_stop(&all->task);
        (void) thread_pool_free(all->task.pool);
        merge_round_done(&all->round);
        all->running = NULL;
        for (stream *s = all->streams; s < all->streams + MERGED_STREAMS_MAX; s++) {
                cancel(all, s);
                change_merge_done(&s->merge);
        }
        rq_timer_done(&all->timer);
        rq_wake_done(&all->wake);
        free(all);
        return NULL;
}
