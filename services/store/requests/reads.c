#include "requests/reads.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "base/sql_shape.h"
#include "execute/crash.h"
#include "requests/read_request.h"
#include "wire.h"

enum {
        REQUESTS_MAX       = 32768,              /* the gateway admits fewer: RESOURCE_READS */
        SPARES_MAX         = 64,
        LOOP_QUERY_BYTES   = 256 * 1024,         /* a larger query is decoded on a thread */
        FIRST_CREDIT_BYTES = 256 * 1024,         /* if the query says nothing */
        WAIT_US            = 10 * 1000 * 1000,   /* likewise */
        TURN_US            = 500,                /* how much of a turn of the loop may go to reads that run on it */
};
#define WAIT_US_MAX (UINT64_C(3600) * 1000 * 1000)

typedef struct large_query {
        rq_job job;
        read_request *request;
        read_ask ask;
        const Rq__Request *query; /* NULL: it can't be decoded */
        uint8_t bytes[];
} large_query;

void read_free(reads *r, read_request *q) {
        rq_assert(q->wait.in == NULL && !q->in_pool && q->decoding == NULL);
        request_remove(&q->base);
        registry_release(&q->use);
        if (q->archive != NULL) {
                rq_list_remove(&q->archive_node);
                (void) archive_source_free(q->archive);
        }
        r->stats.count--;
        if (r->spare_count < SPARES_MAX) {
                rq_arena_reset(q->arena);
                q->next_spare = r->spares;
                r->spares = q;
                r->spare_count++;
                return;
        }
        (void) rq_arena_free(q->arena);
        free(q);
}

static read_request *request_new(reads *r) {
        read_request *q = r->spares;
        if (q != NULL) {
                rq_arena *arena = q->arena;
                r->spares = q->next_spare;
                r->spare_count--;
                *q = (read_request) { .arena = arena };
        } else {
                q = calloc(1, sizeof *q);
                if (q != NULL && (q->arena = rq_arena_new()) == NULL) {
                        free(q);
                        q = NULL;
                }
        }
        if (q == NULL)
                return NULL;
        q->base.kind = REQUEST_READ;
        r->stats.count++;
        return q;
}

static rq_bytes user_of(const Rq__Request *query) {
        const rq_bytes user = request_rights(query).size > 0
                                      ? access_subject_name(rights_decode(request_rights(query)).user)
                                      : request_user(query);
        return user.size > 0 ? user : rq_bytes_text("none");
}

/* Refuses a query that has ended this process. It would take the service from all others each time
 * it runs. The gateway has sent it again by itself, or a client has. */
static void refuse_deadly(reads *r, gateway *gw, uint64_t id, const Rq__Request *query) {
        enum { SHOWN_BYTES = 120 };
        char shape[SQL_SHAPE_BYTES_MAX], text[300];
        uint32_t more;
        const Rq__Statement *first = query->statements[0];
        sql_shape(rq_bytes_of(first->sql.data, first->sql.len), shape);
        const rq_bytes user = user_of(query);
        if (rq_log_allowed(&r->limit_deadly, &more))
                rq_log_warning("A read has ended this service, and is refused until it is restarted (%u more): %s "
                               "(user: %.*s)", more, shape, (int) user.size, (const char *) user.data);
        (void) snprintf(text, sizeof text, "this query ends the database service of the node, and isn't run again "
                                           "until that is restarted: %.*s", SHOWN_BYTES, shape);
        reads_send_refusal(r, gw, id, RQ__REQUEST_FAILED__REASON__INVALID, text);
}

/* False: the request can't run here, and was refused. */
static bool admit(reads *r, gateway *gw, uint64_t id, const Rq__Request *query) {
        if (!request_is_valid(query))
                reads_send_refusal(r, gw, id, RQ__REQUEST_FAILED__REASON__INVALID,
                                   "rq-store doesn't know this kind of request: upgrade all services of the node");
        else if (crash_is_known(files_notes(r->main->files), query))
                refuse_deadly(r, gw, id, query);
        else
                return true;
        return false;
}

/* --- running ------------------------------------------------------------------- */

typedef struct here { reads *reads; const read_request *request; } here;

static void on_answer(void *arg, uint64_t index, rq_bytes json, const result_status *status) {
        const here *h = arg;
        read_send_piece(h->reads, h->request, &(result_header) { .index = index, .last = true, .status = *status },
                        json);
}

static void on_turn_end(void *arg) {
        reads *r = arg;
        r->turn_us = 0;
}

