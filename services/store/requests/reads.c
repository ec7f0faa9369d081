#include "requests/reads.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "arena.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "base/sql_shape.h"
#include "core/wait_applied.h"
#include "execute/crash.h"
#include "log/log.h"
#include "read/read_job.h"
#include "registry/archive_source.h"
#include "request.h"
#include "requests/messages.h"

enum {
        REQUESTS_MAX       = 16384,
        SPARES_MAX         = 64,
        FIRST_CREDIT_BYTES = 256 * 1024,         /* if the query says nothing */
        WAIT_US            = 10 * 1000 * 1000,   /* likewise */
        TURN_US            = 500,                /* how much of a turn of the loop may go to reads that run on it */
        /* After so long without a word of consensus, level none is served anyway. */
        ALONE_US           = 3 * 1000 * 1000,
};
#define WAIT_US_MAX (UINT64_C(3600) * 1000 * 1000)

static const char stopping_text[] = "this node is stopping";
static const char replaced_text[] = "the database was replaced while this read ran, try again";

typedef struct read_request {
        request base;
        wait_item wait;
        read_job job;
        database_use use;         /* of a named database */
        archive_source *archive;  /* of an archive that has begun: the request runs once for each of its databases */
        rq_list archive_node;
        uint64_t timeout_us;      /* for each of those */
        reads *reads;
        rq_arena *arena;
        uint64_t index;
        bool in_pool, behind_gate;
        bool asks_router;         /* it concerns more than the default database */
        bool ordered;             /* consensus has said what it is to see */
        uint64_t number;
        Rq__Request__Wait waits_for;
        struct read_request *next_spare;
} read_request;

struct reads {
        rq_log_limit limit_deadly;
        volatile uint64_t *notes; /* what ended earlier runs (execute/crash.h) */
        read_pool *pool;
        rq_wake wake;
        rq_timer deadlines, tend;
        rq_task turn_end;
        uint64_t turn_us;            /* what reads have taken of this turn */
        bool tending, stopping, paused;
        const char *refusal;         /* why no read is served; NULL: they are served */
        uint32_t running, running_named; /* the number of reads at the pool; and those of named databases among them */
        router *router;
        rq_list archives;

        uint64_t last_number, last_database;
        bool last_awaits_horizon;
        uint64_t delivered_index;    /* everything up to here is applied, and its results are on their way */
        wait_applied paused_ones;    /* reads that are ready but wait until the files are open again */
        bool disk_full;
        wait_applied waiting, gated; /* gated: until the gate's index is known */
        wait_applied unrouted;       /* until the router has reached their index */
        wait_applied everywhere;     /* until all databases have */
        wait_applied named;          /* until their use has news; in this list only for their deadline */
        bool gate_known, alone;
        uint64_t gate_index, alone_at_us;

        rq_histogram took;           /* reads, from their arrival to the end of their answer */
        read_request *spares;
        uint32_t spare_count;
        reads_stats stats;
};

