#include "session/response_budget.h"

#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "request/shares.h"

enum {
        MIB                     = 1024 * 1024,
        OVERDRAWN_BYTES         = 384 * MIB, /* more than one database's reads can reach */
        SOCKET_QUEUED_BYTES_MAX = 16 * MIB,
        SOCKET_CURSOR_BYTES_MAX = 64 * MIB,
        FINISHERS               = 2,
        POLL_US                 = 10 * 1000,
        WAIT_US_MAX             = 25 * 1000 * 1000, /* the store ends a read after 30 s without credit */
};

struct response_budget {
        gateway *gw;
        quota *growing, *unsent;
        rq_buf queued;            /* quota_hold: the connections' buffers, as of measured_us */
        uint64_t measured_us;
        /* These may exceed their shares, or partial responses could wait for each other forever. No database has
         * more than one. */
        response_share *finishers[FINISHERS];
        rq_list waiting;          /* the oldest first */
        rq_timer poll;
};

/* Without memory for the hold, the buffer goes uncounted until the next measurement. */
static void count_queued(void *arg, uint64_t database, size_t bytes) {
        response_budget *b = arg;
        quota_hold hold = {0};
        quota_charge(b->unsent, &hold, database, bytes);
        if (rq_buf_append(&b->queued, &hold, sizeof hold) < 0)
                quota_release(&hold);
}

static void forget_queued(response_budget *b) {
        for (quota_hold hold; b->queued.size > 0; quota_release(&hold)) {
                b->queued.size -= sizeof hold;
                memcpy(&hold, b->queued.data + b->queued.size, sizeof hold);
        }
}

void response_budget_measure(const gateway *gw) {
        response_budget *b = gw->responses;
        const uint64_t now_us = rq_clock_mono_us();
        if (now_us - b->measured_us < POLL_US)
                return;
        forget_queued(b);
        http_server_visit_buffers(gw->http, RESPONSE_FREE_BYTES, count_queued, b);
        b->measured_us = now_us;
}

static bool clients_keep_up(response_budget *b, const response_share *share) {
        if (share->socket != NULL && (http_conn_queued(share->socket) >= SOCKET_QUEUED_BYTES_MAX ||
                                      *share->cursor_bytes >= SOCKET_CURSOR_BYTES_MAX))
                return false;
        response_budget_measure(b->gw);
        return quota_allows(b->unsent, share->database, 1);
}

/* NULL: it has none. With share = NULL, finds a free one. */
static response_share **finisher_slot(response_budget *b, const response_share *share) {
        for (size_t i = 0; i < FINISHERS; i++)
                if (b->finishers[i] == share)
                        return &b->finishers[i];
        return NULL;
}

static bool has_finisher(const response_budget *b, uint64_t database) {
        for (size_t i = 0; i < FINISHERS; i++)
                if (b->finishers[i] != NULL && b->finishers[i]->database == database)
                        return true;
        return false;
}

static bool may_grow(response_budget *b, const response_share *share) {
        return share->charged.amount == 0 || finisher_slot(b, share) != NULL ||
               (quota_allows(b->growing, share->database, 1) && clients_keep_up(b, share));
}

static void poll_share(response_budget *b, response_share *share) {
        rq_assert(share->wake != NULL);
        exchange *call = exchange_find(&b->gw->exchanges, share->call_id);
        if (call == NULL) {
                share->wake = NULL;
                return;
        }
        response_share **slot = has_finisher(b, share->database) ? NULL : finisher_slot(b, NULL);
        if (slot != NULL && clients_keep_up(b, share))
                *slot = share;
        const bool is_granted = may_grow(b, share);
        if (is_granted || rq_clock_mono_us() >= share->until_us)
                RQ_TAKE(share->wake, NULL)(call, is_granted, share->credit);
        else
                rq_list_append(&b->waiting, &share->node);
}

