#include "requests/results.h"

#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/whole_io.h"
#include "core/result_queue.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "requests/messages.h"
#include "share/global_quota.h"

enum {
        PIECE_BYTES_MAX    = 64 * 1024,
        FIRST_CREDIT_BYTES = 256 * 1024,       /* proto/README.md */
        STARVED_US         = 30 * 1000 * 1000,
};

#define NO_OWNER UINT64_MAX /* of results that were kept for an absent gateway */

/* A result that is larger than its first credit. */
typedef struct flow {
        request base;
        rq_list node;
        quota_hold slot, memory; /* slot: it may hold a file */
        int spill_fd;  /* -1: in json */
        size_t size, at;
        uint64_t credit, moved_us;
        result_header header;
        uint8_t json[];
} flow;

struct results {
        gateways *gateways;
        result_queue kept;
        result_queue kept_unsure; /* of writes that may be another node's: they push out none of the others */
        rq_list flows;
        results_stats stats;
};

rq_err results_new(gateways *g, results **ret_results) {
        results *r = calloc(1, sizeof *r);
        if (r == NULL)
                return RQ_ENOMEM;
        r->gateways = g;
        result_queue_init(&r->kept);
        result_queue_init(&r->kept_unsure);
        rq_list_init(&r->flows);
        *ret_results = r;
        return RQ_OK;
}

static void flow_free(flow *f) {
        request_remove(&f->base);
        rq_list_remove(&f->node);
        global_quota_release(&f->slot);
        global_quota_release(&f->memory);
        rq_closep(&f->spill_fd);
        free(f);
}

results *results_free(results *r) {
        if (r == NULL)
                return NULL;
        while (!rq_list_empty(&r->flows))
                flow_free(RQ_LIST_ENTRY(r->flows.next, flow, node));
        result_queue_done(&r->kept);
        result_queue_done(&r->kept_unsure);
        free(r);
        return NULL;
}

/* Tells the client that its write is done, but that its result is lost. The gateway adds those words. */
static void say_lost(results *r, gateway *gw, uint64_t request_id, uint64_t index,
                     Rq__RequestFailed__Reason reason, const char *why) {
        r->stats.refused++;
        send_failed(gw->link, request_id, RQ__REQUEST_FAILED__OUTCOME__COMMITTED, reason, index, why);
}

/* False: the spill file can't be read. */
static bool send_flow_piece(flow *f, size_t size) {
        ipc_link *link = f->base.gateway->link;
        if (f->spill_fd < 0) {
                send_result(link, f->base.id, &f->header, rq_bytes_of(f->json + f->at, size));
                return true;
        }
        result_space space;
        if (!send_result_space(link, &f->header, size, &space))
                return true; /* the link is about to end, and the flow with it */
        if (rq_read_whole_at(f->spill_fd, space.json, size, f->at) < 0)
                return false; /* nothing was committed to the link */
        send_result_written(link, f->base.id, &space, size);
        return true;
}

/* Sends what the credit allows; frees the flow at its end. */
static void pump(results *r, flow *f) {
        bool last = false;
        while (!last && f->credit > 0 && ipc_link_is_up(f->base.gateway->link)) {
                size_t size = f->size - f->at;
                if (size > PIECE_BYTES_MAX)
                        size = PIECE_BYTES_MAX;
                if (size > f->credit)
                        size = (size_t) f->credit;
                last = f->at + size == f->size;
                f->header.last = last;
                if (!send_flow_piece(f, size)) {
                        (void) rq_log_error(RQ_EIO, "Cannot read back a result of %zu bytes", f->size);
                        say_lost(r, f->base.gateway, f->base.id, f->header.index,
                                 RQ__REQUEST_FAILED__REASON__STORE_FAILED, "it can't be read back");
                        last = true;
                }
                f->at += size;
                f->credit -= size;
                r->stats.sent_bytes += size;
        }
        if (last)
                flow_free(f);
}

static void start_flow(results *r, gateway *gw, uint64_t owner, uint64_t request_id, const result_header *header,
                       rq_bytes json, int take_spill_fd, size_t size) {
        const uint64_t index = header->index;
        RQ_CLEANUP(rq_closep) int fd = take_spill_fd;
        size_t held = fd < 0 ? size : 0;
        quota_hold slot = {0}, memory = {0};
        const bool has_slot = global_quota_take(RESOURCE_LARGE_RESULTS, &slot, owner, 1);
        flow *f = has_slot && global_quota_take(RESOURCE_LARGE_RESULT_BYTES, &memory, owner, held)
                          ? malloc(sizeof *f + held) : NULL;
        if (f == NULL) {
                global_quota_release(&slot);
                global_quota_release(&memory);
                say_lost(r, gw, request_id, index, RQ__REQUEST_FAILED__REASON__OVERLOADED,
                         global_quota_refusal(has_slot ? RESOURCE_LARGE_RESULT_BYTES : RESOURCE_LARGE_RESULTS, owner,
                                              QUOTA_UNNAMED));
                return;
        }
        *f = (flow) {
                .base.kind = REQUEST_RESULT, .spill_fd = RQ_TAKE(fd, -1), .size = size, .header = *header,
                .credit = FIRST_CREDIT_BYTES, .moved_us = rq_clock_mono_us(), .slot = slot, .memory = memory,
        };
        if (held > 0)
                memcpy(f->json, json.data, held);
        rq_list_append(&r->flows, &f->node);
        if (request_add(&f->base, gw, request_id) < 0) {
                say_lost(r, gw, request_id, index, RQ__REQUEST_FAILED__REASON__OTHER, "its number is in use");
                flow_free(f);
                return;
        }
        pump(r, f);
}