static void request_free(reads *r, read_request *q) {
        rq_assert(q->wait.in == NULL && !q->in_pool);
        request_remove(&q->base);
        if (q->asks_router)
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

static const char full_text[] = "this node can't apply what the read asks for; others may have space";

static void refuse(reads *r, gateway *gw, uint64_t id, Rq__RequestFailed__Reason reason, const char *text) {
        r->stats.refused++;
        send_failed(gw->link, id, RQ__REQUEST_FAILED__OUTCOME__REFUSED, reason, 0, text);
}

static void refuse_and_free(reads *r, read_request *q, Rq__RequestFailed__Reason reason, const char *text) {
        refuse(r, q->base.gateway, q->base.id, reason, text);
        request_free(r, q);
}

/* Refuses a query that has ended this process. It would take the service from all others each time
 * it runs. The gateway has sent it again by itself, or a client has. */
static void refuse_deadly(reads *r, gateway *gw, uint64_t id, const Rq__Request *query) {
        enum { SHOWN_BYTES = 120 };
        char shape[SQL_SHAPE_BYTES_MAX], text[300];
        uint32_t more;
        const Rq__Statement *first = query->statements[0];
        sql_shape(rq_bytes_of(first->sql.data, first->sql.len), shape);
        const rq_bytes user = request_user(query).size > 0 ? request_user(query) : rq_bytes_text("none");
        if (rq_log_allowed(&r->limit_deadly, &more))
                rq_log_warning("A read has ended this service, and is refused until it is restarted (%u more): %s "
                               "(user: %.*s)", more, shape, (int) user.size, (const char *) user.data);
        (void) snprintf(text, sizeof text, "this query ends the database service of the node, and isn't run again "
                                           "until that is restarted: %.*s", SHOWN_BYTES, shape);
        refuse(r, gw, id, RQ__REQUEST_FAILED__REASON__INVALID, text);
}

/* False: the request can't run here, and was refused. */
static bool admit(reads *r, gateway *gw, uint64_t id, const Rq__Request *query) {
        if (!request_is_valid(query))
                refuse(r, gw, id, RQ__REQUEST_FAILED__REASON__INVALID,
                       "rq-store doesn't know this kind of request: upgrade all services of the node");
        else if (crash_is_known(r->notes, query))
                refuse_deadly(r, gw, id, query);
        else
                return true;
        return false;
}

/* --- waiting and running ------------------------------------------------------- */

static void send_window_piece(reads *r, read_request *q, read_event *e) {
        gateway *gw = q->base.gateway;
        const result_header piece = { .index = e->index, .window = e->window_fd >= 0, .window_at = e->window_at,
                                      .window_bytes = e->size };
        if (piece.window && ipc_link_pass_fd(gw->link, RQ_TAKE(e->window_fd, -1)) < 0) {
                refuse(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__OVERLOADED, "too many backups begin at a time");
                reads_cancel(r, &q->base);
                return;
        }
        r->stats.sent_bytes += e->size;
        send_result(gw->link, q->base.id, &piece, (rq_bytes) {0});
}

static void send_piece(reads *r, const read_request *q, const result_header *header, rq_bytes json) {
        r->stats.sent_bytes += json.size;
        send_result(q->base.gateway->link, q->base.id, header, json);
}

typedef struct here { reads *reads; const read_request *request; } here;

static void on_answer(void *arg, uint64_t index, rq_bytes json, const result_status *status) {
        const here *h = arg;
        send_piece(h->reads, h->request, &(result_header) { .index = index, .last = true, .status = *status }, json);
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

static read_request *of_wait(wait_item *item) { return RQ_LIST_ENTRY(item, read_request, wait); }

/* A transaction can always be rolled back. */
static bool has_stale_rights(const reads *r, const Rq__Request *query) {
        return request_rights(query).size > 0 && router_rights_are_stale(r->router, request_rights(query)) &&
               (query->interactive == NULL || query->interactive->step != RQ__INTERACTIVE__STEP__ROLLBACK);
}

static void run_now(reads *r, read_request *q) {
        bool waits;
        if (has_stale_rights(r, q->job.query)) {
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__STALE_RIGHTS, ACCESS_STALE_TEXT);
                return;
        }
        if (q->archive != NULL)
                q->job.archive = archive_source_job(q->archive, q->job.database);
        if (run_here(r, q)) {
                r->stats.started++;
                request_free(r, q);
                return;
        }
        if (read_pool_submit(r->pool, &q->job, &waits) < 0) {
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED, "too many reads are waiting");
                return;
        }
        q->in_pool = true;
        r->running++;
        r->running_named += q->job.readers != NULL;
        r->stats.started++;
        if (waits && !r->tending) {
                r->tending = true;
                rq_timer_set(&r->tend, READ_TEND_US);
        }
}

#define ALL_WAITING(r) { &(r)->waiting, &(r)->gated, &(r)->paused_ones, &(r)->unrouted, &(r)->everywhere, &(r)->named }

static void set_deadlines(reads *r) {
        const wait_applied *lists[] = ALL_WAITING(r);
        uint64_t next_us = UINT64_MAX;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                if (lists[i]->count > 0 && wait_applied_next_deadline(lists[i]) < next_us)
                        next_us = wait_applied_next_deadline(lists[i]);
        if (!r->gate_known && !r->alone && r->alone_at_us < next_us && r->gated.count > 0)
                next_us = r->alone_at_us;
        if (next_us == UINT64_MAX) {
                rq_timer_cancel(&r->deadlines);
                return;
        }
        uint64_t now_us = rq_clock_mono_us();
        rq_timer_set(&r->deadlines, next_us > now_us ? next_us - now_us : 0);
}

/* While the disk is full, nobody knows when the gate's index is applied. Level none is served from
 * what is here then, as without a word of consensus. */
static bool may_pass(const reads *r, const read_request *q) {
        return r->disk_full && !q->ordered && r->alone_at_us != UINT64_MAX;
}

