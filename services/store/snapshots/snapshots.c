#include "snapshots/snapshots.h"

#include <stdlib.h>

#include "snapshots/transfers.h"

static void on_retry(void *arg) { snapshots_advance_outgoing(arg); }

static void on_wake(void *arg) {
        snapshots *n = arg;
        snapshots_advance_outgoing(n);
        snapshots_tell_install(n, false);
}

void snapshots_link_down(snapshots *n, const ipc_link *link) {
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                if (n->out[i].link == link)
                        outgoing_end(&n->out[i]);
}

rq_err snapshots_new(store *s, snapshots **ret_snapshots) {
        snapshots *n = calloc(1, sizeof *n);
        if (n == NULL)
                return RQ_ENOMEM;
        n->store = s;
        n->wake.fd = -1;
        rq_err r = rq_wake_init(&n->wake, rq_service_loop(s->service), on_wake, n);
        if (r >= 0)
                r = rq_timer_init(&n->retry, rq_service_loop(s->service), on_retry, n);
        if (r >= 0)
                r = rq_timer_init(&n->replace, rq_service_loop(s->service), snapshots_try_replacing, n);
        if (r < 0) {
                (void) snapshots_free(n);
                return r;
        }
        *ret_snapshots = n;
        return RQ_OK;
}

snapshots *snapshots_free(snapshots *n) {
        if (n == NULL)
                return NULL;
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                outgoing_end(&n->out[i]);
        /* A file that it has staged is left: the next start deletes it, or finishes the swap. */
        n->install = install_free(n->install);
        rq_timer_done(&n->replace);
        if (n->retry.event != NULL)
                rq_timer_done(&n->retry);
        if (n->wake.event != NULL)
                rq_wake_done(&n->wake);
        free(n);
        return NULL;
}

void snapshots_stats_get(snapshots *n, snapshots_stats *ret_stats) {
        *ret_stats = n->stats;
        for (size_t i = 0; i < SNAPSHOTS_OUT_MAX; i++)
                ret_stats->sending += n->out[i].is_open || n->out[i].set != NULL;
        ret_stats->staging = n->install != NULL;
        ret_stats->staging_bytes = n->install != NULL ? n->install_bytes : 0;
}
