#include "cluster/call.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/nodes.h"
#include "core/header_lines.h"
#include "core/traffic.h"
#include "server/fields.h"

enum {
        REVIEW_INTERVAL_US = 20 * 1000,
        GRACE_US           = 2 * 1000 * 1000,  /* past the time limit, so that a node's own error comes first */
        CLOCK_MARGIN_US    = 10 * 1000 * 1000, /* covers the grace, and the 5 s by which nodes' clocks may differ */
        LOOKUP_WAIT_US     = 2 * 1000 * 1000,  /* a status request is not kept waiting while no node responds */
        ATTEMPTS_MAX       = 60000,            /* X-Rq-Attempt has 16 bits */
        SLICE_BYTES        = 64 * 1024,
        SLICES_MAX         = 16,               /* of one response in one loop iteration */
        PROBLEM_BYTES      = 768,
};
#define TIMEOUT_MAX_US (UINT64_C(23) * 3600 * 1000 * 1000) /* a node accepts deadlines up to 24 hours ahead */

typedef struct calls {
        proxy *p;
        rq_list list;
        rq_list review_end; /* in the list during a review */
        rq_task review;
        rq_timer tick;
        bool is_ticking;
        rq_buf head;
        uint8_t random[64 * REQUEST_KEY_RANDOM_BYTES];
        size_t random_size;
} calls;

struct call {
        proxy *p;
        rq_list entry;
        const call_handlers *handlers;
        void *arg;
        call_request request;
        retry retry;
        uint64_t database;             /* from traffic_database_key() */
        uint64_t started_us, deadline_us;
        uint64_t cluster_deadline_us;  /* the same for all attempts; 0: the cluster has no deadlines */
        char key[REQUEST_KEY_BYTES];   /* "": none of the proxy's */
        bool has_client_key, has_host;
        bool is_in_handler, is_canceled;

        /* Between attempts. */
        uint64_t paused_until_us, paused_at_changes;
        char *last_problem;
        error_code last_error;
        bool had_response;

        /* The attempt in progress, or the last one. */
        upstream *upstream;
        int slot;
        node_id node;
        unsigned attempts;
        bool has_own_epoch;
        unsigned status;               /* 0: no head yet */
        error_code error;
        rq_buf fields;
        spool body;

        /* A partial response: body and then overflow are passed on before the connection is read again. */
        bool is_partial, is_throttled, is_complete;
        size_t passed_bytes;
        rq_buf overflow;

        rq_buf upload;                 /* framed, and waiting for a connection */
        bool upload_has_ended, is_spent;

        uint8_t text[];                /* target and fields */
};

static node *node_of(const call *c) { return c->p->nodes->at[c->slot]; }

static void destroy(call *c) {
        rq_list_remove(&c->entry);
        (void) upstream_close(c->upstream);
        free(c->last_problem);
        rq_buf_done(&c->fields);
        spool_done(&c->body);
        rq_buf_done(&c->overflow);
        rq_buf_done(&c->upload);
        free(c);
}

call *call_cancel(call *c) {
        if (c != NULL && c->is_in_handler)
                c->is_canceled = true;
        else if (c != NULL)
                destroy(c);
        return NULL;
}

/* False: the handler has canceled the call, which is gone. */
static bool leave_handler(call *c) {
        c->is_in_handler = false;
        if (!c->is_canceled)
                return true;
        destroy(c);
        return false;
}

/* --- the end ------------------------------------------------------------------ */

static call_response response_of(call *c) {
        return (call_response) { .node = c->node, .attempts = c->attempts, .status = c->status, .error = c->error,
                                 .fields = rq_buf_bytes(&c->fields), .body = spool_bytes(&c->body), .problem = "" };
}

static void finish(call *c, const call_response *response) {
        c->is_in_handler = true;
        if (c->handlers != NULL)
                c->handlers->on_response(c->arg, response);
        destroy(c);
}