/* Sends a document of bounded size without waiting for credit. end: the header of its last chunk. */
static void send_whole(reads *r, const read_request *q, const result_header *end, rq_bytes bytes) {
        while (bytes.size > READ_PIECE_BYTES_MAX) {
                send_piece(r, q, &(result_header) { .index = end->index },
                           rq_bytes_of(bytes.data, READ_PIECE_BYTES_MAX));
                bytes = rq_bytes_of(bytes.data + READ_PIECE_BYTES_MAX, bytes.size - READ_PIECE_BYTES_MAX);
        }
        if (bytes.size > 0 || end->last)
                send_piece(r, q, end, bytes);
}

static void answer_catalog(reads *r, read_request *q) {
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        const database_catalog *c = router_catalog(r->router);
        if (catalog_pack_query(c, q->job.query->catalog, &packed) < 0) {
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED, "out of memory");
                return;
        }
        send_whole(r, q, &(result_header) { .index = c->index, .last = true }, rq_buf_bytes(&packed));
        r->stats.started++;
        request_free(r, q);
}

static const char damaged_text[] = "this node cannot use the database: see the log of rq-store";

static bool advance(reads *r, read_request *q, uint64_t deadline_us);

static bool exports_archive(const Rq__Request *query) {
        return request_export_content(query) == RQ__EXPORT__CONTENT_ARCHIVE;
}

static uint64_t database_of(const read_request *q) {
        return q->archive != NULL ? archive_source_entry(q->archive)->number : q->job.query->database;
}

static bool is_automatic_backup(const read_request *q) {
        return q->base.gateway != NULL && ipc_link_role(q->base.gateway->link) == IPC_BACKUP;
}

/* Slow downloads must not stop automatic backups, so one cut is for those. */
static bool may_take_cut(const reads *r, const read_request *q) {
        size_t downloads = 0;
        for (rq_list *node = r->archives.next; node != &r->archives; node = node->next)
                downloads += !is_automatic_backup(RQ_LIST_ENTRY(node, read_request, archive_node));
        return downloads + 1 < CUTS_MAX || is_automatic_backup(q);
}

/* True: it waits. */
static bool begin_archive(reads *r, read_request *q, uint64_t deadline_us) {
        const rq_err e = may_take_cut(r, q) ? archive_source_new(r->router, q->job.database->options.applier.cuts,
                                                                 q->job.query->exported->archive, &q->archive)
                                            : RQ_EFULL;
        if (e < 0) {
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                                e == RQ_EFULL ? "too many backups of all databases are under way" : "out of memory");
                return false;
        }
        rq_list_append(&r->archives, &q->archive_node);
        q->index = archive_source_index(q->archive);
        q->waits_for = RQ__REQUEST__WAIT__COMMITTED;
        return advance(r, q, deadline_us);
}

/* Continues with the next database. unusable: as for archive_source_next(). */
static void continue_archive(reads *r, read_request *q, const char *unusable) {
        RQ_CLEANUP(rq_buf_done) rq_buf out = {0};
        registry_release(&q->use);
        const rq_err e = archive_source_next(q->archive, unusable, &out);
        if (e < 0) {
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                                e == RQ_ECORRUPT ? (const char *) out.data : "out of memory");
                return;
        }
        result_header end = { .index = q->index, .last = archive_source_entry(q->archive) == NULL };
        if (end.last && archive_source_is_partial(q->archive))
                end.status.error = ERROR_SQLITE_CORRUPT;
        send_whole(r, q, &end, rq_buf_bytes(&out));
        if (end.last)
                request_free(r, q);
        else if (r->stopping)
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__STOPPING, stopping_text);
        else if (r->refusal != NULL)
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, r->refusal);
        else if (advance(r, q, rq_clock_mono_us() + q->timeout_us))
                set_deadlines(r);
}

/* For a reason that concerns only the request's database. */
static void refuse_database(reads *r, read_request *q, Rq__RequestFailed__Reason reason, const char *text) {
        if (q->archive != NULL)
                continue_archive(r, q, text);
        else
                refuse_and_free(r, q, reason, text);
}

static void on_use_event(database_use *use, use_event event) {
        read_request *q = RQ_LIST_ENTRY(use, read_request, use);
        reads *r = q->reads;
        if (q->in_pool) {
                if (event == USE_EVICT)
                        read_pool_interrupt_database(r->pool, q->job.database);
                else if (event == USE_FAILED)
                        registry_release(use);
                return;
        }
        if (event == USE_NEWS && !registry_is_applied(use, q->wait.index) && registry_blocked_by(use) == RQ_OK)
                return;
        wait_applied_remove(q->wait.in, &q->wait);
        if (event == USE_FAILED)
                refuse_database(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, damaged_text);
        else
                (void) advance(r, q, q->wait.deadline_us);
}

