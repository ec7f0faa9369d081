#include "api/management.h"

#include <time.h>

#include "base/cleanup.h"
#include "cluster/operation.h"
#include "feature_levels.h"
#include "request/answers.h"

bool management_check_session(exchange *ex) {
        if (ex->params.named.size == 0)
                return true;
        api_refuse_invalid(ex, "this path belongs to no session: send it without one");
        return false;
}

bool management_check_level(exchange *ex) {
        const node_view *node = &ex->gw->node;
        if (node->known && node->feature_level >= OPERATOR_LEVEL)
                return true;
        if (!node->known || node->feature_level == 0)
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "nothing was done, try again: the node is starting");
        else
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "nothing was done: upgrade all members to rq 0.6 first");
        return false;
}

void management_put_time(json_t *object, const char *name, uint64_t us) {
        const time_t seconds = (time_t) (us / 1000000);
        struct tm fields;
        char text[32];
        if (us != 0 && gmtime_r(&seconds, &fields) != NULL && strftime(text, sizeof text, "%FT%TZ", &fields) > 0)
                (void) json_object_set_new(object, name, json_string(text));
}

void management_respond(exchange *ex, unsigned status, uint64_t index, json_t *take_document) {
        RQ_CLEANUP(rq_freep) char *text = json_dumps(take_document, ex->params.pretty ? JSON_INDENT(4) : JSON_COMPACT);
        char token[OPERATION_TOKEN_BYTES];
        const http_head head = { .status = status, .error = ERROR_NONE, .content_type = API_JSON, .served_by = true,
                                 .fields = operation_token(ex, index, token) };
        json_decref(take_document);
        if (text != NULL)
                api_respond(ex, &head, rq_bytes_text(text), rq_bytes_text("\n"));
        else
                api_refuse(ex, 500, ERROR_OUTCOME_UNKNOWN, "out of memory: what the request did is not known");
}
