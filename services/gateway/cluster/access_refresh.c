#include "cluster/access_refresh.h"

#include <stdio.h>
#include <stdlib.h>

#include "auth/allowance_file.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"

enum {
        READ_PATIENCE_US = LINK_WAIT_MS * 1000,
        TICK_US_MAX      = 1000 * 1000,
        TICKS_PER_STALENESS = 4,
};
#define FIRST_CHECK (UINT64_C(1) << 63) /* the checks of passwords count from 1 */

/* A series of reads at one consistency level. One is under way at a time. */
typedef struct reader {
        gateway *gw;
        bool is_linearizable;
        uint64_t running, next;       /* their check numbers; 0: there is none */
        rq_list waiting, waiting_next;
        uint64_t announcements;       /* when the running one was sent */
        bool has_yielded;             /* its next read starts when the local one has ended */
        rq_timer start;
} reader;

struct access_refresher {
        reader local, linearizable;
        uint64_t last_check, announcements;
        bool is_ticking;
        rq_timer tick;
        allowance_file *allowance;
        access_checked *on_checked;
        void (*recheck)(void *gw);
};

static const failure_answer unreadable = { .status = 503, .error = ERROR_UNAVAILABLE, .retry_after_s = 1,
                                           .text = "the users could not be read, nothing was done, try again" },
                            late = { .status = 503, .error = ERROR_TIMEOUT, .retry_after_s = 1,
                                     .text = "timed out before anything was done, try again" };

/* The read starts from a timer, so that no callback runs inside this call. */
static uint64_t want(reader *r) {
        if (r->next == 0) {
                r->next = ++r->gw->access_refresher->last_check;
                if (r->running == 0)
                        rq_timer_set(&r->start, 0);
        }
        return r->next;
}

static void want_unless_running(reader *r) {
        if (r->running == 0)
                (void) want(r);
}

static reader *reader_of(const gateway *gw, bool linearizable) {
        return linearizable ? &gw->access_refresher->linearizable : &gw->access_refresher->local;
}

uint64_t access_refresh_read_catalog(void *gw, bool linearizable) { return want(reader_of(gw, linearizable)); }

static void on_late(exchange *ex) {
        exchange_end_wait(ex);
        ex->on_resolved(ex, &late);
}

void access_refresh(exchange *ex, bool linearizable, access_refreshed *done) {
        static const exchange_wait for_read = { .on_deadline = on_late };
        reader *r = reader_of(ex->gw, linearizable);
        (void) want(r);
        ex->on_resolved = done;
        rq_list_remove(&ex->waiting);
        rq_list_append(&r->waiting_next, &ex->waiting);
        exchange_hold(ex, &for_read, exchange_time_left_us(ex));
}

/* --- the passing of time ------------------------------------------------------------------- */

static void keep_ticking(gateway *gw) {
        struct access_refresher *all = gw->access_refresher;
        const uint64_t part_us = gw->access_copy.staleness_us / TICKS_PER_STALENESS;
        if (all->is_ticking || access_copy_is_off(&gw->access_copy))
                return;
        all->is_ticking = true;
        rq_timer_set(&all->tick, part_us < TICK_US_MAX ? part_us : TICK_US_MAX);
}

static void on_tick(void *arg) {
        gateway *gw = arg;
        struct access_refresher *all = gw->access_refresher;
        const access_copy *copy = &gw->access_copy;
        all->is_ticking = false;
        if (copy->is_enabled && access_copy_is_due(copy, gw->node.role == ROLE_LEARNER, rq_clock_mono_us()))
                want_unless_running(&all->linearizable);
        if (copy->is_enabled && access_copy_index(copy) != copy->announced_index)
                want_unless_running(&all->local);
        all->recheck(gw);
        keep_ticking(gw);
}

/* The store may first have to replay its log up to the catalog that was confirmed before the gateway's start. */
static void resume_trust(gateway *gw) {
        access_copy *copy = &gw->access_copy;
        if (!copy->was_confirmed && gw->node.epoch != 0)
                access_copy_trust(copy, allowance_file_until_us(gw->access_refresher->allowance, gw->node.epoch,
                                                                access_copy_index(copy)));
}