/* False: it was refused. */
static bool begin_use(reads *r, read_request *q) {
        const catalog_entry *entry = q->archive != NULL ? archive_source_entry(q->archive)
                                                        : catalog_find(router_catalog(r->router), database_of(q));
        q->reads = r;
        q->use.on_event = on_use_event;
        const rq_err e = entry != NULL && entry->state == DATABASE_LIVE
                                 ? registry_use_entry(router_registry(r->router), entry, &q->use)
                                 : RQ_ENOENT;
        if (e == RQ_ENOENT)
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__NO_DATABASE, "no such database");
        else if (e == RQ_EIO)
                refuse_database(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, damaged_text);
        else if (e < 0)
                refuse_database(r, q, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                                "too many reads of this database are under way");
        return e >= 0;
}

/* The router has reached the index. No read runs before the entry that created its database. */
static bool advance_named(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        if (q->use.slot == NULL && !begin_use(r, q))
                return false;
        if (index < q->job.query->database)
                index = q->job.query->database;
        const bool is_applied = registry_is_applied(&q->use, index);
        database *d = is_applied ? registry_enter(&q->use) : NULL;
        if (!is_applied && r->disk_full) {
                refuse_database(r, q, RQ__REQUEST_FAILED__REASON__DISK_FULL, full_text);
                return false;
        }
        if (d == NULL && registry_blocked_by(&q->use) != RQ_OK) {
                const bool is_full = registry_blocked_by(&q->use) == RQ_ENOSPC;
                refuse_database(r, q,
                                is_full ? RQ__REQUEST_FAILED__REASON__DISK_FULL
                                        : RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                                "this node cannot copy or open the database yet: see the log of rq-store");
                return false;
        }
        if (d == NULL) {
                wait_applied_add(&r->named, &q->wait, index, deadline_us);
                return true;
        }
        /* The log may continue beyond the database's last entry, and its state there is the same. */
        Rq__Moment *as_of = q->job.query->as_of;
        if (as_of != NULL && as_of->index > d->state.index && as_of->index <= router_catalog(r->router)->index &&
            registry_is_applied(&q->use, as_of->index))
                as_of->index = d->state.index;
        q->job.database = d;
        q->job.readers = registry_readers(&q->use);
        transactions_note_arrival(d->transactions, q->job.query);
        run_now(r, q);
        return false;
}

/* True: it has to wait, and does. */
static bool waits_for_router(reads *r, read_request *q, uint64_t index, uint64_t deadline_us) {
        if (router_catalog(r->router)->index < index)
                wait_applied_add(&r->unrouted, &q->wait, index, deadline_us);
        else if (q->job.query->wait == RQ__REQUEST__WAIT__EVERY_DATABASE && router_applied_index(r->router) < index)
                wait_applied_add(&r->everywhere, &q->wait, index, deadline_us);
        return q->wait.in != NULL;
}

/* Puts q where it belongs now: behind the gate, behind its index, or at the pool. True: it waits. */
static bool advance(reads *r, read_request *q, uint64_t deadline_us) {
        const uint64_t index = q->behind_gate && r->gate_known && q->index < r->gate_index && !may_pass(r, q)
                                       ? r->gate_index
                                       : q->index;
        if (q->behind_gate && !r->gate_known && !r->alone) {
                wait_applied_add(&r->gated, &q->wait, 0, deadline_us);
                return true;
        }
        if (q->asks_router) {
                if (waits_for_router(r, q, index, deadline_us))
                        return true;
                if (q->archive == NULL && exports_archive(q->job.query))
                        return begin_archive(r, q, deadline_us);
                if (database_of(q) != DEFAULT_DATABASE)
                        return advance_named(r, q, index, deadline_us);
                if (q->job.query->kind == RQ__REQUEST__KIND__CATALOG) {
                        answer_catalog(r, q);
                        return false;
                }
        }
        if (r->delivered_index < index) {
                if (r->disk_full) {
                        refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__DISK_FULL, full_text);
                        return true;
                }
                wait_applied_add(&r->waiting, &q->wait, index, deadline_us);
                return true;
        }
        if (r->paused) {
                wait_applied_add(&r->paused_ones, &q->wait, 0, deadline_us);
                return true;
        }
        run_now(r, q);
        return false;
}

static void open_gate(reads *r) {
        wait_item *item;
        while ((item = wait_applied_ready(&r->gated, UINT64_MAX)) != NULL)
                (void) advance(r, of_wait(item), item->deadline_us);
        set_deadlines(r);
}

