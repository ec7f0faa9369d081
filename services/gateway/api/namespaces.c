/* The calls by which libSQL's admin API manages databases, which it calls namespaces.
 *
 *   POST   /v1/namespaces/NAME/create     {"max_db_size": ...}
 *   POST   /v1/namespaces/NAME/fork/NEW   {"timestamp": ...}
 *   DELETE /v1/namespaces/NAME
 *
 * A success has no body, and a refusal is {"error": ...}. An option that rq lacks is refused, not ignored: some of them
 * restrict access. */
#include <jansson.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "base/time_text.h"
#include "cluster/lifecycle.h"
#include "core/byte_size.h"
#include "request/endpoint.h"

#define OPERATION(name) RQ__CATALOG_CHANGE__OPERATION__##name

static void refuse(exchange *ex, unsigned status, error_code error, const char *text) {
        json_auto_t *document = json_pack("{s:s}", "error", text);
        RQ_CLEANUP(rq_freep) char *body = json_dumps(document, JSON_COMPACT);
        const http_head head = { .status = status, .error = error, .content_type = API_JSON,
                                 .retry_after_s = status == 503 };
        api_respond(ex, &head, rq_bytes_text(body != NULL ? body : "{\"error\":\"invalid request\"}"), (rq_bytes) {0});
}

static void on_done(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = 200, .fields = operation_token(ex, ex->op->outcome.index, token) };
        (void) result;
        if (refusal == NULL)
                api_respond(ex, &head, (rq_bytes) {0}, (rq_bytes) {0});
        else /* libSQL's status for a name that is taken */
                refuse(ex, refusal->error == ERROR_DATABASE_EXISTS ? 400 : refusal->status, refusal->error,
                       refusal->text);
}

/* False: there is no such call. */
static bool read_path(const exchange *ex, lifecycle_order *order, bool *ret_has_valid_names) {
        static const char fork[] = "/fork/";
        const size_t fork_size = sizeof fork - 1;
        rq_bytes rest = exchange_path_after(ex, "/v1/namespaces/");
        *ret_has_valid_names = database_name_read(database_path_take_name(&rest), &order->name);
        if (http_conn_request(ex->conn)->method == METHOD_DELETE) {
                order->operation = OPERATION(DROP);
                return rest.size == 0;
        }
        if (rest.size < fork_size || memcmp(rest.data, fork, fork_size) != 0) {
                order->operation = OPERATION(CREATE);
                return rq_bytes_equal(rest, rq_bytes_text("/create"));
        }
        order->operation = OPERATION(FORK);
        order->source = order->name;
        *ret_has_valid_names &= database_name_read(rq_bytes_of(rest.data + fork_size, rest.size - fork_size),
                                                   &order->name);
        return true;
}

/* Returns the problem, or NULL. */
static const char *read_member(const char *name, const json_t *value, lifecycle_order *order) {
        const char *text = json_is_string(value) ? json_string_value(value) : "";
        time_text time;
        if (json_is_null(value) || json_is_false(value))
                return NULL;
        if (order->operation == OPERATION(CREATE) && strcmp(name, "max_db_size") == 0) {
                uint64_t bytes = (uint64_t) json_integer_value(value);
                const bool is_size = json_is_integer(value) ? json_integer_value(value) > 0
                                                            : byte_size_read(text, &bytes);
                settings_set(&order->settings, DB_SETTING_SIZE_LIMIT, bytes);
                return is_size ? NULL : "must be a size, such as 1000000 or \"10 MiB\"";
        }
        if (order->operation == OPERATION(FORK) && strcmp(name, "timestamp") == 0) {
                if (!time_text_read(text, &time) || !time.has_clock)
                        return "must be a time in UTC, such as 2026-12-20T16:05:00";
                order->as_of_us = time.us > 0 ? time.us : 1;
                return NULL;
        }
        if (order->operation == OPERATION(DROP) && strcmp(name, "keep_backup") == 0)
                return NULL; /* a drop never deletes backups */
        return "is an option that rq does not have";
}

static const char *read_options(rq_bytes body, lifecycle_order *order, char room[static PARAMS_PROBLEM_BYTES]) {
        const size_t flags = JSON_REJECT_DUPLICATES | JSON_DECODE_ANY;
        json_auto_t *options = body.size > 0 ? json_loadb((const char *) body.data, body.size, flags, NULL) : NULL;
        if (body.size > 0 && !json_is_object(options) && !json_is_null(options))
                return "the body must be empty or a JSON object";
        for (void *at = json_object_iter(options); at != NULL; at = json_object_iter_next(options, at)) {
                const char *name = json_object_iter_key(at),
                           *problem = read_member(name, json_object_iter_value(at), order);
                if (problem != NULL) {
                        (void) snprintf(room, PARAMS_PROBLEM_BYTES, "\"%.64s\" %s", name, problem);
                        return room;
                }
        }
        return NULL;
}

static void complete(exchange *ex) {
        lifecycle_order order = { .is_namespace = true };
        char room[PARAMS_PROBLEM_BYTES];
        bool has_valid_names;
        if (!read_path(ex, &order, &has_valid_names)) {
                refuse(ex, 404, ERROR_NOT_FOUND, "of libSQL's admin API, rq has only create, fork and delete");
                return;
        }
        const char *problem = !has_valid_names            ? DATABASE_NAME_RULE
                              : ex->params.named.size > 0 ? "this request takes no session"
                                                          : NULL;
        const rq_bytes selected = ex->params.database_name;
        const database_name *subject = order.operation == OPERATION(FORK) ? &order.source : &order.name;
        if (problem == NULL && selected.size > 0 && !rq_bytes_equal(selected, rq_bytes_text(subject->text)))
                problem = DATABASE_NAMES_DIFFER;
        if (problem == NULL)
                problem = read_options(rq_buf_bytes(&ex->body), &order, room);
        if (problem != NULL)
                refuse(ex, 400, ERROR_INVALID_REQUEST, problem);
        else
                lifecycle_start(ex, &order, on_done);
}

const endpoint_functions namespaces_endpoint = { .complete = complete, .gone = lifecycle_gone };
