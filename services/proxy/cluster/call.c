#include "cluster/call.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/call_body.h"
#include "cluster/site.h"
#include "core/header_lines.h"
#include "core/json_peek.h"
#include "core/query.h"
#include "core/released_texts.h"
#include "core/traffic.h"
#include "damage_advice.h"
#include "server/fields.h"

enum {
        REVIEW_INTERVAL_US = 20 * 1000,
        GRACE_US           = 2 * 1000 * 1000,  /* past the time limit, so that a node's own error comes first */
        CLOCK_MARGIN_US    = 10 * 1000 * 1000, /* covers the grace, and the 5 s by which nodes' clocks may differ */
        LOOKUP_WAIT_US     = 2 * 1000 * 1000,  /* a status request is not kept waiting while no node responds */
        LOCAL_WAIT_US      = 1000 * 1000,      /* of a read at a near node that cannot catch up */
        DAMAGED_US         = 10 * 1000 * 1000, /* a damaged node is avoided for so long; most repairs are quicker */
        ATTEMPTS_MAX       = 60000,            /* X-Rq-Attempt has 16 bits */
};
#define MALFORMED_DEADLINE UINT64_MAX /* a node refuses it */
#define TIMEOUT_MAX_US (UINT64_C(23) * 3600 * 1000 * 1000) /* a node accepts deadlines up to 24 hours ahead */

static node *node_of(const call *c) { return c->p->nodes->at[c->slot]; }

/* --- attempts ----------------------------------------------------------------- */

static void advance(call *c, uint64_t now_us);

static void note_problem(call *c, rq_bytes problem) {
        const rq_bytes message = json_peek_member(problem, "message"); /* of a Hrana error */
        problem = message.size > 0 ? message : field_take(&problem, '\n');
        rq_freep(&c->last_problem);
        if (refusal_is_of_share(problem))
                c->last_problem = strndup((const char *) problem.data, problem.size);
        else if (asprintf(&c->last_problem, "%s: %.*s", node_of(c)->url.text,
                          problem.size > 300 ? 300 : (int) problem.size,
                          problem.size > 0 ? (const char *) problem.data : "") < 0)
                c->last_problem = NULL;
        rq_log_debug("Attempt %u failed: %s", c->attempts, c->last_problem != NULL ? c->last_problem : "");
}

/* A transaction cannot move, so its client's next attempt must begin at another node. */
static void note_damage(const call *c, rq_bytes problem) {
        if (c->result.error != ERROR_DATABASE_DAMAGED &&
            (c->result.error != ERROR_NOT_COMMITTED || problem.size == 0 ||
             memmem(problem.data, problem.size, DAMAGE_ADVICE, strlen(DAMAGE_ADVICE)) == NULL))
                return;
        node_of(c)->damaged_database = c->database;
        node_of(c)->damaged_until_us = rq_clock_mono_us() + DAMAGED_US;
}

/* The nodes to pass over for the call's next attempt. Damaged ones are among them while there is another. */
static slot_set excluded_nodes(const call *c, uint64_t now_us) {
        const nodes *all = c->p->nodes;
        const slot_set excluded = c->retry.tried | c->retry.refused;
        slot_set avoided = excluded;
        for (unsigned slot = 0; slot < all->roster.slot_count && c->request.node == NODE_ANY; slot++)
                if (all->at[slot] != NULL && now_us < all->at[slot]->damaged_until_us &&
                    all->at[slot]->damaged_database == c->database)
                        avoided |= UINT64_C(1) << slot;
        return avoided != excluded && (roster_usable(&all->roster) & ~avoided) != 0 ? avoided : excluded;
}

