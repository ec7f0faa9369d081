#include "figures/past_watch.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "cluster/documents.h"
#include "figures/past.h"
#include "json/json_figures.h"
#include "state/gateway.h"

/* The gateway's own counters cost next to nothing. How far the nodes are takes a question to the other services,
 * so that is asked once in so many samples, and holds for as many. */
enum { ASK_EVERY = 60 / PAST_EVERY_S };

typedef struct past_watch {
        rq_timer timer;
        unsigned looks;
        double behind, others_behind;
        past past;
} past_watch;

static void on_documents(exchange *ex) {
        past_watch *w = ex->gw->past;
        json_t *of_consensus = documents_of(ex, DOCUMENT_OF_CONSENSUS), *of_store = documents_of(ex, DOCUMENT_OF_STORE);
        json_t *progress = json_find(of_consensus, "raft.progress"), *peer;
        const json_t *commit = json_find(of_consensus, "raft.commit_index"),
                     *applied = json_find(of_store, "applied_index");
        const double last = json_number_value(json_find(of_consensus, "raft.last_log_index"));
        size_t i;
        w->behind = json_is_integer(commit) && json_is_integer(applied)
                            ? fmax(0, json_number_value(commit) - json_number_value(applied))
                            : NAN;
        w->others_behind = NAN; /* only the leader knows */
        json_array_foreach(progress, i, peer)
                w->others_behind = fmax(w->others_behind, last - json_number_value(json_object_get(peer, "match")));
        exchange_free(ex);
}

static void ask(gateway *gw) {
        gw->past->behind = gw->past->others_behind = NAN;
        documents_ask_internal(gw, DOCUMENT_OF_CONSENSUS | DOCUMENT_OF_STORE | DOCUMENT_FIGURES, on_documents);
}

static bool is_for_data(const char *path) {
        return strncmp(path, "/db/", 4) == 0 || (path[0] == '/' && path[1] == 'v' && path[2] >= '1' && path[2] <= '9');
}

static rq_histogram took(const metrics *m) {
        rq_histogram sum = {0};
        for (const endpoint_metrics *e = m->server.endpoints; e->path != NULL; e++)
                if (is_for_data(e->path))
                        for (unsigned k = 0; k <= RQ_HISTOGRAM_STEPS; k++)
                                sum.counts[k] += e->took.counts[k];
        return sum;
}

static void look(void *arg) {
        gateway *gw = arg;
        past_watch *w = gw->past;
        const metrics *m = &gw->metrics;
        if (gw->stopping)
                return;
        rq_timer_set(&w->timer, PAST_EVERY_S * 1000 * 1000);
        const past_counts now = {
                .at_us = rq_clock_mono_us(),
                .reads = m->gateway.reads_sent,
                .writes = m->gateway.writes_sent,
                .requests = m->server.requests_received,
                .errors = m->server.answers_4xx + m->server.answers_5xx,
                .took = took(m),
                .behind = w->behind,
                .others_behind = w->others_behind,
        };
        past_add(&w->past, &now);
        if (w->looks++ % ASK_EVERY == 0) /* from the first look, or the lag chart would be empty for a minute */
                ask(gw);
}

rq_err past_watch_write(const gateway *gw, double after_s, rq_buf *out) {
        return past_write(&gw->past->past, rq_clock_mono_us(), after_s, out);
}

rq_err past_watch_init(gateway *gw) {
        gw->past = calloc(1, sizeof *gw->past); /* its pages are taken as the hours pass */
        if (gw->past == NULL)
                return RQ_ENOMEM;
        gw->past->behind = gw->past->others_behind = NAN;
        /* The first sample counts from here. */
        past_add(&gw->past->past, &(past_counts) { .at_us = rq_clock_mono_us() });
        const rq_err r = rq_timer_init(&gw->past->timer, gw->loop, look, gw);
        if (r >= 0)
                rq_timer_set(&gw->past->timer, PAST_EVERY_S * 1000 * 1000);
        return r;
}

void past_watch_done(gateway *gw) {
        if (gw->past != NULL)
                rq_timer_done(&gw->past->timer);
        free(gw->past);
        gw->past = NULL;
}
