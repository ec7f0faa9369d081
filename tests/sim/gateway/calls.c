#include "gateway/calls.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "world.h"

sim_call *calls_find(const world *w, uint64_t number) {
        const rq_buf *calls = &w->gateways.calls;
        if (number == 0 || number > calls->size / sizeof(sim_call *))
                return NULL;
        return ((sim_call **) (void *) calls->data)[number - 1];
}

sim_call *calls_add(world *w, sim_job *job, call_role role) {
        sim_call *c = malloc(sizeof *c);
        rq_assert(c != NULL && rq_buf_append(&w->gateways.calls, &c, sizeof(sim_call *)) >= 0);
        *c = (sim_call) { .job = job, .role = role, .value = -1,
                          .socket.number = w->gateways.calls.size / sizeof(sim_call *) };
        if (job->first_call == 0)
                job->first_call = c->socket.number;
        return c;
}

void calls_done(rq_buf *calls) {
        for (size_t i = calls->size / sizeof(sim_call *); i-- > 0;) {
                sim_call *c = ((sim_call **) (void *) calls->data)[i];
                if (c->job->first_call == c->socket.number)
                        free(c->job);
                rq_buf_done(&c->socket.to_gateway);
                rq_buf_done(&c->socket.to_client);
                free(c);
        }
        rq_buf_done(calls);
}

void calls_send(world *w, sim_call *c, unsigned node, const call_request *request) {
        rq_buf *out = &c->socket.to_gateway;
        c->socket.n = w->nodes[node];
        c->sent_us = w->now_us;
        c->floor = w->gateways.known_rows[c->statement.table];
        c->rows_before = database_view_at(&w->gateways.database, UINT64_MAX).count[c->statement.table];
        c->job->open_commits += c->role == CALL_COMMIT;
        rq_assert(rq_buf_printf(out, "%s %s?timeout=%" PRIu64 "ms%s HTTP/1.1\r\nHost: rq\r\nContent-Length: %zu\r\n",
                                request->method, request->path, c->timeout_us / 1000, request->parameters,
                                request->body.size) >= 0);
        if (w->o.trace_out != NULL)
                (void) fprintf(w->o.trace_out,
                               "# %" PRIu64 " request %" PRIu64 " of job %" PRIu64 " to node %u: %.*s %.*s\n",
                               w->now_us, c->socket.number, c->job->first_call, node,
                               (int) strcspn((const char *) out->data, "H"), (const char *) out->data,
                               (int) (request->body.size < SQL_BYTES ? request->body.size : SQL_BYTES),
                               request->body.size > 0 ? (const char *) request->body.data : "");
        if (c->job->has_key)
                rq_assert(rq_buf_printf(out, "Idempotency-Key: %" PRIu64 "\r\n", c->job->first_call) >= 0);
        rq_assert(rq_buf_printf(out, "Content-Type: %s\r\n\r\n",
                                c->job->kind == JOB_LOAD ? "text/plain" : "application/json") >= 0);
        rq_assert(rq_buf_append_bytes(out, request->body) >= 0);
        world_trace(w, (trace_record) { .event = c->statement.kind == SQL_INSERT ? TRACE_WRITE : TRACE_READ,
                                        .node = (uint8_t) node, .peer = TRACE_NOBODY, .index = c->socket.number,
                                        .term = c->job->kind, .count = c->role });
        socket_connect(w, &c->socket);
}

/* --- responses --------------------------------------------------------------- */

/* The text after the first `key`, or NULL. */
static const char *after(const char *text, const char *key) {
        const char *found = strstr(text, key);
        return found != NULL ? found + strlen(key) : NULL;
}

/* False: a part is still missing. */
static bool read_body(const char *head, const char *rest, rq_buf *body) {
        const char *length = after(head, "Content-Length: ");
        if (length != NULL)
                return strlen(rest) >= strtoul(length, NULL, 10) && rq_buf_append_text(body, rest) >= 0;
        for (const char *data; (data = after(rest, "\r\n")) != NULL;) {
                const size_t size = strtoul(rest, NULL, 16);
                if (size == 0 || strlen(data) < size + 2)
                        return size == 0;
                rq_assert(rq_buf_append(body, data, size) >= 0);
                rest = data + size + 2;
        }
        return false;
}

static void take_response(world *w, sim_call *c, const char *head, const char *body) {
        static const call_state states[] = {
                [EFFECT_STATEMENT] = CALL_UNKNOWN, [EFFECT_RETRY] = CALL_REFUSED, [EFFECT_REFUSED] = CALL_REFUSED,
                [EFFECT_UNKNOWN] = CALL_UNKNOWN,   [EFFECT_APPLIED] = CALL_RESULT_LOST,
        };
        const unsigned status = (unsigned) strtoul(head + strlen("HTTP/1.1 "), NULL, 10);
        const char *code = after(head, "X-Rq-Error: "), *name = after(body, "\"transaction\":\""),
                   *value = after(body, "\"last_insert_id\":") ?: after(body, "\"values\":[[");
        if (w->o.trace_out != NULL)
                (void) fprintf(w->o.trace_out, "# %" PRIu64 " response %" PRIu64 ": %u %.*s\n", w->now_us,
                               c->socket.number, status, (int) strcspn(body, "\n"), body);
        c->error = code != NULL ? error_code_parse(rq_bytes_of(code, strcspn(code, "\r"))) : ERROR_NONE;
        c->state = code != NULL ? states[error_code_effect(c->error)] : CALL_SUCCEEDED;
        c->value = value != NULL ? strtoll(value, NULL, 10) : -1;
        if (name != NULL)
                (void) snprintf(c->job->name, sizeof c->job->name, "%.*s", (int) strcspn(name, "\""), name);
        check_response_form(w, c, status, body);
}

/* False: no whole response has arrived. */
static bool parse(world *w, sim_call *c) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0}, body = {0};
        rq_assert(rq_buf_append_bytes(&text, rq_buf_bytes(&c->socket.to_client)) >= 0 &&
                  rq_buf_append(&text, "", 1) >= 0);
        char *head = (char *) text.data, *end = strstr(head, "\r\n\r\n");
        if (end == NULL)
                return false;
        end[2] = '\0';
        if (!read_body(head, end + 4, &body))
                return false;
        rq_assert(rq_buf_append(&body, "", 1) >= 0);
        take_response(w, c, head, (const char *) body.data);
        return true;
}

static void end_call(world *w, sim_call *c) {
        world_trace(w, (trace_record) { .event = TRACE_ANSWER, .node = (uint8_t) c->socket.n->number,
                                        .peer = TRACE_NOBODY, .index = c->socket.number, .term = (uint64_t) c->value,
                                        .count = c->state, .note = error_code_name(c->error) });
        rq_buf_done(&c->socket.to_client);
        socket_close(w, &c->socket);
        check_call_ended(w, c);
}

bool calls_on_response(world *w, sim_call *c) {
        if (c->state != CALL_PENDING || (!parse(w, c) && !c->socket.gateway_closed))
                return false;
        if (c->state == CALL_PENDING)
                c->state = c->socket.was_accepted ? CALL_UNKNOWN : CALL_REFUSED;
        end_call(w, c);
        return true;
}

bool calls_abandon(world *w, sim_call *c) {
        if (c->state != CALL_PENDING)
                return false;
        c->state = CALL_UNKNOWN;
        end_call(w, c);
        return true;
}