/* Runs the read on the loop's thread, which saves two wake-ups. If that takes more than a little,
 * the read goes to the threads, of which there may be many. */
static bool run_here(reads *r, read_request *q) {
        if (r->turn_us >= TURN_US || !read_job_may_be_quick(&q->job))
                return false;
        rq_task_post(&r->turn_end);
        uint64_t start_us = rq_clock_mono_us();
        const bool done = read_job_try(r->pool, &q->job, on_answer, &(here) { r, q });
        const uint64_t now_us = rq_clock_mono_us();
        r->turn_us += now_us - start_us;
        if (done)
                rq_histogram_add(&r->took, 1000 * (now_us - q->job.asked_us));
        return done;
}

/* A transaction can always be rolled back. */
bool read_has_stale_rights(const reads *r, const Rq__Request *query) {
        return request_rights(query).size > 0 && router_rights_are_stale(r->router, request_rights(query)) &&
               (query->interactive == NULL || query->interactive->step != RQ__INTERACTIVE__STEP__ROLLBACK);
}

void read_run(reads *r, read_request *q) {
        if (read_has_stale_rights(r, q->job.query)) {
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__STALE_RIGHTS, ACCESS_STALE_TEXT);
                return;
        }
        if (q->archive != NULL)
                q->job.archive = archive_source_job(q->archive, q->job.database);
        if (run_here(r, q)) {
                r->stats.started++;
                read_free(r, q);
                return;
        }
        const bool waits = read_pool_submit(r->pool, &q->job);
        q->in_pool = true;
        r->running++;
        read_mirror_runs(r, q);
        r->stats.started++;
        if (waits && !r->tending) {
                r->tending = true;
                rq_timer_set(&r->tend, READ_TEND_US);
        }
}

static void on_tend(void *arg) {
        reads *r = arg;
        r->tending = read_pool_tend(r->pool);
        if (r->tending)
                rq_timer_set(&r->tend, READ_TEND_US);
}

/* True: no read is served now, and this one was refused. */
static inline bool refuses_all(reads *r, gateway *gw, uint64_t id) {
        if (r->stopping)
                reads_send_refusal(r, gw, id, RQ__REQUEST_FAILED__REASON__STOPPING, READ_STOPPING_TEXT);
        else if (r->refusal != NULL)
                reads_send_refusal(r, gw, id, RQ__REQUEST_FAILED__REASON__STORE_FAILED, r->refusal);
        else
                return false;
        return true;
}

static void begin(reads *r, read_request *q, const read_ask *ask, const Rq__Request *query) {
        if (!admit(r, q->base.gateway, ask->request_id, query)) {
                read_free(r, q);
                return;
        }
        uint64_t timeout_us = ask->timeout_us > 0 ? ask->timeout_us : query->timeout_us;
        if (timeout_us == 0)
                timeout_us = WAIT_US;
        q->database = query->database;
        q->job.query = query;
        q->asks_router = query->database != DEFAULT_DATABASE || query->kind == RQ__REQUEST__KIND__CATALOG ||
                         query->wait == RQ__REQUEST__WAIT__EVERY_DATABASE || request_rights(query).size > 0 ||
                         read_exports_archive(query);
        const database *d = query->interactive != NULL ? registry_running(r->registry, q->database) : NULL;
        if (d != NULL)
                transactions_note_arrival(d->transactions, query);
        if (request_export_content(query) == RQ__EXPORT__CONTENT_PAGES)
                read_note_mirror(q);
        q->job.credit = query->credit_bytes > 0 ? query->credit_bytes : FIRST_CREDIT_BYTES;
        q->index = ask->index > query->min_index ? ask->index : query->min_index;
        q->ordered = ask->ordered;
        q->number = ++r->last_number;
        q->waits_for = ask->may_be_lowered ? query->wait : RQ__REQUEST__WAIT__COMMITTED;
        if ((q->waits_for == RQ__REQUEST__WAIT__READINESS || q->waits_for == RQ__REQUEST__WAIT__SYNC) &&
            q->database == DEFAULT_DATABASE)
                q->survey_index = q->index;
        q->behind_gate = !ask->ordered || r->gate_known;
        q->job.asked_us = rq_clock_mono_us();
        q->timeout_us = timeout_us > WAIT_US_MAX ? WAIT_US_MAX : timeout_us;
        if (read_advance(r, q, q->job.asked_us + q->timeout_us))
                reads_set_deadlines(r);
}