static void refuse_unapplied(reads *r, read_request *q) {
        char text[160] = "timed out waiting until this node has applied what the read asks for";
        const uint64_t running = applier_running_index(q->job.database->applier);
        const size_t size = strlen(text);
        if (running != 0)
                (void) snprintf(text + size, sizeof text - size, ": the write at index %llu is still running",
                                (unsigned long long) running);
        refuse_database(r, q, RQ__REQUEST_FAILED__REASON__TIMEOUT, text);
}

static void refuse_late(reads *r, wait_applied *list, uint64_t now_us) {
        char text[160];
        for (wait_item *item; (item = wait_applied_expired(list, now_us)) != NULL;) {
                read_request *q = of_wait(item);
                (void) snprintf(text, sizeof text, "timed out waiting until %s",
                                q->use.slot != NULL ? registry_waits_for(&q->use)
                                                    : "this node has applied what the read asks for");
                refuse_database(r, q, RQ__REQUEST_FAILED__REASON__TIMEOUT, text);
        }
}

static void on_deadlines(void *arg) {
        reads *r = arg;
        uint64_t now_us = rq_clock_mono_us();
        wait_item *item;
        if (!r->gate_known && !r->alone && now_us >= r->alone_at_us) {
                r->alone = true;
                rq_log_notice("No word from rq-consensus: serving reads of level none from what is here");
                open_gate(r);
        }
        while ((item = wait_applied_expired(&r->waiting, now_us)) != NULL)
                refuse_unapplied(r, of_wait(item));
        while ((item = wait_applied_expired(&r->paused_ones, now_us)) != NULL)
                refuse_and_free(r, of_wait(item), RQ__REQUEST_FAILED__REASON__TIMEOUT,
                                "timed out waiting until this node's database is replaced");
        while ((item = wait_applied_expired(&r->gated, now_us)) != NULL)
                refuse_and_free(r, of_wait(item), RQ__REQUEST_FAILED__REASON__TIMEOUT,
                                "timed out waiting until this node knows what is committed");
        refuse_late(r, &r->unrouted, now_us);
        refuse_late(r, &r->everywhere, now_us);
        refuse_late(r, &r->named, now_us);
        set_deadlines(r);
}

static void on_tend(void *arg) {
        reads *r = arg;
        r->tending = read_pool_tend(r->pool);
        if (r->tending)
                rq_timer_set(&r->tend, READ_TEND_US);
}

static bool may_be_lowered(const read_request *q) {
        return q->waits_for == RQ__REQUEST__WAIT__VISIBLE || q->waits_for == RQ__REQUEST__WAIT__READINESS;
}

rq_err reads_start(reads *r, gateway *gw, const read_ask *ask) {
        if (request_find(gw, ask->request_id) != NULL)
                return RQ_OK;
        if (r->stopping) {
                refuse(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__STOPPING, stopping_text);
                return RQ_OK;
        }
        if (r->refusal != NULL) {
                refuse(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__STORE_FAILED, r->refusal);
                return RQ_OK;
        }
        read_request *q = r->stats.count < REQUESTS_MAX ? request_new(r) : NULL;
        if (q == NULL) {
                refuse(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__OVERLOADED, "too many reads are under way");
                return RQ_OK;
        }
        const Rq__Request *query = request_decode(rq_arena_allocator(q->arena), ask->query);
        if (query == NULL) {
                request_free(r, q);
                return RQ_EPROTO;
        }
        if (!admit(r, gw, ask->request_id, query)) {
                request_free(r, q);
                return RQ_OK;
        }
        if (request_add(&q->base, gw, ask->request_id) < 0) {
                refuse(r, gw, ask->request_id, RQ__REQUEST_FAILED__REASON__OVERLOADED, "out of memory");
                request_free(r, q);
                return RQ_OK;
        }

        uint64_t timeout_us = ask->timeout_us > 0 ? ask->timeout_us : query->timeout_us;
        if (timeout_us == 0)
                timeout_us = WAIT_US;
        q->job.database = ask->default_database;
        q->job.query = query;
        q->asks_router = query->database != DEFAULT_DATABASE || query->kind == RQ__REQUEST__KIND__CATALOG ||
                         query->wait == RQ__REQUEST__WAIT__EVERY_DATABASE || request_rights(query).size > 0 ||
                         exports_archive(query);
        if (query->database == DEFAULT_DATABASE)
                transactions_note_arrival(q->job.database->transactions, query);
        q->job.credit = query->credit_bytes > 0 ? query->credit_bytes : FIRST_CREDIT_BYTES;
        q->index = ask->index > query->min_index ? ask->index : query->min_index;
        q->ordered = ask->ordered;
        q->number = ++r->last_number;
        q->waits_for = ask->may_be_lowered ? query->wait : RQ__REQUEST__WAIT__COMMITTED;
        q->behind_gate = !ask->ordered || r->gate_known;
        q->job.asked_us = rq_clock_mono_us();
        r->last_database = query->database;
        r->last_awaits_horizon = may_be_lowered(q);
        q->timeout_us = timeout_us > WAIT_US_MAX ? WAIT_US_MAX : timeout_us;
        if (advance(r, q, q->job.asked_us + q->timeout_us))
                set_deadlines(r);
        else
                r->last_awaits_horizon = false;
        return RQ_OK;
}