static void conclude(call *c, rq_bytes problem) {
        attempt_result *result = &c->result;
        note_damage(c, problem);
        result->is_spent = c->request_body == BODY_SPENT;
        const retry_verdict verdict = retry_judge(&c->retry, c->slot, result, &c->p->nodes->roster);
        if (verdict == RETRY_DELIVER || (result->error == ERROR_DEADLINE_PASSED && c->client_deadline_us != 0)) {
                call_response response = call_response_of(c);
                response.spool = &c->body;
                call_finish(c, &response);
                return;
        }
        if (result->status != 421) /* its advice, to use another node, is not for a client of the proxy */
                note_problem(c, problem);
        if (result->error != ERROR_OVERLOADED) { /* which may concern only this database */
                c->was_interrupted = true;
                node_suspect(node_of(c));
        }
        c->last = *result;
        call_enter(c, CALL_NEEDS_NODE);
        call_drop_response(c);
        if (verdict == RETRY_AGAIN && c->attempts < ATTEMPTS_MAX)
                advance(c, rq_clock_mono_us());
        else
                call_give_up(c, c->request.mode == RETRY_ONCE ? "its node was lost, and it cannot be retried"
                                                              : "no further attempt is possible");
}

/* The connection is gone. */
static void lose(call *c, bool was_sent, const char *problem) {
        if (c->state == CALL_STREAMING) {
                call_enter(c, CALL_TRUNCATED);
                node_suspect(node_of(c));
                call_body_pump(c);
                return;
        }
        /* The head of an upload does nothing without its body. */
        const bool is_lost = c->request.flow == CALL_UPLOAD ? c->request_body == BODY_SPENT : was_sent;
        c->result = (attempt_result) { .end = is_lost ? ATTEMPT_LOST : ATTEMPT_NOT_SENT };
        conclude(c, rq_bytes_text(problem));
}

static bool is_sent(const call *c) { return c->upstream != NULL && upstream_was_sent(c->upstream); }

static void abandon(call *c, const char *problem) {
        const bool was_sent = is_sent(c);
        upstream_ticket_cancel(&c->ticket);
        c->upstream = upstream_close(c->upstream);
        lose(c, was_sent, problem);
}

static void on_failed(void *arg, const upstream_failure *failure) {
        call *c = arg;
        c->upstream = NULL;
        lose(c, failure->was_sent, failure->problem);
}

/* A fork's path names its source, so the new database is learned from its first own request. */
static void accept_credentials(call *c) {
        char name[TRAFFIC_NAME_BYTES] = "";
        if (c->database != 0)
                traffic_database_name(c->request.target, header_value(c->request.fields, "x-namespace"), name);
        if (c->database != 0 && traffic_state_key(STATE_NONE, rq_bytes_text(name)) != c->database)
                return;
        tenants_accept(&c->p->tenants, c->database, header_value(c->request.fields, "authorization"));
        tenants_set_name(&c->p->tenants, c->database, name);
}

/* Only requests for data, and POST requests, are sure to need credentials and an existing database. */
static void note_credentials(call *c, unsigned status) {
        c->is_accepted = status == 200 && (!c->request.has_no_position || strcmp(c->request.method, "POST") == 0);
        if (c->is_accepted && c->request.owner != c->database)
                accept_credentials(c);
        else if (status == 401)
                tenants_refuse(&c->p->tenants, c->database, header_value(c->request.fields, "authorization"));
}

static void on_head(void *arg, unsigned status, rq_bytes lines) {
        call *c = arg;
        c->result.status = status;
        c->result.error = ERROR_NONE;
        c->fields.size = c->content_length = 0;
        call_enter(c, CALL_BUFFERING);
        note_credentials(c, status);
        if (rq_buf_reserve(&c->fields, lines.size) < 0) {
                abandon(c, rq_err_text(RQ_ENOMEM));
                return;
        }
        /* A node refuses a change stream with a complete 200 response, which has no error code before version 0.4. */
        if (c->request.flow == CALL_CHANGES && status == 200 && header_value(lines, "content-length").size > 0)
                c->result.error = ERROR_UNAVAILABLE;
        for (header_line line; header_next(&lines, &line);) {
                if (header_is(&line, "content-length"))
                        (void) query_number(line.value, &c->content_length);
                if (header_is(&line, "x-rq-token"))
                        lineage_note_token(&c->p->nodes->lineage, c->database, line.value);
                else if (header_is(&line, "x-rq-error"))
                        c->result.error = error_code_parse(line.value);
                else if (header_is(&line, "content-length") ? strcmp(c->request.method, "HEAD") != 0
                                                            : header_is_hop_by_hop(&line) || header_is(&line, "date"))
                        continue;
                (void) rq_buf_append_bytes(&c->fields, line.text);
        }
        if ((c->request.flow == CALL_DOWNLOAD || c->request.flow == CALL_CHANGES) && status == 200 &&
            c->result.error == ERROR_NONE)
                call_body_stream(c);
}