static void give_up(call *c, const char *why) {
        char problem[PROBLEM_BYTES];
        const node *worst = nodes_worst(c->p->nodes);
        const bool is_uncertain = c->retry.is_uncertain;
        const bool is_transient = c->last_error != ERROR_NONE && error_code_effect(c->last_error) == EFFECT_RETRY;
        if (c->handlers == NULL) {
                destroy(c);
                return;
        }
        const int size = snprintf(problem, sizeof problem, "%s: %.100s",
                                  is_uncertain ? "the outcome is unknown, the request may or may not have been applied"
                                               : "nothing was done", why);
        if (c->last_problem != NULL)
                (void) snprintf(problem + size, sizeof problem - (size_t) size, "; last error: %.500s",
                                c->last_problem);
        else if (worst != NULL)
                (void) snprintf(problem + size, sizeof problem - (size_t) size, "; %.200s: %s", worst->url.text,
                                worst->problem);
        *(is_uncertain ? &c->p->counters.outcome_unknown : &c->p->counters.failed) += 1;
        rq_log_notice("A request failed after %u attempts: %s", c->attempts, problem);
        finish(c, &(call_response) { .failure = is_uncertain ? ERROR_OUTCOME_UNKNOWN
                                                : is_transient ? c->last_error : ERROR_UNAVAILABLE,
                                     .problem = problem, .node = c->node, .attempts = c->attempts });
}

/* --- partial responses -------------------------------------------------------- */

static bool has_backlog(const call *c) { return c->body.size > 0 || c->overflow.size > 0; }

static bool pass_piece(call *c, rq_bytes piece) {
        c->is_in_handler = true;
        c->handlers->on_piece(c->arg, piece);
        return leave_handler(c);
}

static rq_bytes next_slice(call *c) {
        const rq_bytes all = spool_bytes(&c->body);
        const size_t left = all.size - c->passed_bytes, size = left < SLICE_BYTES ? left : SLICE_BYTES;
        c->passed_bytes += size;
        return size > 0 ? rq_bytes_of(all.data + c->passed_bytes - size, size) : rq_bytes_text("");
}

/* Passes on what is buffered, and then either reads on or ends the call. The next review continues a long backlog. */
static void pump(call *c) {
        for (int i = 0; i < SLICES_MAX && has_backlog(c) && !c->is_throttled; i++) {
                if (c->passed_bytes < c->body.size) {
                        if (!pass_piece(c, next_slice(c)))
                                return;
                        continue;
                }
                RQ_CLEANUP(rq_buf_done) rq_buf overflow = RQ_TAKE(c->overflow, (rq_buf) {0});
                spool_done(&c->body);
                c->passed_bytes = 0;
                if (overflow.size > 0 && !pass_piece(c, rq_buf_bytes(&overflow)))
                        return;
        }
        if (c->upstream != NULL) {
                upstream_throttle(c->upstream, c->is_throttled || has_backlog(c));
        } else if (!has_backlog(c)) {
                c->is_in_handler = true;
                c->handlers->on_end(c->arg, c->is_complete);
                destroy(c);
        }
}

static void begin_partial(call *c) {
        call_response response = response_of(c);
        response.body = next_slice(c);
        response.is_partial = c->is_partial = c->is_in_handler = true;
        c->handlers->on_response(c->arg, &response);
        if (leave_handler(c))
                pump(c);
}

void call_throttle(call *c, bool throttled) {
        if (throttled == c->is_throttled)
                return;
        c->is_throttled = throttled;
        if (!throttled && has_backlog(c))
                rq_task_post(&c->p->calls->review);
        else if (c->upstream != NULL)
                upstream_throttle(c->upstream, throttled);
}

/* --- attempts ----------------------------------------------------------------- */

static void advance(call *c, uint64_t now_us);

static void note_problem(call *c, rq_bytes problem) {
        problem = field_take(&problem, '\n');
        rq_freep(&c->last_problem);
        if (asprintf(&c->last_problem, "%s: %.*s", node_of(c)->url.text, problem.size > 300 ? 300 : (int) problem.size,
                     problem.size > 0 ? (const char *) problem.data : "") < 0)
                c->last_problem = NULL;
        rq_log_debug("Attempt %u failed: %s", c->attempts, c->last_problem != NULL ? c->last_problem : "");
}

