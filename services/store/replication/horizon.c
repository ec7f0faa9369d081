#include "replication/horizon.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/table.h"
#include "requests/messages.h"

enum {
        STALL_US  = 25 * 1000,        /* longer than an ordinary transaction of the writer */
        REPEAT_US = 100 * 1000,       /* between two requests while reads keep waiting */
        SILENT_US = 1000 * 1000,      /* after so long without a response, no store is known to be ahead */
        HUNG_US   = 5 * 1000 * 1000,  /* a writer that has work and uses no CPU time for so long is stuck */
        BEHIND_US = 10 * 1000 * 1000, /* for so long a node stays ready after others have finished its entry */
};

enum { OVERDUE_MAX = 16 }; /* databases that one tick inquires about; the leader serves 32 at a time */

/* Watches a database that lags, or for which reads wait or have waited lately. */
typedef struct watch {
        horizon *horizon;
        rq_list node;
        uint64_t database;
        rq_timer timer;
        bool armed;
        uint64_t armed_index;  /* what the database had reached when the timer was set */
        bool stalled;          /* it still had when the timer fired */
        uint64_t requested_us; /* when the request without a response was sent; 0: there is none */
        uint64_t silent_us;    /* since when /readyz has waited without a response; 0: it hasn't */
        uint64_t level_index;  /* what the database had reached when no other store was last seen ahead */
        uint64_t ready_until_us, excused_until_us; /* it counts as level: for its own readiness; for the node's */
        uint64_t ready_index;  /* what the node's /readyz waits for, according to the last response */
} watch;

struct horizon {
        store *s;
        rq_list watches;
        rq_table by_database;
        uint64_t earlier_reads; /* reads up to this number came over an earlier link */
        uint64_t ticked_index, overdue_index; /* the commit index at the last tick, and at the one before */
};

static watch *watch_of(rq_list *node) { return RQ_LIST_ENTRY(node, watch, node); }

static uint64_t reached(const store *s, uint64_t number) { return registry_reached_index(s->registry, number); }

/* A request is numbered like a read, so a late response still says whom it is for. */
static void request_horizon(watch *w) {
        store *s = w->horizon->s;
        const uint16_t minor = w->database == DEFAULT_DATABASE ? IPC_MINOR_HORIZON : IPC_MINOR_NAMED_HORIZON;
        if (s->consensus == NULL || ipc_link_protocol_minor(s->consensus) < minor)
                return;
        w->requested_us = rq_clock_mono_us();
        send_horizon_request(s->consensus, reads_next_number(s->reads), w->database);
}

static bool has_moved(const watch *w) { return w->armed_index != reached(w->horizon->s, w->database); }
static bool is_stalled(const watch *w) { return w->stalled && !has_moved(w); }

static void arm(watch *w) {
        w->stalled = is_stalled(w);
        w->armed = true;
        w->armed_index = reached(w->horizon->s, w->database);
        rq_timer_set(&w->timer, STALL_US);
}

/* Why the writer won't get on; NULL: it is working, or there is none. */
static const char *writer_problem(database *d) {
        apply_status status;
        if (d == NULL)
                return NULL;
        apply_thread_status(d->writer, &status);
        const uint64_t now_us = rq_clock_mono_us();
        const uint64_t cpu_ns = status.queued_records > 0 ? apply_thread_cpu_ns(d->writer) : 0;
        if (cpu_ns == 0 || cpu_ns != d->running.cpu_ns)
                d->running.worked_us = now_us;
        d->running.cpu_ns = cpu_ns;
        if (status.condition == APPLY_RETRYING || status.condition == APPLY_STUCK || status.condition == APPLY_STOPPED)
                return "this node cannot apply the next write: see the log of rq-store";
        if (now_us - d->running.worked_us >= HUNG_US)
                return "this node has made no progress with a write for 5 s: check its disk";
        return NULL;
}