static void on_body(void *arg, rq_bytes piece) { call_body_take(arg, piece); }

static void on_end(void *arg) {
        call *c = arg;
        const rq_bytes body = spool_bytes(&c->body);
        c->upstream = NULL;
        if (c->state == CALL_STREAMING) {
                call_enter(c, CALL_FLUSHING);
                call_body_pump(c);
                return;
        }
        if (c->result.status >= 400 && !node_of(c)->has_all_codes)
                c->result.error = released_error(c->result.status, c->result.error, body);
        c->result.end = ATTEMPT_RESPONDED;
        /* The body of a refusal with status 200 names no cause. */
        conclude(c, c->result.status == 200 ? rq_bytes_text(error_code_name(c->result.error)) : body);
}

/* The first time, this shows that the connection is established. Until then the upload can go to another node. */
static void on_drained(void *arg) {
        call *c = arg;
        if (c->request_body != BODY_SPENT) {
                RQ_CLEANUP(rq_buf_done) rq_buf upload = RQ_TAKE(c->upload, (rq_buf) {0});
                const bool is_last = c->request_body == BODY_COMPLETE;
                c->request_body = BODY_SPENT;
                if (upstream_write(c->upstream, rq_buf_bytes(&upload), is_last) < 0)
                        abandon(c, rq_err_text(RQ_ENOMEM));
                return;
        }
        c->handler = HANDLER_RUNNING;
        c->handlers->on_drained(c->arg);
        (void) call_leave_handler(c);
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
        if (is_last && c->request_body == BODY_ARRIVING)
                c->request_body = BODY_COMPLETE;
        if (r < 0 || c->request_body != BODY_SPENT)
                return r;
        r = upstream_write(c->upstream, rq_buf_bytes(&c->upload), is_last);
        c->upload.size = 0;
        return r;
}

/* The log's clock can be ahead of all machines. An unready node may not have reached those entries, and a deadline
 * by its time would have passed on the others. */
static uint64_t clock_offset_of(const node *n) {
        const uint64_t ready_us = n->all->ready_clock_offset_us;
        return n->vote.is_ready || n->clock_offset_us > ready_us ? n->clock_offset_us : ready_us;
}

static uint64_t cluster_deadline_of(const call *c, const node *n) {
        const uint64_t own_us = c->deadline_us + clock_offset_of(n) + CLOCK_MARGIN_US,
                       clients_us = c->key_owner == KEY_OF_CLIENT ? c->client_deadline_us : 0;
        if (c->request.mode != RETRY_KEYED || !n->has_deadlines || clients_us == MALFORMED_DEADLINE)
                return clients_us;
        return clients_us != 0 && clients_us < own_us ? clients_us : own_us;
}