void reads_applied(reads *r, uint64_t index) {
        wait_item *item;
        r->delivered_index = index;
        if (r->waiting.count == 0)
                return;
        while ((item = wait_applied_ready(&r->waiting, index)) != NULL)
                (void) advance(r, of_wait(item), item->deadline_us);
        set_deadlines(r);
}

static void advance_ready(reads *r, wait_applied *list, uint64_t index) {
        for (wait_item *item; (item = wait_applied_ready(list, index)) != NULL;)
                (void) advance(r, of_wait(item), item->deadline_us);
}

void reads_routed(reads *r) {
        if (r->unrouted.count == 0 && r->everywhere.count == 0)
                return;
        advance_ready(r, &r->unrouted, router_catalog(r->router)->index);
        if (r->everywhere.count > 0)
                advance_ready(r, &r->everywhere, router_applied_index(r->router));
        set_deadlines(r);
}

/* --- reads that need not wait for the commit index ------------------------------------ */

static read_request *of_index_node(rq_list *node) { return of_wait(RQ_LIST_ENTRY(node, wait_item, by_index)); }

uint64_t reads_last_number(const reads *r) { return r->last_number; }

bool reads_last_awaits_horizon(const reads *r, uint64_t *ret_database) {
        *ret_database = r->last_database;
        return r->last_awaits_horizon;
}

static bool awaits_horizon(const read_request *q, uint64_t database_number, uint64_t after) {
        return may_be_lowered(q) && q->number > after && q->job.query->database == database_number;
}

static bool any_awaits_horizon(const wait_applied *waiting, uint64_t database_number, uint64_t after) {
        for (rq_list *node = waiting->by_index.prev; node != &waiting->by_index; node = node->prev)
                if (awaits_horizon(of_index_node(node), database_number, after))
                        return true;
        return false;
}

/* A read of a named database first waits for the router. That wait isn't lowered: it tells whether the database is
 * live. */
bool reads_await_horizon(const reads *r, uint64_t database_number, uint64_t after) {
        if (database_number == DEFAULT_DATABASE)
                return any_awaits_horizon(&r->waiting, database_number, after);
        return any_awaits_horizon(&r->named, database_number, after) ||
               any_awaits_horizon(&r->unrouted, database_number, after);
}

void reads_lower(reads *r, const reads_horizon *h) {
        wait_applied *waiting = h->database == DEFAULT_DATABASE ? &r->waiting : &r->named;
        rq_list *list = &waiting->by_index;
        wait_applied lowered;
        wait_item *item;
        wait_applied_init(&lowered);
        for (rq_list *node = list->next, *next = node->next; node != list; node = next, next = node->next) {
                read_request *q = of_index_node(node);
                uint64_t index = q->waits_for == RQ__REQUEST__WAIT__READINESS ? h->readiness : h->visible;
                if (index < q->job.query->min_index)
                        index = q->job.query->min_index;
                if (!awaits_horizon(q, h->database, h->after) || q->number > h->until || index >= q->index)
                        continue;
                q->index = index;
                wait_applied_remove(waiting, &q->wait);
                wait_applied_add(&lowered, &q->wait, 0, q->wait.deadline_us);
        }
        while ((item = wait_applied_ready(&lowered, UINT64_MAX)) != NULL)
                (void) advance(r, of_wait(item), item->deadline_us);
        set_deadlines(r);
}

void reads_refuse_readiness(reads *r, const char *why) {
        rq_list *list = &r->waiting.by_index;
        for (rq_list *node = list->next, *next = node->next; node != list; node = next, next = node->next) {
                read_request *q = of_index_node(node);
                if (q->waits_for != RQ__REQUEST__WAIT__READINESS)
                        continue;
                wait_applied_remove(&r->waiting, &q->wait);
                refuse_and_free(r, q, RQ__REQUEST_FAILED__REASON__STORE_FAILED, why);
        }
}

