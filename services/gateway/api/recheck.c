#include "api/recheck.h"

#include "api/endpoints.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/database_names.h"
#include "request/audit.h"
#include "request/holding.h"
#include "request/permit.h"
#include "session/calls.h"

enum { AGAIN_US = 1000 * 1000 };

/* Closes the connection, instead of waiting for the rest of the body. */
static void end_arriving(exchange *ex, const failure_answer *why) {
        const http_head head = { .status = why->status, .error = why->error, .retry_after_s = why->retry_after_s,
                                 .content_type = API_TEXT, .nosniff = true, .authenticate = why->status == 401,
                                 .close = true };
        if (why->status == 403)
                audit_denial(ex, rq_bytes_text(why->text));
        api_respond(ex, &head, rq_bytes_text(why->text), rq_bytes_text("\n"));
}

bool request_end(exchange *ex, const failure_answer *why) {
        if (ex->endpoint != NULL && !ex->has_begun)
                return false;
        if (ex->endpoint != NULL && ex->endpoint->functions->end != NULL)
                return ex->endpoint->functions->end(ex, why);
        if (rq_list_empty(&ex->arriving))
                return backend_end(ex, why) || call_end(ex, why);
        end_arriving(ex, why);
        return true;
}

/* Requests below /databases/NAME that create or change a database have its number, too. */
static bool uses_its_database(const exchange *ex) {
        const endpoint_scope scope = ex->endpoint->scope;
        return scope == SCOPE_DATABASE || scope == SCOPE_STATEMENTS;
}

/* A request with a hint may be meant for the name's next database. */
static void end_for_drop(exchange *ex, uint64_t now_us) {
        static const failure_answer dropped = { .status = 404, .error = ERROR_NO_DATABASE,
                                                .text = FAILURE_DROPPED_TEXT },
                                    in_doubt = { .status = 503, .error = ERROR_UNAVAILABLE, .retry_after_s = 1,
                                                 .text = "a database of this name was dropped while the request "
                                                         "arrived, nothing was done, try again" };
        if (!ex->params.database_is_hint || operation_phase_of(ex) == OP_STREAMING) {
                if (ex->endpoint != NULL && uses_its_database(ex))
                        (void) request_end(ex, &dropped);
        } else if (rq_list_empty(&ex->arriving)) {
                backend_doubt_database(ex);
        } else if (now_us > ex->started_ns / 1000 + ARRIVING_MS * 1000) {
                end_arriving(ex, &in_doubt);
        }
}

/* While this node cannot confirm the user, only what may last without limit ends. */
static void check_user(exchange *ex, uint64_t now_us) {
        void (*recheck)(exchange *ex, uint64_t now_us) = ex->endpoint->functions->recheck;
        failure_answer refusal;
        if (!permit_check(ex, now_us, &refusal)) {
                if (refusal.status != 503 || ex->identity == NULL || operation_phase_of(ex) == OP_STREAMING ||
                    recheck != NULL)
                        (void) request_end(ex, &refusal);
        } else if (recheck != NULL) {
                recheck(ex, now_us);
        } else {
                backend_recheck(ex);
        }
}

/* Ending one may release others. */
static void check_holdings(gateway *gw, uint64_t now_us) {
        rq_list unchecked;
        rq_list_init(&unchecked);
        exchange_move_all(&gw->holdings, &unchecked);
        while (!rq_list_empty(&unchecked)) {
                holding *h = RQ_LIST_ENTRY(unchecked.next, holding, node);
                const holding_kind *kind = h->kind;
                rq_list_remove(&h->node);
                rq_list_append(&gw->holdings, &h->node);
                if (!database_is_dropped(gw, h->database) && !holding_has_lost_user(gw, h, now_us))
                        continue;
                holding_return(h);
                kind->end(gw, h);
        }
}

void recheck_all(void *arg) {
        gateway *gw = arg;
        const uint64_t now_us = rq_clock_mono_us();
        exchange *ex;
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;) {
                if (database_is_dropped(gw, ex->params.database)) {
                        if (ex->endpoint != NULL) /* it may stay, or leave a stream behind */
                                rq_timer_set(&gw->recheck_timer, AGAIN_US);
                        end_for_drop(ex, now_us);
                } else if (ex->has_begun && permit_is_revocable(ex)) {
                        check_user(ex, now_us);
                }
        }
        check_holdings(gw, now_us);
}
