/* The beginning of a load, its phase and its end. */
#include "cluster/load_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "cluster/idempotency.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/shares.h"
#include "request/tally.h"

void load_move(load *l, load_phase next) {
        rq_assert(load_phase_may_follow(l->phase, next) && l->chunk == NULL);
        l->phase = next;
}

/* --- the end ----------------------------------------------------------------------------------------------------- */

void load_free(load *l) {
        if (l->phase != LOAD_ENDED)
                load_move(l, LOAD_ENDED);
        rq_timer_done(&l->timer);
        if (!l->input->release(l))
                return;
        quota_release(&l->slot);
        rq_buf_done(&l->data);
        rq_buf_done(&l->sent);
        rq_buf_done(&l->key);
        rq_buf_done(&l->recorded);
        load_limit_done(&l->limit);
        free(l);
}

http_conn *load_leave_client(load *l) {
        http_conn *conn = l->client->conn;
        exchange_free(l->client);
        l->client = NULL;
        return conn;
}

void load_send_error(load *l, unsigned status, error_code error, const char *text) {
        const http_head head = { .status = status, .error = error, .retry_after_s = status == 503 };
        if (l->client == NULL)
                return;
        tally_failure(l->client, error);
        http_refuse_with(load_leave_client(l), head, text);
}

void load_fail_with(load *l, unsigned status, error_code error, const char *text) {
        load_send_error(l, status, error, text);
        if (l->chunk == NULL)
                load_abort(l);
}

void load_break_off(load *l, unsigned status, error_code error, const char *why) {
        char text[FAILURE_TEXT_BYTES + 64];
        (void) snprintf(text, sizeof text, "the load was broken off, %s: %s", l->nothing_done, why);
        load_fail_with(l, status, error, text);
}

void load_gone(exchange *ex) {
        load *l = load_of(ex);
        if (l == NULL) { /* it waits for a leader to be redirected to */
                exchange_free(ex);
                return;
        }
        (void) load_leave_client(l);
        if (l->chunk == NULL)
                load_abort(l);
}

bool load_end(exchange *ex, const failure_answer *why) {
        load *l = load_of(ex);
        if (l == NULL || (l->phase != LOAD_GATHERING && l->phase != LOAD_SENDING))
                return false;
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        load_break_off(l, why->status, why->error, why->text);
        return true;
}

/* --- the beginning ----------------------------------------------------------------------------------------------- */

static bool is_preview(rq_bytes text) {
        return rq_bytes_equal(text, rq_bytes_text("part")) || rq_bytes_equal(text, rq_bytes_text("whole"));
}

/* True: the client has its response. */
static bool refuses_request(exchange *ex, load_mode mode) {
        const http_request *request = http_conn_request(ex->conn);
        const rq_bytes preview = ex->params.preview, type = request->content_type;
        if (request->idempotency_key.size > HTTP_KEY_BYTES_MAX)
                api_refuse_invalid(ex, API_KEY_TOO_LONG);
        else if (idempotency_refuse_late(ex))
                return true;
        else if (preview.size > 0 && (!is_preview(preview) || ex->params.table.size == 0 || mode == LOAD_BOOT))
                api_refuse_invalid(ex, "preview must be whole or part, and requires table=");
        else if (type.size >= 10 && strncasecmp((const char *) type.data, "multipart/", 10) == 0)
                api_refuse_invalid(ex, "nothing was loaded: the file is in a multipart form (curl -F): send it as the "
                                       "request body (curl -T FILE)");
        else
                return false;
        return true;
}

static void on_timer(void *arg) {
        load *l = arg;
        if (l->client != NULL)
                l->input->pump(l);
}

static rq_err take_request(load *l, const exchange *client) {
        const params *p = &client->params;
        const rq_bytes targets[] = { p->table, p->tables, p->from, p->to, p->branch };
        const rq_uuid group = rq_uuid_random();
        l->database = p->database;
        l->group = rq_get_u64(group.bytes);
        l->user = client->key.use.user;
        l->limit = (load_limit) { .limit_bytes = client->facts.size_limit,
                                  .is_exceeded = client->facts.is_above_limit };
        for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++)
                fingerprint_add_field(&l->request, targets[i]);
        const rq_err r = rq_buf_append_bytes(&l->key, http_conn_request(client->conn)->idempotency_key);
        return r < 0 ? r : rq_timer_init(&l->timer, l->gw->loop, on_timer, l);
}

load *load_new(exchange *client, const load_input *input, size_t bytes, load_mode mode) {
        char text[QUOTA_REFUSAL_BYTES];
        load *l = calloc(1, bytes);
        if (l == NULL || !share_take(client, RESOURCE_LOADS, &l->slot, 1)) {
                free(l);
                api_refuse(client, 503, ERROR_OVERLOADED, share_refusal(client, RESOURCE_LOADS, text));
                return NULL;
        }
        l->gw = client->gw;
        l->input = input;
        l->mode = mode;
        l->has_force = client->params.force;
        l->nothing_done = "nothing was loaded";
        if (refuses_request(client, mode)) {
                load_free(l);
                return NULL;
        }
        if (take_request(l, client) < 0) {
                load_free(l);
                api_refuse(client, 503, ERROR_OVERLOADED, "out of memory, nothing was done, try again");
                return NULL;
        }
        l->client = client;
        load_attach(client, l);
        return l;
}