static rq_err send_to(call *c, node *n) {
        static const upstream_handlers handlers = { .on_head = on_head, .on_body = on_body, .on_end = on_end,
                                                    .on_failed = on_failed, .on_drained = on_drained };
        const call_request *request = &c->request;
        rq_buf *text = &c->p->calls->head;
        if (c->attempts == 0)
                c->cluster_deadline_us = cluster_deadline_of(c, n);
        const request_head head = {
                .method = request->method, .target = request->target, .fields = request->fields,
                .defaults = request->has_no_position ? (rq_bytes) {0} : rq_buf_bytes(&c->p->config->read_default),
                .host = node_url_authority(&n->url),
                .position = request->has_no_position ? NULL : &c->p->nodes->lineage, .database = c->database,
                .key = c->key_owner == KEY_OF_PROXY ? c->key : NULL,
                .keeps_key = c->key_owner == KEY_OF_CLIENT && c->cluster_deadline_us != 0,
                .deadline_us = c->cluster_deadline_us,
                /* A node looks for no earlier result in attempt 1, but the client may have used its key before. */
                .attempt = c->attempts + 1 + (c->key_owner == KEY_OF_CLIENT),
                .body_bytes = request->flow == CALL_UPLOAD ? request->upload_bytes : request->body.size,
        };
        rq_err r = request_head_write(&head, text, &c->result.has_own_epoch);
        const upstream_request sent = { .ticket = &c->ticket, .head = rq_buf_bytes(text), .body = request->body,
                                        .is_incomplete = request->flow == CALL_UPLOAD,
                                        .is_head = strcmp(request->method, "HEAD") == 0 };
        if (r >= 0)
                r = upstream_send(&n->pool, &sent, &handlers, c, &c->upstream);
        if (r < 0)
                return r;
        call_enter(c, CALL_AWAITS_HEAD);
        n->requests++;
        n->used_us = c->started_us;
        c->p->counters.retries += c->attempts++ > 0;
        return RQ_OK;
}

static void on_turn(upstream_ticket *ticket, const upstream_failure *failure) {
        call *c = RQ_LIST_ENTRY(ticket, call, ticket);
        node *n = node_of(c);
        /* A probe may have found meanwhile that the address is no longer the cluster's. */
        if (failure != NULL || !node_state_is_usable(node_health(n)->state)) {
                lose(c, false, failure != NULL ? failure->problem : n->problem);
                return;
        }
        const rq_err r = send_to(c, n);
        if (r < 0)
                lose(c, false, rq_err_text(r));
}

/* All other requests of a database may be waiting for its open transaction, and other transactions for its commit. So
 * each of the three has its own share of connections. */
static uint64_t ticket_owner(const call_request *request) {
        if (request->is_ending)
                return quota_owner_of(rq_bytes_of(&request->owner, sizeof request->owner));
        return request->node != NODE_ANY && !request->is_queued ? ~request->owner : request->owner;
}

static rq_err ask_for_connection(call *c, node *n) {
        c->ticket = (upstream_ticket) { .owner = ticket_owner(&c->request), .on_turn = on_turn,
                                        .needs_new = c->request.flow == CALL_UPLOAD };
        call_enter(c, CALL_NEEDS_CONNECTION);
        const rq_err r = upstream_ticket_ask(&c->ticket, &n->pool) ? send_to(c, n) : RQ_OK;
        if (r < 0)
                call_enter(c, CALL_NEEDS_NODE);
        return r;
}

/* Starts an attempt if a node is available. Returns ROSTER_LOST, ROSTER_WAIT, or the slot. Runs no handler. */
static int try_send(call *c, uint64_t now_us) {
        nodes *all = c->p->nodes;
        if (now_us < c->paused_until_us && c->paused_at_changes == all->changes)
                return ROSTER_WAIT;
        const slot_set excluded = excluded_nodes(c, now_us);
        /* A broken connection or overload is no reason to leave the preferred node: a commit fails at any other. */
        bool insists = c->request.pinned || c->last.end != ATTEMPT_RESPONDED ||
                       (c->last.error == ERROR_OVERLOADED && !c->request.needs_slot);
        if (c->request.is_queued) {
                c->request.node = c->p->calls->queue_node;
                insists = c->last.error != ERROR_STOPPING && c->retry.refused == 0;
        }
        int slot = c->request.is_local_read ? roster_choose_near(&all->roster, excluded) : ROSTER_WAIT;
        if (slot < 0)
                slot = roster_choose(&all->roster, c->request.node, insists, excluded);
        if (slot == ROSTER_LOST && !c->request.pinned)
                slot = roster_choose(&all->roster, NODE_ANY, false, excluded);
        if (slot >= 0) {
                c->slot = slot;
                c->node = all->roster.nodes[slot].id;
                if (c->request.is_queued)
                        c->p->calls->queue_node = c->node;
                const rq_err r = ask_for_connection(c, all->at[slot]);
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
                call_give_up(c, "no node completed it in time");
                return;
        }
        const int slot = try_send(c, now_us);
        if (slot == ROSTER_LOST && c->handlers != NULL)
                call_give_up(c, "the node that holds its state is lost");
        else if (slot == ROSTER_WAIT && (nodes_are_rejected(c->p->nodes) ||
                                         (c->request.mode == RETRY_LOOKUP && now_us - c->started_us > LOOKUP_WAIT_US)))
                call_give_up(c, "no node is usable");
}

