#include "continuous/base_audit.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/clock.h"
#include "chain/chain_look.h"

enum {
        BUSY_US = 10 * 1000 * 1000,  /* between two checks */
        IDLE_US = 300 * 1000 * 1000, /* the same while nothing is written: each check is a billed request */
};

struct base_audit {
        base_audit_options o;
        rq_timer timer;
        chain_name base; /* only its chain and last entry */
        uint64_t watch;  /* counts starts and stops, so that the result of an earlier check is ignored */
        uint64_t due_us;
};

typedef struct checking {
        work work;
        base_audit *audit;
        uint64_t watch;
        chain_name base;
        chain_end found;
} checking;

static rq_err run_check(work *w, object_store *store, rq_buf *problem) {
        checking *c = (checking *) w;
        return chain_look_base(&(chain_source) { .store = store, .key = c->audit->o.key }, c->base.chain, &c->found,
                               problem);
}

/* An error says nothing about the copy, and the next segment reports it. */
static void on_checked(work *w) {
        checking *c = (checking *) w;
        base_audit *a = c->audit;
        const bool is_current = c->watch == a->watch;
        const bool is_missing = w->err >= 0 && (!c->found.has_base || c->found.base.last < c->base.last);
        free(c);
        if (is_current && is_missing)
                a->o.on_missing(a->o.arg, a->base.last);
        else if (is_current)
                rq_timer_set(&a->timer, BUSY_US);
}

static void on_timer(void *arg) {
        base_audit *a = arg;
        const uint64_t now_us = rq_clock_mono_us();
        checking *c = now_us >= a->due_us ? calloc(1, sizeof *c) : NULL;
        if (c == NULL) {
                rq_timer_set(&a->timer, BUSY_US);
                return;
        }
        *c = (checking) { .work = { .run = run_check, .done = on_checked }, .audit = a, .watch = a->watch,
                          .base = a->base };
        a->due_us = now_us + IDLE_US;
        worker_add(a->o.worker, &c->work);
}

void base_audit_watch(base_audit *a, const chain_id *chain, uint64_t index) {
        a->watch++;
        a->base.last = index;
        (void) snprintf(a->base.chain, sizeof a->base.chain, "%s", chain->text);
        rq_timer_set(&a->timer, BUSY_US);
}

void base_audit_stop(base_audit *a) {
        a->watch++;
        rq_timer_cancel(&a->timer);
}

void base_audit_note_segment(base_audit *a) { a->due_us = 0; }

rq_err base_audit_new(const base_audit_options *options, base_audit **ret_audit) {
        base_audit *a = calloc(1, sizeof *a);
        if (a == NULL)
                return RQ_ENOMEM;
        a->o = *options;
        const rq_err r = rq_timer_init(&a->timer, options->loop, on_timer, a);
        if (r < 0) {
                free(a);
                return r;
        }
        *ret_audit = a;
        return RQ_OK;
}

base_audit *base_audit_free(base_audit *a) {
        if (a != NULL)
                rq_timer_done(&a->timer);
        free(a);
        return NULL;
}