static void conclude(call *c, const attempt_result *result, rq_bytes problem) {
        const retry_verdict verdict = retry_judge(&c->retry, c->slot, result,
                                                  result->status == 200 ? 0 : roster_usable(&c->p->nodes->roster));
        if (verdict == RETRY_DELIVER) {
                call_response response = response_of(c);
                response.spool = &c->body;
                finish(c, &response);
                return;
        }
        note_problem(c, problem);
        node_suspect(node_of(c));
        c->last_error = result->error;
        c->had_response = result->end == ATTEMPT_RESPONDED;
        c->status = 0;
        spool_done(&c->body);
        if (verdict == RETRY_AGAIN && c->attempts < ATTEMPTS_MAX)
                advance(c, rq_clock_mono_us());
        else
                give_up(c, c->request.mode == RETRY_ONCE ? "its node was lost, and it cannot be retried"
                                                         : "no further attempt is possible");
}

/* The connection is gone. */
static void lose(call *c, bool was_sent, const char *problem) {
        if (c->is_partial) {
                node_suspect(node_of(c));
                pump(c);
                return;
        }
        /* The head of an upload does nothing without its body. */
        const bool is_lost = c->request.flow == CALL_UPLOAD ? c->is_spent : was_sent;
        conclude(c, &(attempt_result) { .end = is_lost ? ATTEMPT_LOST : ATTEMPT_NOT_SENT }, rq_bytes_text(problem));
}

static void abandon(call *c, const char *problem) {
        const bool was_sent = upstream_was_sent(c->upstream);
        c->upstream = upstream_close(c->upstream);
        lose(c, was_sent, problem);
}

static void on_failed(void *arg, const upstream_failure *failure) {
        call *c = arg;
        c->upstream = NULL;
        lose(c, failure->was_sent, failure->problem);
}

static void on_head(void *arg, unsigned status, rq_bytes lines) {
        call *c = arg;
        c->status = status;
        c->error = ERROR_NONE;
        c->fields.size = 0;
        if (rq_buf_reserve(&c->fields, lines.size) < 0) {
                abandon(c, rq_err_text(RQ_ENOMEM));
                return;
        }
        /* A node refuses a change stream with a complete 200 response, which has no error code before version 0.4. */
        if (c->request.flow == CALL_CHANGES && status == 200 && header_value(lines, "content-length").size > 0)
                c->error = ERROR_UNAVAILABLE;
        for (header_line line; header_next(&lines, &line);) {
                if (header_is(&line, "x-rq-token"))
                        lineage_note_token(&c->p->nodes->lineage, c->database, line.value);
                else if (header_is(&line, "x-rq-error"))
                        c->error = error_code_parse(line.value);
                else if (header_is(&line, "content-length") ? strcmp(c->request.method, "HEAD") != 0
                                                            : header_is_hop_by_hop(&line) || header_is(&line, "date"))
                        continue;
                (void) rq_buf_append_bytes(&c->fields, line.text);
        }
        if ((c->request.flow == CALL_DOWNLOAD || c->request.flow == CALL_CHANGES) && status == 200 &&
            c->error == ERROR_NONE)
                begin_partial(c);
}

static void on_body(void *arg, rq_bytes piece) {
        call *c = arg;
        if (c->is_partial && !has_backlog(c)) {
                (void) pass_piece(c, piece);
                return;
        }
        const rq_err r = c->is_partial ? RQ_OK : spool_append(&c->body, piece);
        if (r >= 0 && !c->is_partial)
                return;
        if (c->handlers == NULL || c->handlers->on_piece == NULL) {
                c->retry.mode = RETRY_ONCE;
                abandon(c, "the response does not fit the proxy's buffers");
        } else if (rq_buf_append_bytes(&c->overflow, piece) < 0) {
                abandon(c, rq_err_text(RQ_ENOMEM));
        } else if (!c->is_partial) {
                begin_partial(c);
        }
}