static void confirm(gateway *gw, uint64_t started_us) {
        access_copy *copy = &gw->access_copy;
        access_copy_confirm(copy, started_us);
        if (copy->is_enabled)
                allowance_file_renew(gw->access_refresher->allowance, gw->node.epoch, access_copy_index(copy),
                                     copy->trusted_until_us);
}

static void apply_change(gateway *gw) {
        resume_trust(gw);
        access_catalog_changed(gw->access);
        http_server_allow_credentials(gw->http, access_is_on(gw->access));
        gw->access_refresher->recheck(gw);
        keep_ticking(gw);
}

/* --- reads --------------------------------------------------------------------------------- */

static void finish(reader *r, const failure_answer *refusal) {
        const uint64_t check = RQ_TAKE(r->running, 0);
        const access_stage stage = refusal != NULL ? STAGE_FAILED : r->is_linearizable ? STAGE_CONFIRMED : STAGE_LOADED;
        if (r->next != 0)
                rq_timer_set(&r->start, 0);
        if (reader_of(r->gw, true)->has_yielded)
                rq_timer_set(&reader_of(r->gw, true)->start, 0);
        while (!rq_list_empty(&r->waiting)) {
                exchange *ex = RQ_LIST_ENTRY(r->waiting.next, exchange, waiting);
                exchange_end_wait(ex);
                ex->on_resolved(ex, refusal);
        }
        r->gw->access_refresher->on_checked(r->gw, check, stage, 0);
}

static void send_read(reader *r);

static void on_read(exchange *ex, unsigned status, rq_bytes result) {
        reader *r = *(reader **) exchange_own(ex);
        gateway *gw = ex->gw;
        struct access_refresher *all = gw->access_refresher;
        const uint64_t started_us = ex->started_ns / 1000, generation = gw->access_copy.generation;
        const rq_err taken = status != 200 || ex->op->outcome.is_cut
                                     ? RQ_EIO
                                     : access_copy_take(&gw->access_copy, result,
                                                        r->announcements == all->announcements);
        failure_answer refusal = ex->op->outcome.error == ERROR_TIMEOUT ? late : unreadable;
        if (status == 503) {
                refusal.error = ex->op->outcome.error;
                refusal.retry_after_s = refusal.error != ERROR_NO_LEADER;
                (void) snprintf(refusal.text, sizeof refusal.text, "%.*s", (int) result.size,
                                (const char *) result.data);
        }
        exchange_free(ex);
        if (taken == RQ_EDIVERGED) { /* the copy is of another history, as after a forced recovery */
                send_read(r);
                return;
        }
        if (taken < 0) {
                finish(r, &refusal);
                return;
        }
        if (r->is_linearizable)
                confirm(gw, started_us);
        if (gw->access_copy.generation != generation)
                apply_change(gw);
        finish(r, NULL);
}

static void send_read(reader *r) {
        gateway *gw = r->gw;
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        query.access = query.no_databases = true;
        query.known_index = access_copy_index(&gw->access_copy);
        query.takes_delta = gw->access_copy.takes_delta;
        r->announcements = gw->access_refresher->announcements;
        exchange *ex = exchange_open_internal(gw, READ_PATIENCE_US);
        if (ex == NULL ||
            rq_buf_reserve(&operation_prepare(ex)->more, rq__catalog_query__get_packed_size(&query)) < 0) {
                if (ex != NULL)
                        exchange_free(ex);
                finish(r, &unreadable);
                return;
        }
        operation_request *request = operation_prepare(ex);
        *(reader **) exchange_own(ex) = r;
        request->more.size = rq__catalog_query__pack(&query, request->more.data);
        request->kind = EXCHANGE_OWN;
        request->of_catalog = true;
        request->horizon = HORIZON_VISIBLE;
        request->level = r->is_linearizable ? READ_LINEARIZABLE : READ_NONE;
        request->way = r->is_linearizable ? WAY_READ : WAY_QUERY;
        backend_start_call(ex, on_read);
}