/* --- reviews ------------------------------------------------------------------ */

/* The more an abandoned attempt costs, the more evidence against its node it takes. */
static bool should_leave_node(const call *c, uint64_t now_us) {
        const roster *r = &c->p->nodes->roster;
        const roster_node *n = &r->nodes[c->slot];
        const bool is_gone = n->state == NODE_SILENT || n->state == NODE_DOWN || n->state == NODE_REJECTED;
        const bool is_irreplaceable = call_is_partial(c) ? c->request.flow != CALL_CHANGES
                                                         : c->request.is_patient && c->request.mode == RETRY_ONCE &&
                                                                   is_sent(c);
        if (is_gone && now_us - n->since_us > c->p->config->timeout_us)
                return true;
        if (is_irreplaceable)
                return false;
        /* Without a leader, a near node never gets a write that the read waits for. */
        if (c->request.is_local_read && n->is_near && n->serves_reads)
                return roster_is_superseded(r, c->slot) && now_us - c->started_us > LOCAL_WAIT_US;
        if (c->request.is_local_read && is_gone && roster_choose_near(r, 0) >= 0)
                return true;
        if (c->request.mode == RETRY_LOOKUP) /* an unready node's response is as good as any */
                return is_gone && roster_is_lost(r, c->slot);
        if (c->node == c->request.node || c->request.mode == RETRY_ONCE)
                return roster_is_lost(r, c->slot);
        /* A request that has outlived one node already may be what overloads them, so it waits longer each time. */
        const uint64_t wait_us = c->p->config->probe_timeout_us * 2 * c->retry.losses;
        return n->state == NODE_REJECTED || (roster_is_superseded(r, c->slot) && now_us - n->since_us >= wait_us);
}

static void end_wait_for_connection(call *c) {
        char text[REFUSAL_BYTES];
        quota *shares = &node_of(c)->pool.shares;
        if (quota_allows(shares, c->ticket.owner, 1)) {
                abandon(c, "no connection to the node could be opened in time");
                return;
        }
        shares->refusals++;
        upstream_ticket_cancel(&c->ticket);
        c->result = (attempt_result) { .end = ATTEMPT_NOT_SENT, .error = ERROR_OVERLOADED };
        conclude(c, rq_bytes_text(call_refusal(c, resource_table[shares->resource].refusal, shares, c->ticket.owner,
                                               text)));
}

/* Whether current results of all probes could get the call to a better node. Streams wait by nature. */
static bool is_kept_waiting(const call *c, uint64_t now_us) {
        if (c->state == CALL_NEEDS_NODE)
                return c->handlers != NULL;
        if (c->state > CALL_AWAITS_HEAD || (is_sent(c) && (c->request.is_patient || c->request.flow == CALL_CHANGES)))
                return false;
        const roster_node *n = node_health(node_of(c));
        return !(n->is_near && n->state == NODE_HEALTHY) && now_us - c->started_us > site_probe_timeout_us(node_of(c));
}