static void send_now(results *r, gateway *gw, uint64_t owner, uint64_t request_id, uint64_t index,
                     const result_status *status, rq_bytes json, int take_spill_fd, size_t size) {
        if (take_spill_fd == RESULT_LOST) {
                rq_log_event(LOG_WARNING, RQ_MSG_DISK_FULL,
                             "The write at index %" PRIu64
                             " is done, but the disk has no room for its answer, which is lost",
                             index);
                say_lost(r, gw, request_id, index, RQ__REQUEST_FAILED__REASON__STORE_FAILED,
                         "the disk has no room for it");
                return;
        }
        result_header header = { .index = index, .via_log = true, .status = *status };
        r->stats.sent++;
        if (take_spill_fd >= 0 || size > FIRST_CREDIT_BYTES) {
                start_flow(r, gw, owner, request_id, &header, json, take_spill_fd, size);
                return;
        }
        r->stats.sent_bytes += json.size;
        do {
                size_t n = json.size > PIECE_BYTES_MAX ? PIECE_BYTES_MAX : json.size;
                header.last = n == json.size;
                send_result(gw->link, request_id, &header, rq_bytes_of(json.data, n));
                json = rq_bytes_of(json.data + n, json.size - n);
        } while (!header.last);
}

/* The outcome is unknown: without another node, the write is applied only if the database is salvaged. */
static void say_stalled(results *r, const apply_output *out) {
        for (const apply_result *result = out->results; result < out->results + out->count; result++) {
                gateway *gw = gateway_links_find(r->gateways, &result->gateway);
                if (gw == NULL)
                        continue;
                r->stats.refused++;
                send_failed(gw->link, result->request_id, RQ__REQUEST_FAILED__OUTCOME__UNKNOWN,
                            RQ__REQUEST_FAILED__REASON__DATABASE_DAMAGED, result->index, (const char *) out->json.data);
        }
}

void results_deliver(results *r, uint64_t owner, apply_output *out) {
        if (out->is_stalled) {
                say_stalled(r, out);
                return;
        }
        for (size_t i = 0; i < out->count; i++) {
                apply_result *result = &out->results[i];
                int fd = RQ_TAKE(result->spill_fd, -1);
                rq_bytes json = fd != -1 ? (rq_bytes) {0} : rq_bytes_of(out->json.data + result->offset, result->size);
                gateway *gw = gateway_links_find(r->gateways, &result->gateway);
                if (gw != NULL)
                        send_now(r, gw, owner, result->request_id, result->index, &result->status, json, fd,
                                 result->size);
                else
                        (void) result_queue_keep(result->own ? &r->kept : &r->kept_unsure, &result->gateway,
                                                 result->request_id, result->index, &result->status, json, fd,
                                                 result->size, rq_clock_mono_us());
        }
}

static void send_kept(results *r, result_queue *queue, gateway *gw) {
        kept_result *k;
        result_queue_expire(queue, rq_clock_mono_us());
        while ((k = result_queue_take(queue, &gw->incarnation)) != NULL) {
                rq_bytes json = k->spill_fd >= 0 ? (rq_bytes) {0} : rq_bytes_of(k->json, k->size);
                send_now(r, gw, NO_OWNER, k->request_id, k->index, &k->status, json, RQ_TAKE(k->spill_fd, -1), k->size);
                (void) kept_result_free(k);
        }
}

void results_gateway_up(results *r, gateway *gw) {
        send_kept(r, &r->kept, gw);
        send_kept(r, &r->kept_unsure, gw);
}

void results_credit(results *r, request *req, uint64_t bytes) {
        flow *f = RQ_LIST_ENTRY(req, flow, base);
        if (__builtin_add_overflow(f->credit, bytes, &f->credit))
                f->credit = UINT64_MAX;
        f->moved_us = rq_clock_mono_us();
        pump(r, f);
}

void results_cancel(request *req) { flow_free(RQ_LIST_ENTRY(req, flow, base)); }

void results_tick(results *r) {
        uint64_t now_us = rq_clock_mono_us();
        result_queue_expire(&r->kept, now_us);
        result_queue_expire(&r->kept_unsure, now_us);
        for (rq_list *at = r->flows.next, *next; at != &r->flows; at = next) {
                next = at->next;
                flow *f = RQ_LIST_ENTRY(at, flow, node);
                if (f->moved_us + STARVED_US > now_us)
                        continue;
                r->stats.starved++;
                say_lost(r, f->base.gateway, f->base.id, f->header.index, RQ__REQUEST_FAILED__REASON__TIMEOUT,
                         "the client takes it too slowly");
                flow_free(f);
        }
}

void results_stats_get(const results *r, results_stats *ret_stats) {
        *ret_stats = r->stats;
        ret_stats->flow_count = (size_t) global_quota_usage(RESOURCE_LARGE_RESULTS).used;
        ret_stats->flow_bytes = (size_t) global_quota_usage(RESOURCE_LARGE_RESULT_BYTES).used;
        ret_stats->kept_count = r->kept.count + r->kept_unsure.count;
        ret_stats->kept_bytes = r->kept.bytes + r->kept_unsure.bytes;
        ret_stats->kept_dropped = r->kept.dropped;
}