/* After the gateway's start, both readers would fetch the whole catalog. The local one needs no leader. */
static bool yields(const reader *r) {
        const reader *local = reader_of(r->gw, false);
        const access_copy *copy = &r->gw->access_copy;
        return r != local && !r->has_yielded && copy->is_enabled && copy->catalog == NULL &&
               (local->running != 0 || local->next != 0);
}

static void on_start(void *arg) {
        reader *r = arg;
        r->has_yielded = yields(r);
        if (r->has_yielded)
                return;
        r->running = RQ_TAKE(r->next, 0);
        exchange_move_all(&r->waiting_next, &r->waiting);
        send_read(r);
}

/* --- links --------------------------------------------------------------------------------- */

static bool is_older(const ipc_link *link) { return link != NULL && ipc_link_protocol_minor(link) < IPC_MINOR_ACCESS; }

static bool is_unconfirmed(const gateway *gw) {
        return !gw->access_copy.was_confirmed && !is_older(ipc_connector_link(gw->consensus));
}

bool access_refresh_doubts_off(const gateway *gw) { return is_unconfirmed(gw) && !access_has_file(gw->access); }

/* Confirms the copy ahead of the first request that needs it. */
void access_refresh_on_node_state(gateway *gw) {
        gw->access_copy.is_new |= gw->node.known && gw->node.epoch == 0;
        resume_trust(gw);
        const bool is_stale = access_copy_state(&gw->access_copy, rq_clock_mono_us()) == COPY_STALE;
        if (leader_is_known(gw) && gw->access_copy.is_known && (is_stale || is_unconfirmed(gw)))
                want_unless_running(&gw->access_refresher->linearizable);
}

void access_refresh_on_state(gateway *gw, const Rq__AccessState *state) {
        access_copy *copy = &gw->access_copy;
        gw->access_refresher->announcements++;
        access_copy_announce(copy, state);
        if (copy->is_enabled && copy->announced_index != access_copy_index(copy))
                (void) want(&gw->access_refresher->local);
        access_refresh_on_node_state(gw);
        apply_change(gw);
}

/* An older store announces nothing, and has no access catalog, so the waits for it end here. */
void access_refresh_on_store_up(gateway *gw, const ipc_link *link) {
        struct access_refresher *all = gw->access_refresher;
        if (!is_older(link) || gw->access_copy.is_known)
                return;
        gw->access_copy.was_confirmed = true;
        access_refresh_on_state(gw, &(Rq__AccessState) RQ__ACCESS_STATE__INIT);
        const uint64_t checks[] = { all->local.running, all->local.next };
        for (size_t i = 0; i < sizeof checks / sizeof checks[0]; i++)
                if (checks[i] != 0)
                        all->on_checked(gw, checks[i], STAGE_LOADED, 0);
}

/* --- life ---------------------------------------------------------------------------------- */

static rq_err reader_init(reader *r, gateway *gw, bool is_linearizable) {
        r->gw = gw;
        r->is_linearizable = is_linearizable;
        rq_list_init(&r->waiting);
        rq_list_init(&r->waiting_next);
        return rq_timer_init(&r->start, gw->loop, on_start, r);
}

rq_err access_refresh_init(gateway *gw, access_checked *on_checked, void (*recheck)(void *gw)) {
        struct access_refresher *all = gw->access_refresher = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        all->last_check = FIRST_CHECK;
        all->on_checked = on_checked;
        all->recheck = recheck;
        gw->access_copy.staleness_us = gw->config->access_staleness_us;
        rq_err r = reader_init(&all->local, gw, false);
        if (r >= 0)
                r = reader_init(&all->linearizable, gw, true);
        if (r >= 0)
                r = allowance_file_new(gw->loop, gw->config->data_dir, gw->config->access_staleness_us,
                                       &all->allowance);
        return r < 0 ? r : rq_timer_init(&all->tick, gw->loop, on_tick, gw);
}

void access_refresh_done(gateway *gw) {
        struct access_refresher *all = RQ_TAKE(gw->access_refresher, NULL);
        access_copy_done(&gw->access_copy);
        if (all == NULL)
                return;
        rq_timer_done(&all->local.start);
        rq_timer_done(&all->linearizable.start);
        rq_timer_done(&all->tick);
        (void) allowance_file_free(all->allowance);
        free(all);
}
