#include "replication/horizon.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/table.h"
#include "requests/messages.h"

enum {
        STALL_US  = 25 * 1000,        /* longer than an ordinary transaction of the writer */
        REPEAT_US = 100 * 1000,       /* between two requests while reads keep waiting */
        HUNG_US   = 5 * 1000 * 1000,  /* a writer that has work and uses no CPU time for so long is stuck */
        BEHIND_US = 10 * 1000 * 1000, /* for so long a node stays ready after others have finished its entry */
};

/* Watches a database for which reads wait, or have waited lately. */
typedef struct watch {
        horizon *horizon;
        rq_list node;
        uint64_t database;
        rq_timer timer;
        bool armed;
        uint64_t armed_index;  /* what the database had reached when the timer was set */
        bool stalled;          /* it still had when the timer fired */
        uint64_t requested_us; /* when the request without a response was sent; 0: there is none */
} watch;

struct horizon {
        store *s;
        rq_list watches;
        rq_table by_database;
        uint64_t earlier_reads; /* reads up to this number came over an earlier link */
        uint64_t ready_until_us;
        uint64_t cpu_ns, progress_us; /* the default writer's CPU time, and when it last grew or the writer was idle */
};

static watch *watch_of(rq_list *node) { return RQ_LIST_ENTRY(node, watch, node); }

static uint64_t reached(const store *s, uint64_t number) {
        return number == DEFAULT_DATABASE ? s->db.state.index : registry_reached_index(s->registry, number);
}

/* The token of a request is the number of the last read before it, so a late response still says whom it is for. */
static void request_horizon(watch *w) {
        store *s = w->horizon->s;
        const uint16_t minor = w->database == DEFAULT_DATABASE ? IPC_MINOR_HORIZON : IPC_MINOR_NAMED_HORIZON;
        if (s->consensus == NULL || ipc_link_protocol_minor(s->consensus) < minor)
                return;
        w->requested_us = rq_clock_mono_us();
        send_horizon_request(s->consensus, reads_last_number(s->reads), w->database);
}

static bool has_moved(const watch *w) { return w->armed_index != reached(w->horizon->s, w->database); }
static bool is_stalled(const watch *w) { return w->stalled && !has_moved(w); }

static void arm(watch *w) {
        w->stalled = is_stalled(w);
        w->armed = true;
        w->armed_index = reached(w->horizon->s, w->database);
        rq_timer_set(&w->timer, STALL_US);
}

/* Why the default database's writer won't get on; NULL: it is working. */
static const char *writer_problem(horizon *h) {
        apply_status status;
        apply_thread_status(h->s->db.writer, &status);
        const uint64_t now_us = rq_clock_mono_us(), cpu_ns = apply_thread_cpu_ns(h->s->db.writer);
        if (status.queued_records == 0 || cpu_ns != h->cpu_ns)
                h->progress_us = now_us;
        h->cpu_ns = cpu_ns;
        if (status.condition == APPLY_RETRYING || status.condition == APPLY_STUCK || status.condition == APPLY_STOPPED)
                return "this node cannot apply the next write: see the log of rq-store";
        if (now_us - h->progress_us >= HUNG_US)
                return "this node has made no progress with a write for 5 s: check its disk";
        return NULL;
}

static void on_timer(void *arg) {
        watch *w = arg;
        horizon *h = w->horizon;
        w->armed = false;
        if (!reads_await_horizon(h->s->reads, w->database, 0))
                return;
        w->stalled = !has_moved(w);
        const char *problem = w->stalled && w->database == DEFAULT_DATABASE ? writer_problem(h) : NULL;
        if (problem != NULL)
                reads_refuse_readiness(h->s->reads, problem);
        if (w->stalled && rq_clock_mono_us() - w->requested_us >= REPEAT_US)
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

void horizon_read_started(horizon *h) {
        uint64_t number;
        watch *w = reads_last_awaits_horizon(h->s->reads, &number) ? watch_for(h, number) : NULL;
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

void horizon_tick(horizon *h) {
        (void) writer_problem(h);
        for (rq_list *node = h->watches.next, *next = node->next; node != &h->watches; node = next, next = node->next)
                if (!watch_of(node)->armed && !is_stalled(watch_of(node)))
                        watch_free(watch_of(node));
}

/* What the reads of /readyz wait for, if some store has reached `furthest` in the default database. */
static uint64_t readiness_index(horizon *h, uint64_t furthest) {
        const uint64_t now_us = rq_clock_mono_us(), own = h->s->db.state.index;
        if (furthest <= own)
                h->ready_until_us = now_us + BEHIND_US;
        return writer_problem(h) != NULL ? UINT64_MAX : now_us < h->ready_until_us ? own : furthest;
}

rq_err horizon_on_response(horizon *h, const ipc_frame *frame) {
        store *s = h->s;
        const uint64_t token = frame->request_id;
        if (token <= h->earlier_reads || token > reads_last_number(s->reads))
                return RQ_OK; /* for an earlier link, or another run of this service */
        Rq__Horizon *body = rq__horizon__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const reads_horizon lowered = {
                .database = body->database, .after = h->earlier_reads, .until = token, .visible = body->bound,
                .readiness = body->database == DEFAULT_DATABASE ? readiness_index(h, body->reached) : UINT64_MAX,
        };
        rq__horizon__free_unpacked(body, NULL);
        reads_lower(s->reads, &lowered);
        watch *w = rq_table_get(&h->by_database, lowered.database);
        if (w == NULL)
                return RQ_OK;
        w->requested_us = 0;
        if (is_stalled(w) && reads_await_horizon(s->reads, w->database, token))
                request_horizon(w);
        return RQ_OK;
}

/* Unknown while files are replaced, or the stream begins again. */
static uint64_t visible_bound(const store *s, uint64_t number) {
        if (s->replacing || s->fetch_wanted || (s->reopening && number == DEFAULT_DATABASE))
                return UINT64_MAX;
        return registry_visible_index(s->registry, number);
}

rq_err horizon_on_visible(horizon *h, const ipc_frame *frame) {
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
        h->progress_us = rq_clock_mono_us();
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
        rq_table_done(&h->by_database);
        free(h);
        return NULL;
}