static void review(call *c, uint64_t now_us) {
        if (is_kept_waiting(c, now_us))
                nodes_hurry(c->p->nodes);
        if ((c->upstream != NULL || c->state == CALL_NEEDS_CONNECTION) && should_leave_node(c, now_us)) {
                abandon(c, node_of(c)->problem);
                return;
        }
        switch (c->state) {
        case CALL_NEEDS_NODE:
                advance(c, now_us);
                return;
        case CALL_NEEDS_CONNECTION:
                if (!node_state_is_usable(node_health(node_of(c))->state))
                        abandon(c, node_of(c)->problem);
                else if (now_us > c->deadline_us + GRACE_US)
                        end_wait_for_connection(c);
                return;
        case CALL_AWAITS_HEAD:
                if (now_us > c->deadline_us + GRACE_US && !(c->request.is_patient && is_sent(c)))
                        abandon(c, "no response in time");
                return;
        case CALL_BUFFERING:
                return;
        case CALL_NEEDS_MEMORY:
                call_body_retry_admission(c, now_us);
                return;
        case CALL_STREAMING:
        case CALL_FLUSHING:
        case CALL_TRUNCATED:
                call_body_pump(c);
                return;
        }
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

/* Copies the header lines, except the deadline, which each attempt adds. */
static void take_fields(call *c, uint8_t *to) {
        rq_bytes rest = c->request.fields, namespace = {0};
        size_t size = 0;
        for (header_line line; header_next(&rest, &line);) {
                if (header_is(&line, "idempotency-key"))
                        c->key_owner = KEY_OF_CLIENT;
                if (header_is(&line, "x-namespace"))
                        namespace = line.value;
                if (!header_is(&line, "x-rq-deadline"))
                        size += copy_to(to + size, line.text).size;
                else if (!query_number(line.value, &c->client_deadline_us) || c->client_deadline_us == 0)
                        c->client_deadline_us = MALFORMED_DEADLINE;
        }
        c->request.fields = rq_bytes_of(to, size);
        c->database = traffic_database_key(c->request.method, c->request.target, namespace);
}

rq_err call_start(proxy *p, const call_request *request, const call_handlers *handlers, void *arg, call **ret_call) {
        const uint64_t now_us = rq_clock_mono_us(),
                       timeout_us = request->timeout_us > 0 ? request->timeout_us : p->config->timeout_us;
        const size_t head_bytes = request->target.size + request->fields.size,
                     own_bytes = sizeof(call) + head_bytes + (handlers == NULL ? request->body.size : 0),
                     body_bytes = request->flow == CALL_UPLOAD ? SIZE_MAX : request->body.size,
                     more_bytes = own_bytes + upstream_memory(p->config->nodes[0].is_tls, head_bytes, body_bytes);
        if (!budget_admits(&p->buffers.memory, request->owner, more_bytes, own_bytes))
                return RQ_EFULL;
        call *c = malloc(own_bytes);
        if (c == NULL)
                return RQ_ENOMEM;
        *c = (call) {
                .p = p, .handlers = handlers, .arg = arg, .request = *request,
                .body = { .budget = &p->buffers, .owner = request->owner },
                .retry = { .mode = request->mode, .is_pinned = request->pinned,
                           .is_bound = request->pinned && request->node != NODE_ANY,
                           .searches = request->searches, .is_stream = request->flow == CALL_CHANGES,
                           .needs_state = request->pinned || request->searches ||
                                          (request->node != NODE_ANY && request->mode == RETRY_ONCE),
                           .needs_slot = request->needs_slot, .only_reads = request->only_reads,
                           .is_ending = request->is_ending },
                .request_body = request->flow == CALL_UPLOAD ? BODY_ARRIVING : BODY_COMPLETE,
                .overflow = { .budget = &p->buffers, .owner = request->owner }, .started_us = now_us,
                .deadline_us = now_us + (timeout_us < TIMEOUT_MAX_US ? timeout_us : TIMEOUT_MAX_US),
        };
        budget_charge(&p->buffers.memory, &c->memory, request->owner, more_bytes);
        if (handlers == NULL)
                c->request.body = copy_to(c->text + head_bytes, request->body);
        c->request.target = copy_to(c->text, request->target);
        take_fields(c, c->text + request->target.size);
        if (request->mode == RETRY_KEYED && c->key_owner == KEY_NONE) {
                c->key_owner = KEY_OF_PROXY;
                make_key(p->calls, c->key);
        }
        p->counters.requests += handlers != NULL;
        p->cleanups += handlers == NULL;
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
                call_destroy(RQ_LIST_ENTRY(at, call, entry));
        }
        rq_task_done(&all->review);
        rq_timer_done(&all->tick);
        rq_buf_done(&all->head);
        free(all);
        return NULL;
}