static void decode(rq_job *job) {
        large_query *large = RQ_LIST_ENTRY(job, large_query, job);
        large->query = request_decode(rq_arena_allocator(large->request->arena), large->ask.query);
}

/* To the rest of the store, the read arrives now. */
static void on_decoded(rq_job *job) {
        RQ_CLEANUP(rq_freep) large_query *large = RQ_LIST_ENTRY(job, large_query, job);
        read_request *q = large->request;
        reads *r = q->reads;
        q->decoding = NULL;
        if (q->base.gateway == NULL || refuses_all(r, q->base.gateway, q->base.id))
                read_free(r, q);
        else if (large->query == NULL)
                read_refuse(r, q, RQ__REQUEST_FAILED__REASON__INVALID, "rq-store cannot decode this request");
        else
                begin(r, q, &large->ask, large->query);
}

static uint64_t database_of(rq_bytes query) {
        enum { DATABASE_FIELD = 22 };
        uint32_t field;
        uint64_t number = 0;
        rq_bytes bytes;
        for (size_t at = 0; at < query.size && wire_get_field(query, &at, &field, &number, &bytes);)
                if (field == DATABASE_FIELD)
                        return number;
        return DEFAULT_DATABASE;
}

/* False: memory is short. */
static bool decode_later(reads *r, read_request *q, const read_ask *ask) {
        large_query *large = q->decoding = malloc(sizeof *large + ask->query.size);
        if (large == NULL)
                return false;
        *large = (large_query) { .job = { .run = decode, .done = on_decoded }, .request = q, .ask = *ask };
        large->ask.query.data = memcpy(large->bytes, ask->query.data, ask->query.size);
        rq_background_start(r->decoder, &large->job, database_of(ask->query));
        return true;
}

rq_err reads_start(reads *r, gateway *gw, const read_ask *ask) {
        if (request_find(gw, ask->request_id) != NULL || refuses_all(r, gw, ask->request_id))
                return RQ_OK;
        read_request *q = r->stats.count < REQUESTS_MAX ? request_new(r) : NULL;
        if (q == NULL) {
                reads_send_refusal(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                                   "too many reads are under way");
                return RQ_OK;
        }
        if (request_add(&q->base, gw, ask->request_id) < 0) {
                reads_send_refusal(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__OVERLOADED, "out of memory");
                read_free(r, q);
                return RQ_OK;
        }
        q->reads = r;
        if (ask->query.size > LOOP_QUERY_BYTES && decode_later(r, q, ask))
                return RQ_OK;
        const Rq__Request *query = request_decode(rq_arena_allocator(q->arena), ask->query);
        if (query == NULL) {
                read_free(r, q);
                return RQ_EPROTO;
        }
        begin(r, q, ask, query);
        return RQ_OK;
}

/* --- credits and cancelling ------------------------------------------------------------ */

void reads_credit(reads *r, request *req, uint64_t bytes) {
        read_request *q = RQ_LIST_ENTRY(req, read_request, base);
        if (q->in_pool)
                read_pool_credit(r->pool, &q->job, bytes);
        else if (__builtin_add_overflow(q->job.credit, bytes, &q->job.credit))
                q->job.credit = UINT64_MAX;
}

static void leave_pool(reads *r, read_request *q) {
        q->in_pool = false;
        r->running--;
        read_mirror_has_run(r, q);
}

void reads_cancel(reads *r, request *req) {
        read_request *q = RQ_LIST_ENTRY(req, read_request, base);
        r->stats.cancelled++;
        request_remove(&q->base);
        if (q->decoding != NULL) {
                if (rq_background_cancel(r->decoder, &q->decoding->job))
                        on_decoded(&q->decoding->job);
                return;
        }
        if (q->wait.in != NULL)
                wait_applied_remove(q->wait.in, &q->wait);
        if (q->in_pool && !read_pool_cancel(r->pool, &q->job))
                return; /* its last event frees it */
        if (q->in_pool)
                leave_pool(r, q);
        read_free(r, q);
}

void reads_orphan(reads *r, request *req) {
        const read_request *q = RQ_LIST_ENTRY(req, read_request, base);
        const database *d = q->decoding == NULL ? registry_running(r->registry, q->database) : NULL;
        if (d != NULL && q->job.query != NULL)
                transactions_note_orphan(d->transactions, q->job.query);
        reads_cancel(r, req);
}