/* A leader of version 0.4 has no horizon for a named database, whose long write must not make this node unready. */
static void pass_survey_if_silent(watch *w) {
        reads *r = w->horizon->s->reads;
        const uint64_t now_us = rq_clock_mono_us();
        w->silent_us = reads_await_readiness(r, w->database) ? w->silent_us ?: now_us : 0;
        if (w->silent_us != 0 && now_us - w->silent_us >= SILENT_US)
                reads_lower(r, &(reads_horizon) { .database = w->database, .until = UINT64_MAX, .visible = UINT64_MAX,
                                                  .readiness = UINT64_MAX });
}

static void on_timer(void *arg) {
        watch *w = arg;
        horizon *h = w->horizon;
        const bool moved = has_moved(w);
        w->armed = false;
        if (h->s->members_level < NAMED_HORIZON_LEVEL)
                pass_survey_if_silent(w);
        if (!reads_await_horizon(h->s->reads, w->database, 0))
                return;
        w->stalled = !moved;
        const char *problem = w->stalled ? writer_problem(registry_running(h->s->registry, w->database)) : NULL;
        if (problem != NULL)
                reads_refuse_readiness(h->s->reads, w->database, problem);
        /* All nodes may work through the same backlog, and none is less ready than the others then. */
        if ((w->stalled || reads_await_readiness(h->s->reads, w->database)) &&
            rq_clock_mono_us() - w->requested_us >= REPEAT_US)
                request_horizon(w);
        arm(w);
}

static void watch_free(watch *w) {
        (void) rq_table_remove(&w->horizon->by_database, w->database);
        rq_list_remove(&w->node);
        rq_timer_done(&w->timer);
        free(w);
}

/* NULL: out of memory. The database's reads then wait for the commit index. */
static watch *watch_for(horizon *h, uint64_t number) {
        watch *w = rq_table_get(&h->by_database, number);
        if (w != NULL || (w = malloc(sizeof *w)) == NULL)
                return w;
        *w = (watch) { .horizon = h, .database = number };
        rq_list_append(&h->watches, &w->node);
        if (rq_timer_init(&w->timer, rq_service_loop(h->s->service), on_timer, w) >= 0 &&
            rq_table_put(&h->by_database, number, w) >= 0)
                return w;
        watch_free(w);
        return NULL;
}

static void on_read_waits(void *arg, uint64_t number) {
        watch *w = watch_for(arg, number);
        if (w == NULL)
                return;
        if (w->requested_us == 0 && is_stalled(w))
                request_horizon(w);
        if (!w->armed)
                arm(w);
}

/* A consensus process that has restarted may be in an older term than the one that gave these reads their index. */
void horizon_consensus_up(horizon *h) {
        h->earlier_reads = reads_last_number(h->s->reads);
        for (rq_list *node = h->watches.next; node != &h->watches; node = node->next)
                watch_of(node)->requested_us = 0;
}

static void note_work(void *arg, database *d) {
        (void) arg;
        (void) writer_problem(d);
}

static void inquire_about_overdue(horizon *h) {
        const registry *r = h->s->registry;
        uint64_t number = DEFAULT_DATABASE;
        for (unsigned i = 0; i < OVERDUE_MAX && number != UINT64_MAX; i++) {
                watch *w = registry_catches_up(r, number, h->overdue_index) ? watch_for(h, number) : NULL;
                if (w != NULL)
                        request_horizon(w);
                number = registry_next_catching_up(r, number, h->overdue_index);
        }
}

void horizon_tick(horizon *h) {
        const uint64_t now_us = rq_clock_mono_us();
        registry_visit(h->s->registry, note_work, NULL);
        h->overdue_index = RQ_TAKE(h->ticked_index, h->s->commit_index);
        for (rq_list *node = h->watches.next, *next = node->next; node != &h->watches; node = next, next = node->next) {
                watch *w = watch_of(node);
                if (!w->armed && !is_stalled(w) && now_us >= w->excused_until_us &&
                    !registry_catches_up(h->s->registry, w->database, h->overdue_index))
                        watch_free(w);
        }
        inquire_about_overdue(h);
}

