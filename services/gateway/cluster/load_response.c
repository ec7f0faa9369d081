/* The response to a load that has run. */
#include "cluster/load_private.h"

#include <stdio.h>

#include "base/clock.h"
#include "cluster/idempotency.h"
#include "cluster/operation.h"
#include "json/json_seconds.h"
#include "load_chunk.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/tally.h"
#include "request/warnings.h"

/* Of a failed statement. Its message cannot contain this text, because the quotes would be escaped. */
static error_code code_of(rq_bytes results) {
        static const char member[] = "\",\"code\":\"";
        const uint8_t *end = results.data + results.size;
        const uint8_t *at = memmem(results.data, results.size, member, strlen(member));
        const uint8_t *name = at != NULL ? at + strlen(member) : end, *quote = memchr(name, '"', (size_t) (end - name));
        return quote != NULL ? error_code_parse(rq_bytes_of(name, (size_t) (quote - name))) : ERROR_SQLITE_ERROR;
}

/* The store has written the document up to the end of "results". */
static void respond(load *l, rq_bytes results) {
        static const char failed[] = "{\"results\":[{\"error\":";
        char tail[96 + WARNINGS_JSON_BYTES];
        size_t n = 0;
        if (l->client->params.timings) {
                char seconds[JSON_SECONDS_BYTES];
                (void) json_seconds(rq_clock_mono_ns() - l->client->started_ns, seconds);
                n = (size_t) snprintf(tail, sizeof tail, ",\"time\":%s", seconds);
        }
        n += warnings_json(l->client, tail + n);
        tail[n++] = '}';
        const bool has_failed = results.size >= strlen(failed) && memcmp(results.data, failed, strlen(failed)) == 0;
        if (has_failed)
                tally_failure(l->client, ERROR_UNCLASSIFIED);
        /* An undo reports its failure as a write does. */
        const bool is_refusal = has_failed && !l->is_fed;
        if (has_failed && !is_refusal)
                audit_failure(l->client->conn);
        const http_head head = { .status = is_refusal ? 400 : 200, .content_type = API_JSON, .served_by = true,
                                 .error = is_refusal ? code_of(results) : ERROR_NONE,
                                 .index = l->client->op->outcome.index };
        http_answer(load_leave_client(l), &head, results, rq_bytes_of(tail, n));
}

/* Moves the store's warnings from the results to the other warnings of the request. */
static rq_bytes take_warnings(const load *l, rq_bytes results) {
        const size_t before = strlen(LOAD_WARNING_BEGIN), after = strlen(LOAD_WARNING_END);
        char text[LOAD_WARNING_BYTES];
        const uint8_t *found =
                results.size > after ? memmem(results.data, results.size - after, LOAD_WARNING_BEGIN, before) : NULL;
        if (found == NULL)
                return results;
        const uint8_t *end = results.data + results.size - after;
        for (const uint8_t *at = found + before; at < end;) {
                const uint8_t *quote = memchr(at, '"', (size_t) (end - at)) ?: end;
                (void) snprintf(text, sizeof text, "%.*s", (int) (quote - at), (const char *) at);
                warnings_add(l->gw, l->client != NULL ? l->client->conn : NULL, text);
                at = quote == end ? end : quote + strlen(LOAD_WARNING_NEXT);
        }
        return rq_bytes_of(results.data, (size_t) (found - results.data));
}

void load_succeed(load *l, rq_bytes results) {
        exchange *client = l->client;
        void (*on_loaded)(exchange *ex) = l->on_loaded;
        results = take_warnings(l, results);
        if (client != NULL && on_loaded != NULL) {
                load_attach(client, NULL);
                load_free(l);
                on_loaded(client);
                return;
        }
        const failure_answer *reuse = idempotency_refusal_of_reuse(l->first_request, fingerprint_value(&l->request));
        if (reuse != NULL) {
                load_send_error(l, reuse->status, reuse->error, reuse->text);
                load_free(l);
                return;
        }
        if (client != NULL && l->mode == LOAD_BOOT)
                http_answer(load_leave_client(l), &(http_head) { .status = 200 }, (rq_bytes) {0}, (rq_bytes) {0});
        else if (client != NULL)
                respond(l, results.size > 0 ? results : rq_bytes_text("{\"results\":[]"));
        load_free(l);
}