static void on_end(void *arg) {
        call *c = arg;
        const rq_bytes body = spool_bytes(&c->body);
        c->upstream = NULL;
        if (c->is_partial) {
                c->is_complete = true;
                pump(c);
                return;
        }
        if (c->error == ERROR_NONE && c->status >= 400)
                c->error = retry_error_of_text(c->status, body);
        const attempt_result result = {
                .end = ATTEMPT_RESPONDED, .status = c->status, .error = c->error, .has_own_epoch = c->has_own_epoch,
                .may_crash = c->status == 503 && body.size > 0 && memmem(body.data, body.size, "broke twice", 11),
                .is_spent = c->is_spent,
        };
        conclude(c, &result, body);
}

/* The first time, this shows that the connection is established. Until then the upload can go to another node. */
static void on_drained(void *arg) {
        call *c = arg;
        if (!c->is_spent) {
                RQ_CLEANUP(rq_buf_done) rq_buf upload = RQ_TAKE(c->upload, (rq_buf) {0});
                c->is_spent = true;
                if (upstream_write(c->upstream, rq_buf_bytes(&upload), c->upload_has_ended) < 0)
                        abandon(c, rq_err_text(RQ_ENOMEM));
                return;
        }
        c->is_in_handler = true;
        c->handlers->on_drained(c->arg);
        (void) leave_handler(c);
}

rq_err call_write(call *c, rq_bytes piece, bool is_last) {
        const bool is_chunk = c->request.upload_bytes == REQUEST_CHUNKED && piece.size > 0;
        rq_err r = is_chunk ? rq_buf_printf(&c->upload, "%zx\r\n", piece.size) : RQ_OK;
        if (r >= 0 && piece.size > 0)
                r = rq_buf_append_bytes(&c->upload, piece);
        if (r >= 0 && is_chunk)
                r = rq_buf_append_text(&c->upload, "\r\n");
        if (r >= 0 && is_last && c->request.upload_bytes == REQUEST_CHUNKED)
                r = rq_buf_append_text(&c->upload, "0\r\n\r\n");
        c->upload_has_ended = is_last;
        if (r < 0 || !c->is_spent)
                return r;
        r = upstream_write(c->upstream, rq_buf_bytes(&c->upload), is_last);
        c->upload.size = 0;
        return r;
}

static rq_err send_to(call *c, node *n) {
        static const upstream_handlers handlers = { .on_head = on_head, .on_body = on_body, .on_end = on_end,
                                                    .on_failed = on_failed, .on_drained = on_drained };
        const call_request *request = &c->request;
        rq_buf *text = &c->p->calls->head;
        if (c->attempts == 0)
                c->cluster_deadline_us = request->mode == RETRY_KEYED && n->has_deadlines
                                                 ? c->deadline_us + n->clock_offset_us + CLOCK_MARGIN_US : 0;
        const request_head head = {
                .method = request->method, .target = request->target, .fields = request->fields,
                .host = c->has_host ? NULL : node_url_authority(&n->url),
                .position = request->has_no_position ? NULL : &c->p->nodes->lineage, .database = c->database,
                .key = c->key[0] != '\0' ? c->key : NULL,
                .keeps_key = c->has_client_key && c->cluster_deadline_us != 0,
                .deadline_us = c->cluster_deadline_us,
                /* A node looks for no earlier result in attempt 1, but the client may have used its key before. */
                .attempt = c->attempts + 1 + c->has_client_key,
                .body_bytes = request->flow == CALL_UPLOAD ? request->upload_bytes : request->body.size,
        };
        rq_err r = request_head_write(&head, text, &c->has_own_epoch);
        const upstream_request sent = { .head = rq_buf_bytes(text), .body = request->body,
                                        .is_incomplete = request->flow == CALL_UPLOAD,
                                        .is_head = strcmp(request->method, "HEAD") == 0 };
        if (r >= 0)
                r = upstream_send(&n->pool, &sent, &handlers, c, &c->upstream);
        if (r < 0)
                return r;
        n->requests++;
        c->p->counters.retries += c->attempts++ > 0;
        return RQ_OK;
}