static void on_poll(void *arg) {
        response_budget *b = arg;
        rq_list due;
        rq_list_init(&due);
        exchange_move_all(&b->waiting, &due);
        while (!rq_list_empty(&due)) {
                response_share *share = RQ_LIST_ENTRY(due.next, response_share, node);
                rq_list_remove(&share->node);
                poll_share(b, share);
        }
        if (!rq_list_empty(&b->waiting))
                rq_timer_set(&b->poll, POLL_US);
}

bool response_charge(const exchange *call, response_share *share, size_t collected_bytes) {
        response_budget *b = call->gw->responses;
        const size_t bytes = share->gathered_bytes + collected_bytes;
        if (bytes <= RESPONSE_FREE_BYTES) {
                quota_release(&share->charged);
                return true;
        }
        share->database = call->params.database;
        quota_charge(b->growing, &share->charged, share->database, bytes - RESPONSE_FREE_BYTES);
        return may_grow(b, share);
}

void response_wait(response_share *share, exchange *call, uint64_t credit, response_wake *wake) {
        response_budget *b = call->gw->responses;
        if (rq_list_empty(&b->waiting))
                rq_timer_set(&b->poll, 0);
        if (share->wake == NULL)
                rq_list_append(&b->waiting, &share->node);
        if (share->wake == NULL || share->call_id != call->id) {
                /* Ends before the call's own deadline, whose error would not name the cause. */
                const uint64_t left_us = exchange_time_left_us(call) / 6 * 5;
                share->until_us = rq_clock_mono_us() + (left_us < WAIT_US_MAX ? left_us : WAIT_US_MAX);
                share->call_id = call->id;
                share->credit = 0;
        }
        share->credit += credit;
        share->wake = wake;
}

void response_release(gateway *gw, response_share *share) {
        response_budget *b = gw->responses;
        if (RQ_TAKE(share->wake, NULL) != NULL)
                rq_list_remove(&share->node);
        response_share **slot = finisher_slot(b, share);
        if (slot != NULL)
                *slot = NULL;
        if (share->charged.amount == 0)
                return;
        count_queued(b, share->database, (size_t) share->charged.amount + RESPONSE_FREE_BYTES); /* until measured */
        quota_release(&share->charged);
        if (!rq_list_empty(&b->waiting))
                rq_timer_set(&b->poll, 0);
}

static bool is_overdrawn(const response_budget *b, uint64_t database) {
        return b->growing->used + b->unsent->used >= OVERDRAWN_BYTES &&
               (!quota_allows(b->growing, database, 1) || !quota_allows(b->unsent, database, 1));
}

bool response_budget_is_overdrawn(const exchange *call) {
        const response_budget *b = call->gw->responses;
        if (!is_overdrawn(b, call->params.database))
                return false;
        response_budget_measure(call->gw);
        return is_overdrawn(b, call->params.database);
}

const char *response_budget_refusal(const exchange *call, char text[static QUOTA_REFUSAL_BYTES]) {
        const response_budget *b = call->gw->responses;
        const uint64_t database = call->params.database;
        quota *full = !quota_allows(b->unsent, database, 1)    ? b->unsent
                      : !quota_allows(b->growing, database, 1) ? b->growing
                                                               : NULL;
        if (full == NULL) /* its WebSocket is behind */
                return RESOURCE_RESPONSES_TEXT;
        full->refusals++;
        return share_refusal(call, full->resource, text);
}

rq_err response_budget_init(gateway *gw) {
        response_budget *b = gw->responses = calloc(1, sizeof *b);
        if (b == NULL)
                return RQ_ENOMEM;
        b->gw = gw;
        b->growing = &gw->quotas[RESOURCE_GROWING_BYTES];
        b->unsent = &gw->quotas[RESOURCE_UNSENT_BYTES];
        rq_list_init(&b->waiting);
        return rq_timer_init(&b->poll, gw->loop, on_poll, b);
}

void response_budget_done(gateway *gw) {
        if (gw->responses == NULL)
                return;
        forget_queued(gw->responses);
        rq_buf_done(&gw->responses->queued);
        rq_timer_done(&gw->responses->poll);
        free(RQ_TAKE(gw->responses, NULL));
}
