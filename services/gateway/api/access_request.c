#include "api/access_request.h"

#include <stdio.h>
#include <stdlib.h>

#include "api/management.h"
#include "base/assert.h"
#include "base/cleanup.h"
#include "cluster/access_refresh.h"
#include "request/answers.h"

void access_request_refuse_path(exchange *ex) {
        api_refuse(ex, 404, ERROR_NOT_FOUND,
                   "no such path for this method. Below /access are me, roles, users, tokens, jwt-keys, check, export, "
                   "diff, import and restore");
}

/* Moves "/PART" from the front of *rest. False: it is empty, or doesn't fit. */
static bool take_part(rq_bytes *rest, char *part, size_t room) {
        size_t size = 0;
        if (rest->size == 0)
                return true;
        while (1 + size < rest->size && rest->data[1 + size] != '/')
                size++;
        if (size == 0 || size >= room || memchr(rest->data + 1, '\0', size) != NULL)
                return false;
        memcpy(part, rest->data + 1, size);
        *rest = rq_bytes_of(rest->data + 1 + size, rest->size - 1 - size);
        return true;
}

bool access_request_read(exchange *ex, access_path *ret_path) {
        rq_bytes rest = exchange_path_after(ex, "/access");
        access_path path = {0};
        if (!management_check_session(ex))
                return false;
        if (!take_part(&rest, path.collection, sizeof path.collection) ||
            !take_part(&rest, path.name, sizeof path.name) || !take_part(&rest, path.action, sizeof path.action) ||
            rest.size > 0) {
                access_request_refuse_path(ex);
                return false;
        }
        *ret_path = path;
        return true;
}

static void on_databases(exchange *ex, const failure_answer *refusal, const database_catalog *databases) {
        static const Rq__AccessCatalog empty = RQ__ACCESS_CATALOG__INIT;
        const Rq__AccessCatalog *access = ex->gw->access_copy.catalog;
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else
                (*(access_request_then **) exchange_own(ex))(ex, access != NULL ? access : &empty, databases);
}

static void on_refreshed(exchange *ex, const failure_answer *refusal) {
        if (refusal != NULL)
                api_refuse_failed(ex, refusal);
        else
                catalog_read(ex, "", READ_LINEARIZABLE, on_databases);
}

void access_request_load(exchange *ex, access_request_then **slot, access_request_then *then) {
        rq_assert((void *) slot == exchange_own(ex));
        *slot = then;
        access_refresh(ex, true, on_refreshed);
}

char *access_request_dump(const json_t *document, bool pretty) {
        return json_dumps(document, pretty ? JSON_INDENT(4) : JSON_COMPACT);
}

static http_head head_of(exchange *ex, unsigned status, uint64_t index, char token[static OPERATION_TOKEN_BYTES]) {
        return (http_head) { .status = status, .error = ERROR_NONE, .content_type = API_JSON, .served_by = true,
                             .fields = operation_token(ex, index, token) };
}

static void refuse_without_memory(exchange *ex, uint64_t index) {
        if (index != 0)
                api_refuse(ex, 500, ERROR_RESULT_LOST, "the change was applied, but memory is too low to report it");
        else
                api_refuse_busy(ex);
}

void access_request_respond(exchange *ex, unsigned status, uint64_t index, json_t *take_document) {
        char *text = access_request_dump(take_document, ex->params.pretty);
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = head_of(ex, status, index, token);
        json_decref(take_document);
        if (text != NULL) {
                api_respond(ex, &head, rq_bytes_text(text), rq_bytes_text("\n"));
                explicit_bzero(text, strlen(text)); /* it may have a token */
        } else {
                refuse_without_memory(ex, index);
        }
        free(text);
}

void access_request_respond_after(exchange *ex, uint64_t index, const char *start, json_t *take_document) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        RQ_CLEANUP(rq_freep) char *rest = access_request_dump(take_document, ex->params.pretty);
        const bool has_rest = json_object_size(take_document) > 0;
        const size_t end_size = has_rest ? strlen(ex->params.pretty ? "\n}" : "}") : 0;
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = head_of(ex, 200, index, token);
        json_decref(take_document);
        if (rest == NULL || rq_buf_append(&body, start, strlen(start) - end_size) < 0 ||
            rq_buf_printf(&body, "%s%s\n", has_rest ? "," : "", has_rest ? rest + 1 : "") < 0)
                refuse_without_memory(ex, index);
        else
                api_respond_take(ex, &head, &body);
}