/* Starts an attempt if a node is available. Returns ROSTER_LOST, ROSTER_WAIT, or the slot. Runs no handler. */
static int try_send(call *c, uint64_t now_us) {
        nodes *all = c->p->nodes;
        if (now_us < c->paused_until_us && c->paused_at_changes == all->changes)
                return ROSTER_WAIT;
        const slot_set excluded = c->retry.tried | c->retry.refused;
        /* A broken connection is no reason to leave the preferred node: a commit would fail at any other. */
        const bool insists = c->request.pinned || !c->had_response;
        int slot = roster_choose(&all->roster, c->request.node, insists, excluded);
        if (slot == ROSTER_LOST && !c->request.pinned)
                slot = roster_choose(&all->roster, NODE_ANY, false, excluded);
        if (slot >= 0) {
                c->slot = slot;
                c->node = all->roster.nodes[slot].id;
                const rq_err r = send_to(c, all->at[slot]);
                if (r >= 0)
                        return slot;
                note_problem(c, rq_bytes_text(rq_err_text(r)));
        }
        if (slot >= 0 || (slot == ROSTER_WAIT && excluded != 0)) {
                c->paused_until_us = now_us + retry_pause(&c->retry);
                c->paused_at_changes = all->changes;
        }
        return slot == ROSTER_LOST ? ROSTER_LOST : ROSTER_WAIT;
}

/* For a call between attempts. */
static void advance(call *c, uint64_t now_us) {
        if (now_us >= c->deadline_us) {
                give_up(c, "no node completed it in time");
                return;
        }
        const int slot = try_send(c, now_us);
        if (slot == ROSTER_LOST && c->handlers != NULL)
                give_up(c, "the node that holds its state is lost");
        else if (slot == ROSTER_WAIT && (nodes_are_rejected(c->p->nodes) ||
                                         (c->request.mode == RETRY_LOOKUP && now_us - c->started_us > LOOKUP_WAIT_US)))
                give_up(c, "no node is usable");
}

/* --- reviews ------------------------------------------------------------------ */

/* The more an abandoned attempt costs, the more evidence against its node it takes. */
static bool should_leave_node(const call *c, uint64_t now_us) {
        const roster *r = &c->p->nodes->roster;
        const roster_node *n = &r->nodes[c->slot];
        const bool is_gone = n->state == NODE_SILENT || n->state == NODE_DOWN || n->state == NODE_REJECTED;
        const bool is_irreplaceable = c->is_partial ? c->request.flow != CALL_CHANGES
                                                    : c->request.is_patient && c->request.mode == RETRY_ONCE &&
                                                              upstream_was_sent(c->upstream);
        if (is_gone && now_us - n->since_us > c->p->config->timeout_us)
                return true;
        if (is_irreplaceable)
                return false;
        if (c->request.mode == RETRY_LOOKUP) /* an unready node's response is as good as any */
                return is_gone && roster_is_lost(r, c->slot);
        if (c->node == c->request.node || c->request.mode == RETRY_ONCE)
                return roster_is_lost(r, c->slot);
        /* A request that has outlived one node already may be what overloads them, so it waits longer each time. */
        const uint64_t wait_us = c->p->config->probe_timeout_us * 2 * c->retry.losses;
        return n->state == NODE_REJECTED || (roster_is_superseded(r, c->slot) && now_us - n->since_us >= wait_us);
}

static void review(call *c, uint64_t now_us) {
        if (c->upstream != NULL && should_leave_node(c, now_us))
                abandon(c, node_of(c)->problem);
        else if (c->is_partial && has_backlog(c))
                pump(c);
        else if (c->upstream == NULL && !c->is_partial)
                advance(c, now_us);
        else if (c->status == 0 && now_us > c->deadline_us + GRACE_US &&
                 !(c->request.is_patient && upstream_was_sent(c->upstream)))
                abandon(c, "no response in time");
}

static void keep_ticking(calls *all) {
        if (!all->is_ticking && !rq_list_empty(&all->list)) {
                all->is_ticking = true;
                rq_timer_set(&all->tick, REVIEW_INTERVAL_US);
        }
}