/* --- what the pool says ----------------------------------------------------------- */

static void on_events(void *arg) {
        reads *r = arg;
        for (read_event *e = read_pool_take(r->pool), *next; e != NULL; e = next) {
                next = e->next;
                read_request *q = RQ_LIST_ENTRY(e->job, read_request, job);
                const bool continues = q->archive != NULL && e->kind == READ_LAST && q->base.gateway != NULL;
                if (q->base.gateway != NULL && !continues)
                        read_send_event(r, q, e);
                read_mirror_event(r, q, e);
                if (continues) {
                        leave_pool(r, q);
                        read_continue_archive(r, q, NULL, q->job.archive->is_damaged);
                } else if (e->kind != READ_PIECE) {
                        rq_histogram_add(&r->took, 1000 * (rq_clock_mono_us() - q->job.asked_us));
                        leave_pool(r, q);
                        read_free(r, q);
                }
                read_event_free(e);
        }
}

/* --- life --------------------------------------------------------------------------- */

rq_err reads_new(rq_loop *loop, router *databases, uint32_t threads_max, reads **ret_reads) {
        reads *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (reads) { .router = databases, .registry = router_registry(databases), .wake.fd = -1 };
        rq_random_bytes(&r->last_number, sizeof r->last_number);
        r->last_number >>= 1; /* it never wraps */
        r->main = registry_default(r->registry);
        rq_list_init(&r->archives);
        rq_err e = rq_wake_init(&r->wake, loop, on_events, r);
        if (e >= 0)
                e = reads_init_waits(r, loop);
        if (e >= 0)
                e = rq_timer_init(&r->tend, loop, on_tend, r);
        if (e >= 0)
                e = rq_task_init(&r->turn_end, loop, on_turn_end, r);
        if (e >= 0)
                e = rq_timer_init(&r->mirrors.admit, loop, reads_admit_mirrors, r);
        if (e >= 0)
                e = rq_background_new(loop, "rq-decoder", &r->decoder);
        if (e >= 0)
                e = read_pool_new(read_job_run, threads_max, &r->wake, &r->pool);
        if (e < 0)
                return reads_free(r), e;
        *ret_reads = r;
        return RQ_OK;
}

void reads_tick(reads *r) {
        reads_wake_mirrors(r);
        if (!r->tending && r->pool != NULL)
                (void) read_pool_tend(r->pool);
}

void reads_stop(reads *r) {
        r->stopping = true;
        reads_refuse_waiting(r, RQ__REQUEST_FAILED__REASON__STOPPING, READ_STOPPING_TEXT);
}

void reads_refuse(reads *r, const char *why) {
        r->refusal = why;
        if (why != NULL)
                reads_refuse_waiting(r, RQ__REQUEST_FAILED__REASON__STORE_FAILED, why);
}

void reads_interrupt(reads *r) {
        if (r->pool != NULL)
                read_pool_interrupt(r->pool);
}

void reads_end_running(reads *r) {
        reads_cancel_archives(r);
        read_pool_interrupt(r->pool);
        while (r->running > 0 && read_pool_settle(r->pool))
                on_events(r);
}

uint32_t reads_count(const reads *r) { return r->stats.count; }

reads *reads_free(reads *r) {
        if (r == NULL)
                return NULL;
        r->decoder = rq_background_free(r->decoder); /* the gateways are gone, so all of its reads are cancelled */
        /* Events that nobody took are lost with the pool. What they would have freed was freed when
         * the gateways were removed, or is freed here. */
        if (r->pool != NULL)
                reads_end_running(r);
        r->pool = read_pool_free(r->pool);
        while (r->spares != NULL) {
                read_request *q = r->spares;
                r->spares = q->next_spare;
                (void) rq_arena_free(q->arena);
                free(q);
        }
        rq_timer_done(&r->deadlines);
        rq_timer_done(&r->tend);
        rq_task_done(&r->turn_end);
        rq_timer_done(&r->mirrors.admit);
        if (r->wake.fd >= 0)
                rq_wake_done(&r->wake);
        free(r);
        return NULL;
}

const rq_histogram *reads_took(const reads *r) { return &r->took; }

void reads_stats_get(reads *r, reads_stats *ret_stats) {
        *ret_stats = r->stats;
        for (read_wait w = 0; w < READ_WAITS; w++)
                ret_stats->waiting += r->waits[w].count;
        if (r->pool != NULL)
                read_pool_stats_get(r->pool, &ret_stats->pool);
}
