/* POST /db/restore?as_of=…: replaces the content of a database with one of its past states.
 *
 * The history continues across a load, and a load's last entry is applied alone. So the state before that entry has
 * every write that the restore discards, and restoring it reverses the restore. */
#include <stdlib.h>

#include "api/management.h"
#include "cluster/operation.h"
#include "cluster/past_copy.h"
#include "request/endpoint.h"

#define NOT_RESTORED "nothing was restored"

static past_copy *copy_of(exchange *ex) { return ((past_copy_request *) exchange_own(ex))->copy; }

static void on_free(exchange *ex) {
        past_copy_end(copy_of(ex));
        free(copy_of(ex));
}

static void on_loaded(exchange *ex) {
        const past_copy *copy = copy_of(ex);
        const uint64_t index = ex->op->outcome.index;
        json_t *previous = (copy->demands & PAST_COPY_REVERSIBLE) != 0 ? json_integer((json_int_t) index - 1)
                                                                       : json_null();
        management_respond(ex, 200, index,
                           json_pack("{s:I,s:I,s:b,s:o}", "index", (json_int_t) index, "as_of",
                                     (json_int_t) copy->index, "exact", (copy->demands & PAST_COPY_EXACT) != 0,
                                     "previous", previous));
}

static const char *problem_of(const exchange *ex) {
        if (!ex->params.has_as_of || ex->body.size > 0)
                return NOT_RESTORED ": name the state in the URL, as in ?as_of=-1h, and send no body. /db/load takes "
                                    "a backup file";
        if (ex->params.as_of_index == 0 && ex->params.as_of_us > gateway_date_us(ex->gw))
                return NOT_RESTORED ": as_of is in the future. Check its date and time zone";
        if (http_conn_request(ex->conn)->idempotency_key.size > 0)
                return NOT_RESTORED ": a restore cannot be deduplicated. Omit Idempotency-Key";
        return NULL;
}

static void complete(exchange *ex) {
        const params *p = &ex->params;
        if (!management_check_session(ex) || !management_check_level(ex))
                return;
        const char *problem = problem_of(ex);
        if (problem != NULL) {
                api_refuse_invalid(ex, problem);
                return;
        }
        past_copy *copy = malloc(sizeof *copy);
        if (copy == NULL) {
                api_refuse_busy(ex);
                return;
        }
        *copy = (past_copy) { .source = p->database, .as_of_index = p->as_of_index, .as_of_us = p->as_of_us,
                              .demands = PAST_COPY_EXACT | PAST_COPY_REVERSIBLE, .is_forced = p->force,
                              .ignores_read_only = rq_permissions_cover(ex->may, RQ_MAY_ALL),
                              .nothing_done = NOT_RESTORED };
        ex->on_free = on_free;
        ex->facts.size_limit = 0; /* the limit must not keep a restore from being reversed */
        ex->facts.is_above_limit = false;
        past_copy_start(ex, copy, on_loaded);
}

const endpoint_functions restore_endpoint = { .complete = complete, .gone = load_gone, .end = load_end };