bool horizon_catches_up(const horizon *h) {
        const registry *r = h->s->registry;
        for (rq_list *node = h->watches.next; node != &h->watches; node = node->next) {
                const watch *w = watch_of(node);
                if (registry_catches_up(r, w->database, w->ready_index) &&
                    registry_catches_up(r, w->database, h->overdue_index))
                        return true;
        }
        return registry_catches_up(r, DEFAULT_DATABASE, h->s->first_commit_index) ||
               registry_next_catching_up(r, DEFAULT_DATABASE, h->s->first_commit_index) != UINT64_MAX;
}

/* What the reads of /readyz wait for, if some store has reached `furthest`. A database's indexes have gaps, so stores
 * that run the same entry may report any index of the gap before it. */
static void decide_readiness(watch *w, uint64_t furthest, reads_horizon *h) {
        const store *s = w->horizon->s;
        database *d = registry_running(s->registry, w->database);
        const uint64_t now_us = rq_clock_mono_us(), own = reached(s, w->database);
        const bool is_level = furthest <= own || (d != NULL && furthest < applier_running_index(d->applier));
        if (is_level) {
                w->level_index = own;
                w->ready_until_us = now_us + BEHIND_US;
        }
        if (own == w->level_index) /* this node is only slower with a long write that all have run together */
                w->excused_until_us = now_us + BEHIND_US;
        h->readiness = writer_problem(d) != NULL ? UINT64_MAX : now_us < w->ready_until_us ? own : furthest;
        h->survey = now_us < w->excused_until_us ? own : furthest;
        h->sync = is_level ? own : furthest;
        w->ready_index = w->database == DEFAULT_DATABASE ? h->readiness : h->survey;
}

rq_err horizon_on_response(horizon *h, const ipc_frame *frame) {
        store *s = h->s;
        const uint64_t token = frame->request_id;
        if (token <= h->earlier_reads || token > reads_last_number(s->reads))
                return RQ_OK; /* for an earlier link, or another run of this service */
        Rq__Horizon *body = rq__horizon__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        reads_horizon lowered = {
                .database = body->database, .after = h->earlier_reads, .until = token, .visible = body->bound,
        };
        const uint64_t furthest = body->reached;
        rq__horizon__free_unpacked(body, NULL);
        watch *w = rq_table_get(&h->by_database, lowered.database);
        if (w == NULL) /* no read waits */
                return RQ_OK;
        decide_readiness(w, furthest, &lowered);
        reads_lower(s->reads, &lowered);
        w->requested_us = w->silent_us = 0;
        if (is_stalled(w) && reads_await_horizon(s->reads, w->database, token))
                request_horizon(w);
        return RQ_OK;
}

/* Unknown while files are replaced, or the stream begins again. */
static uint64_t visible_bound(const store *s, uint64_t number) {
        if (s->replacing || s->fetch_wanted)
                return UINT64_MAX;
        return registry_visible_index(s->registry, number);
}

rq_err horizon_take_visible(horizon *h, const ipc_frame *frame) {
        Rq__Horizon *body = rq__horizon__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        send_visible(h->s->consensus, frame->request_id, visible_bound(h->s, body->database),
                     reached(h->s, body->database));
        rq__horizon__free_unpacked(body, NULL);
        return RQ_OK;
}

rq_err horizon_new(store *s, horizon **ret_horizon) {
        horizon *h = calloc(1, sizeof *h);
        if (h == NULL)
                return RQ_ENOMEM;
        h->s = s;
        reads_on_wait(s->reads, on_read_waits, h);
        rq_list_init(&h->watches);
        *ret_horizon = h;
        return RQ_OK;
}

horizon *horizon_free(horizon *h) {
        if (h == NULL)
                return NULL;
        for (rq_list *node = h->watches.next, *next; node != &h->watches; node = next) {
                next = node->next;
                watch_free(watch_of(node));
        }
        reads_on_wait(h->s->reads, NULL, NULL);
        rq_table_done(&h->by_database);
        free(h);
        return NULL;
}
