#include "cluster/recheck.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/site.h"
#include "core/header_lines.h"
#include "core/json_peek.h"
#include "core/query.h"
#include "database_mark.h"
#include "hrana/relayed.h"

enum {
        SWEEP_INTERVAL_US = 500 * 1000,
        CHECKS_MAX        = 8, /* in progress */
};

typedef struct check {
        recheck *all;
        credential *of; /* NULL: this one is free */
        call *call;
} check;

struct recheck {
        proxy *p;
        rq_timer sweep;
        check checks[CHECKS_MAX];
};

bool recheck_note_expiry(credential *c, const call_response *response) {
        const rq_bytes text = header_value(response->fields, CREDENTIALS_TTL_FIELD);
        uint64_t left_us = 0;
        if (c != NULL && query_number(text, &left_us) && rq_clock_mono_us() + left_us < c->expires_us)
                c->expires_us = rq_clock_mono_us() + left_us;
        return text.size > 0;
}

holding_loss recheck_loss_of(const call_response *refusal) {
        static const char expired[] = "the token has expired";
        const rq_bytes body = refusal->body;
        return (holding_loss) {
                .status = refusal->status, .error = refusal->error,
                .is_expired = body.size > 0 && memmem(body.data, body.size, expired, strlen(expired)) != NULL,
        };
}

static void start_checks(recheck *r);

static void on_checked(void *arg, const call_response *response) {
        check *done = arg;
        credential *c = RQ_TAKE(done->of, NULL);
        const holding_loss loss = recheck_loss_of(response);
        done->call = NULL;
        if (response->failure != ERROR_NONE || response->status == 429 || response->status >= 500) {
                c->expires_us = 0; /* again, after the next sweep */
                credential_end_check(c, NULL, 0);
        } else if (response->status == 401 || response->status == 403 || response->error == ERROR_NO_DATABASE) {
                credential_end_check(c, &loss, 0);
        } else {
                (void) recheck_note_expiry(c, response);
                credential_end_check(c, NULL, database_mark_of(json_peek_member(response->body, "baton")));
        }
        start_checks(done->all);
}

/* It has another owner than the holdings, which may have used up their share of memory. */
static rq_err start_check(check *free_check, credential *c) {
        static const call_handlers handlers = { .on_response = on_checked };
        RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
        const uint64_t now_us = rq_clock_mono_us();
        /* A site checks at its near node, whose probes announce a revocation again once that has applied it. */
        const bool is_local = free_check->all->p->nodes->is_at_site;
        rq_err r = rq_buf_append_bytes(&target, rq_buf_bytes(&c->base));
        if (r >= 0)
                r = rq_buf_append_text(&target, is_local ? "/v3/pipeline?level=none" : "/v3/pipeline");
        const call_request request = {
                .method = "POST", .target = rq_buf_bytes(&target), .fields = rq_buf_bytes(&c->fields),
                .body = rq_bytes_text("{\"requests\":[]}"), .mode = RETRY_READ, .node = NODE_ANY, .owner = ~c->owner,
                .is_local_read = is_local,
        };
        if (r >= 0)
                r = call_start(free_check->all->p, &request, &handlers, free_check, &free_check->call);
        if (r < 0)
                return r;
        free_check->of = c;
        c->accepted_us = c->check_us = now_us;
        c->expires_us = UINT64_MAX;
        return RQ_OK;
}

/* A check that cannot start waits for the next sweep. */
static void start_checks(recheck *r) {
        fair_queue *unchecked = &r->p->holdings.unchecked;
        for (size_t i = 0; i < CHECKS_MAX; i++)
                while (r->checks[i].of == NULL && unchecked->count > 0)
                        (void) start_check(&r->checks[i],
                                           RQ_LIST_ENTRY(fair_queue_pop(unchecked, NULL, NULL), credential, turn));
}

static void on_sweep(void *arg) {
        recheck *r = arg;
        holdings *all = &r->p->holdings;
        const uint64_t now_us = rq_clock_mono_us();
        size_t cursor = 0;
        for (credential *c; (c = rq_table_next(&all->credentials, &cursor, NULL)) != NULL;)
                if (c->check_us == 0 && !fair_entry_is_queued(&c->turn) &&
                    (c->accepted_us < r->p->nodes->revised_us || now_us >= c->expires_us))
                        fair_queue_push(&all->unchecked, &c->turn, c->owner);
        start_checks(r);
        rq_timer_set(&r->sweep, SWEEP_INTERVAL_US);
}

rq_err recheck_new(proxy *p, recheck **ret_recheck) {
        RQ_CLEANUP(rq_freep) recheck *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        r->p = p;
        for (size_t i = 0; i < CHECKS_MAX; i++)
                r->checks[i].all = r;
        const rq_err e = rq_timer_init(&r->sweep, p->loop, on_sweep, r);
        if (e < 0)
                return e;
        rq_timer_set(&r->sweep, SWEEP_INTERVAL_US);
        *ret_recheck = RQ_TAKE(r, NULL);
        return RQ_OK;
}

recheck *recheck_free(recheck *r) {
        if (r == NULL)
                return NULL;
        for (size_t i = 0; i < CHECKS_MAX; i++)
                (void) call_cancel(r->checks[i].call);
        rq_timer_done(&r->sweep);
        free(r);
        return NULL;
}
