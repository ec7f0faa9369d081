#include "api/access_request.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "cluster/access_refresh.h"
#include "core/param_warnings.h"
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
        static const char *const allowed[] = { "timeout", "pretty", "min_index", "key_timeout", "redirect", "retries",
                                               NULL };
        const char *other = params_find_other(&ex->params, allowed);
        char problem[PARAM_WARNING_BYTES] = "";
        rq_bytes rest = exchange_path_after(ex, "/access");
        access_path path = {0};
        if (ex->params.named.size > 0)
                (void) snprintf(problem, sizeof problem, "this path belongs to no session: send it without one");
        else if (other != NULL)
                (void) snprintf(problem, sizeof problem, "this request does not take the parameter '%s'", other);
        if (problem[0] != '\0' || param_warnings_refuse(&ex->params, false, problem)) {
                api_refuse_invalid(ex, problem);
                return false;
        }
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

void access_request_respond(exchange *ex, unsigned status, uint64_t index, json_t *take_document) {
        char *text = json_dumps(take_document, ex->params.pretty ? JSON_INDENT(4) : JSON_COMPACT);
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = status, .error = ERROR_NONE, .content_type = API_JSON, .served_by = true,
                                 .fields = operation_token(ex, index, token) };
        json_decref(take_document);
        if (text != NULL) {
                api_respond(ex, &head, rq_bytes_text(text), rq_bytes_text("\n"));
                explicit_bzero(text, strlen(text)); /* it may have a token */
        } else if (index != 0) {
                api_refuse(ex, 500, ERROR_RESULT_LOST, "the change was applied, but memory is too low to report it");
        } else {
                api_refuse_busy(ex);
        }
        free(text);
}