/* --- the gate, credits and cancelling -------------------------------------------------- */

void reads_commit_known(reads *r, uint64_t commit_index) {
        if (r->gate_known)
                return;
        r->gate_known = true;
        r->gate_index = commit_index;
        open_gate(r);
}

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
        r->running_named -= q->job.readers != NULL;
}

void reads_cancel(reads *r, request *req) {
        read_request *q = RQ_LIST_ENTRY(req, read_request, base);
        r->stats.cancelled++;
        request_remove(&q->base);
        if (q->wait.in != NULL)
                wait_applied_remove(q->wait.in, &q->wait);
        if (q->in_pool && !read_pool_cancel(r->pool, &q->job))
                return; /* its last event frees it */
        if (q->in_pool)
                leave_pool(r, q);
        request_free(r, q);
}

/* --- what the pool says ----------------------------------------------------------- */

static void answer(reads *r, read_request *q, read_event *e) {
        gateway *gw = q->base.gateway;
        if (e->in_window) {
                send_window_piece(r, q, e);
                return;
        }
        switch (e->kind) {
        case READ_PIECE:
        case READ_LAST:
                send_piece(r, q,
                           &(result_header) { .index = e->index, .last = e->kind == READ_LAST, .status = e->status },
                           rq_bytes_of(e->bytes, e->size));
                break;
        case READ_NEEDS_LOG:
                refuse(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__NEEDS_LOG, "the request holds a write");
                break;
        case READ_NEEDS_LOCK:
                refuse(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__NEEDS_LOCK, "the step needs the write lock");
                break;
        case READ_STARVED:
                r->stats.starved++;
                refuse(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__TIMEOUT,
                       e->job->crowded ? "the client takes its answer too slowly, and other reads wait"
                                       : "the client is too slow");
                break;
        case READ_STOPPED:
                refuse(r, gw, q->base.id, RQ__REQUEST_FAILED__REASON__STOPPING,
                       (q->job.readers != NULL ? !r->stopping : r->paused) ? replaced_text : stopping_text);
                break;
        case READ_FAILED:
        case READ_INVALID:
        case READ_DENIED:
        case READ_BUSY:
        case READ_NOT_FOUND:
        case READ_GONE:
        case READ_NO_TRANSACTION: {
                static const Rq__RequestFailed__Reason reasons[] = {
                        [READ_FAILED] = RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                        [READ_INVALID] = RQ__REQUEST_FAILED__REASON__INVALID,
                        [READ_DENIED] = RQ__REQUEST_FAILED__REASON__DENIED,
                        [READ_BUSY] = RQ__REQUEST_FAILED__REASON__OVERLOADED,
                        [READ_NOT_FOUND] = RQ__REQUEST_FAILED__REASON__NOT_FOUND,
                        [READ_GONE] = RQ__REQUEST_FAILED__REASON__GONE,
                        [READ_NO_TRANSACTION] = RQ__REQUEST_FAILED__REASON__NO_TRANSACTION,
                };
                char text[300];
                (void) snprintf(text, sizeof text, "%.*s", (int) e->size, (const char *) e->bytes);
                r->stats.failed++;
                refuse(r, gw, q->base.id, reasons[e->kind], text);
                break;
        }
        }
}

static void on_events(void *arg) {
        reads *r = arg;
        for (read_event *e = read_pool_take(r->pool), *next; e != NULL; e = next) {
                next = e->next;
                read_request *q = RQ_LIST_ENTRY(e->job, read_request, job);
                const bool continues = q->archive != NULL && e->kind == READ_LAST && q->base.gateway != NULL;
                if (q->base.gateway != NULL && !continues)
                        answer(r, q, e);
                if (continues) {
                        leave_pool(r, q);
                        continue_archive(r, q, NULL);
                } else if (e->kind != READ_PIECE) {
                        rq_histogram_add(&r->took, 1000 * (rq_clock_mono_us() - q->job.asked_us));
                        leave_pool(r, q);
                        request_free(r, q);
                }
                read_event_free(e);
        }
}

/* --- life --------------------------------------------------------------------------- */