/* Handlers may start and cancel any call meanwhile. */
static void on_review(void *arg) {
        calls *all = arg;
        const uint64_t now_us = rq_clock_mono_us();
        rq_list_append(&all->list, &all->review_end);
        while (all->list.next != &all->review_end) {
                call *c = RQ_LIST_ENTRY(all->list.next, call, entry);
                rq_list_remove(&c->entry);
                rq_list_append(&all->list, &c->entry);
                review(c, now_us);
        }
        rq_list_remove(&all->review_end);
        keep_ticking(all);
}

static void on_tick(void *arg) {
        ((calls *) arg)->is_ticking = false;
        on_review(arg);
}

static void on_probed(void *arg) { rq_task_post(&((calls *) arg)->review); }

/* --- life --------------------------------------------------------------------- */

static void make_key(calls *all, char key[static REQUEST_KEY_BYTES]) {
        if (all->random_size == 0)
                rq_random_bytes(all->random, all->random_size = sizeof all->random);
        all->random_size -= REQUEST_KEY_RANDOM_BYTES;
        request_key_write(rq_clock_wall_us() / 1000, all->random + all->random_size, key);
}

static rq_bytes copy_to(uint8_t *to, rq_bytes from) {
        if (from.size > 0)
                memcpy(to, from.data, from.size);
        return rq_bytes_of(to, from.size);
}

rq_err call_start(proxy *p, const call_request *request, const call_handlers *handlers, void *arg, call **ret_call) {
        const uint64_t now_us = rq_clock_mono_us(),
                       timeout_us = request->timeout_us > 0 ? request->timeout_us : p->config->timeout_us;
        call *c = malloc(sizeof *c + request->target.size + request->fields.size);
        if (c == NULL)
                return RQ_ENOMEM;
        *c = (call) {
                .p = p, .handlers = handlers, .arg = arg, .request = *request, .body = { .budget = &p->buffers },
                .retry = { .mode = request->mode, .is_bound = request->pinned && request->node != NODE_ANY,
                           .searches = request->searches, .is_stream = request->flow == CALL_CHANGES },
                .started_us = now_us,
                .deadline_us = now_us + (timeout_us < TIMEOUT_MAX_US ? timeout_us : TIMEOUT_MAX_US),
        };
        c->request.target = copy_to(c->text, request->target);
        rq_bytes fields = c->request.fields = copy_to(c->text + request->target.size, request->fields);
        rq_bytes namespace = {0};
        for (header_line line; header_next(&fields, &line);) {
                c->has_host |= header_is(&line, "host");
                c->has_client_key |= header_is(&line, "idempotency-key");
                if (header_is(&line, "x-namespace"))
                        namespace = line.value;
        }
        c->database = traffic_database_key(request->method, request->target, namespace);
        if (request->mode == RETRY_KEYED && !c->has_client_key)
                make_key(p->calls, c->key);
        p->counters.requests++;
        rq_list_append(&p->calls->list, &c->entry);
        keep_ticking(p->calls);
        if (try_send(c, now_us) == ROSTER_LOST)
                rq_task_post(&p->calls->review);
        *ret_call = c;
        return RQ_OK;
}

rq_err calls_new(proxy *p, calls **ret_calls) {
        calls *all = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        all->p = p;
        rq_list_init(&all->list);
        rq_err r = rq_task_init(&all->review, p->loop, on_review, all);
        if (r >= 0)
                r = rq_timer_init(&all->tick, p->loop, on_tick, all);
        if (r < 0) {
                (void) calls_free(all);
                return r;
        }
        p->nodes->on_probed = on_probed;
        p->nodes->arg = all;
        *ret_calls = all;
        return RQ_OK;
}

calls *calls_free(calls *all) {
        if (all == NULL)
                return NULL;
        all->p->nodes->on_probed = NULL;
        for (rq_list *at = all->list.next, *next; at != &all->list; at = next) {
                next = at->next;
                destroy(RQ_LIST_ENTRY(at, call, entry));
        }
        rq_task_done(&all->review);
        rq_timer_done(&all->tick);
        rq_buf_done(&all->head);
        free(all);
        return NULL;
}