rq_err reads_new(rq_loop *loop, database *d, router *named, uint32_t threads_max, reads **ret_reads) {
        reads *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        *r = (reads) {
                .notes = files_notes(d->files), .wake.fd = -1, .alone_at_us = rq_clock_mono_us() + ALONE_US
        };
        wait_applied *lists[] = ALL_WAITING(r);
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                wait_applied_init(lists[i]);
        rq_random_bytes(&r->last_number, sizeof r->last_number);
        r->last_number >>= 1; /* it never wraps */
        r->router = named;
        rq_list_init(&r->archives);
        r->delivered_index = applier_lo(d->applier);
        rq_err e = rq_wake_init(&r->wake, loop, on_events, r);
        if (e >= 0)
                e = rq_timer_init(&r->deadlines, loop, on_deadlines, r);
        if (e >= 0)
                e = rq_timer_init(&r->tend, loop, on_tend, r);
        if (e >= 0)
                e = rq_task_init(&r->turn_end, loop, on_turn_end, r);
        if (e >= 0)
                e = read_pool_new(read_job_run, d, threads_max, &r->wake, &r->pool);
        if (e < 0)
                return reads_free(r), e;
        *ret_reads = r;
        return RQ_OK;
}

void reads_tick(reads *r) {
        if (!r->tending && r->pool != NULL)
                (void) read_pool_tend(r->pool);
}

static void refuse_waiting(reads *r, Rq__RequestFailed__Reason reason, const char *text) {
        wait_applied *lists[] = ALL_WAITING(r);
        wait_item *item;
        for (size_t i = 0; i < sizeof lists / sizeof lists[0]; i++)
                while ((item = wait_applied_ready(lists[i], UINT64_MAX)) != NULL)
                        refuse_and_free(r, of_wait(item), reason, text);
}

void reads_stop(reads *r) {
        r->stopping = true;
        refuse_waiting(r, RQ__REQUEST_FAILED__REASON__STOPPING, stopping_text);
}

void reads_disk_full(reads *r, bool full) {
        wait_item *item;
        r->disk_full = full;
        while (full && (item = wait_applied_ready(&r->waiting, UINT64_MAX)) != NULL)
                (void) advance(r, of_wait(item), item->deadline_us); /* refuses it, or lets it pass */
}

void reads_refuse(reads *r, const char *why) {
        r->refusal = why;
        if (why != NULL)
                refuse_waiting(r, RQ__REQUEST_FAILED__REASON__STORE_FAILED, why);
}

void reads_interrupt(reads *r) {
        if (r->pool != NULL)
                read_pool_interrupt(r->pool);
}

void reads_never_alone(reads *r) { r->alone_at_us = UINT64_MAX; }

void reads_alone_soon(reads *r) {
        r->alone_at_us = rq_clock_mono_us() + ALONE_US;
        set_deadlines(r);
}

void reads_pause(reads *r) { r->paused = true; }
uint32_t reads_running(const reads *r) { return r->running - r->running_named; }

void reads_end_running(reads *r) {
        for (rq_list *node = r->archives.next, *next = NULL; node != &r->archives; node = next) {
                read_request *q = RQ_LIST_ENTRY(node, read_request, archive_node);
                next = node->next;
                if (q->base.gateway == NULL)
                        continue;
                refuse(r, q->base.gateway, q->base.id, RQ__REQUEST_FAILED__REASON__STOPPING, replaced_text);
                reads_cancel(r, &q->base);
        }
        read_pool_interrupt(r->pool);
        while (r->running > 0 && read_pool_settle(r->pool))
                on_events(r);
}

void reads_close(reads *r, const database *d) {
        read_pool_interrupt_database(r->pool, d);
        while (reads_running(r) > 0 && read_pool_settle(r->pool))
                on_events(r);
        read_pool_disconnect(r->pool);
}

/* The new database may be behind what was delivered; in a healthy cluster that never happens. Reads
 * that wait for an index go on waiting for it. */
void reads_open(reads *r, database *d) {
        r->notes = files_notes(d->files);
        r->delivered_index = applier_lo(d->applier);
        r->paused = false;
        advance_ready(r, &r->paused_ones, UINT64_MAX);
        set_deadlines(r);
}

uint32_t reads_count(const reads *r) { return r->stats.count; }

reads *reads_free(reads *r) {
        if (r == NULL)
                return NULL;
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
        if (r->wake.fd >= 0)
                rq_wake_done(&r->wake);
        free(r);
        return NULL;
}

const rq_histogram *reads_took(const reads *r) { return &r->took; }

void reads_stats_get(reads *r, reads_stats *ret_stats) {
        *ret_stats = r->stats;
        ret_stats->waiting = r->waiting.count + r->gated.count + r->paused_ones.count + r->unrouted.count +
                             r->everywhere.count + r->named.count;
        if (r->pool != NULL)
                read_pool_stats_get(r->pool, &ret_stats->pool);
}
