#include "dispatch.h"

#include <inttypes.h>
#include <stdio.h>
#include <strings.h>

#include "api/changes.h"
#include "api/database_request.h"
#include "api/drain.h"
#include "api/ending.h"
#include "api/endpoints.h"
#include "api/hrana_socket.h"
#include "api/misplaced_name.h"
#include "api/past_request.h"
#include "auth/denials.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/backend_results.h"
#include "cluster/catalog_requests.h"
#include "cluster/documents.h"
#include "cluster/idempotency.h"
#include "cluster/join_users.h"
#include "cluster/leader_wait.h"
#include "core/param_check.h"
#include "database_mark.h"
#include "json/json_writer.h"
#include "request/shares.h"
#include "server/namespace.h"
#include "server/origin.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/permit.h"
#include "request/reasons.h"
#include "session/named.h"

/* Turns "http://host/path?query" into "/path?query"; other forms stay. */
static void strip_authority(char **target, size_t *size) {
        static const char *const schemes[] = { "http://", "https://" };
        for (size_t i = 0; i < 2; i++) {
                size_t n = strlen(schemes[i]);
                if (*size < n || strncasecmp(*target, schemes[i], n) != 0)
                        continue;
                while (n < *size && (*target)[n] != '/' && (*target)[n] != '?')
                        n++;
                *target += n;
                *size -= n;
                return;
        }
}

static const char *empty_type(const endpoint *e) { return e->refusal != REFUSAL_TEXT ? API_JSON : NULL; }

static void answer_method(http_conn *conn, const endpoint *e) {
        char allow[ROUTE_ALLOW_BYTES];
        const http_head head = { .status = 405, .error = ERROR_METHOD_NOT_ALLOWED,
                                 .content_type = empty_type(e),
                                 .allow = route_allow(endpoint_methods(e), allow) };
        reason_add(conn, "this path does not take this method. Use one that the Allow header lists");
        http_answer(conn, &head, (rq_bytes) {0}, (rq_bytes) {0});
}

/* As in rqlite, a user who lacks the permission gets 401, too. The text and the code tell the difference. */
static void answer_denied(gateway *gw, const audit_request *request, const access_answer *answer) {
        http_conn *conn = request->conn;
        const endpoint *e = request->endpoint;
        char text[DENIAL_TEXT_BYTES], field[DENIAL_TEXT_BYTES + 32];
        audit_target target;
        audit_describe(request, &target);
        const bool lacks = access_lacks(gw->access, conn, &e->route, target.request, target.database.text, text);
        if (!lacks) {
                const denial_text why = denial_of_header(answer, http_conn_request(conn)->authorization,
                                                         gw->access_copy.is_enabled);
                (void) snprintf(text, sizeof text, "%.*s", why.body_size, why.reason);
                (void) snprintf(field, sizeof field, "X-Rq-Reason: %s\r\n", why.reason);
        }
        const http_head head = { .status = 401, .error = lacks ? ERROR_FORBIDDEN : ERROR_UNAUTHORIZED,
                                 .content_type = text[0] != '\0' ? endpoint_text_type(e, 401) : empty_type(e),
                                 .authenticate = true, .fields = lacks ? NULL : field };
        http_refuse_with(conn, head, text);
}

/* Refuses a user of the catalog. libSQL's clients take the code from the body. */
static void answer_forbidden(http_conn *conn, const endpoint *e, const failure_answer *refusal) {
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        http_head head = { .status = refusal->status, .error = refusal->error, .retry_after_s = refusal->retry_after_s,
                           .content_type = endpoint_text_type(e, refusal->status),
                           .authenticate = refusal->status == 401 };
        const char *slash = refusal->status == 403 ? reason_of_missing_slash(conn) : NULL;
        reason_add_for(conn, refusal->error, refusal->text);
        if (slash != NULL) { /* the JDBC driver shows only the body */
                (void) rq_buf_printf(&document, "%s; %s", refusal->text, slash);
                http_refuse_with(conn, head, document.size > 0 ? (const char *) document.data : refusal->text);
                return;
        }
        if (refusal->status != 403 || e->refusal != REFUSAL_HRANA) {
                http_refuse_with(conn, head, refusal->text);
                return;
        }
        json_writer w = json_writer_of(&document, false);
        writer_open(&w, NULL, '{');
        writer_text(&w, "message", refusal->text);
        writer_text(&w, "code", error_code_name(refusal->error));
        writer_close(&w, '}');
        head.content_type = "application/json";
        http_answer(conn, &head, w.err >= 0 ? rq_buf_bytes(&document) : (rq_bytes) {0}, (rq_bytes) {0});
}

static void end_forbidden(exchange *ex, const failure_answer *refusal) {
        http_conn *conn = ex->conn;
        const endpoint *e = ex->endpoint;
        if (refusal->status == 403)
                audit_denial(ex, rq_bytes_text(refusal->text));
        exchange_free(ex);
        answer_forbidden(conn, e, refusal);
}

static void refuse_for_now(http_conn *conn, error_code error, const char *text) {
        http_refuse_with(conn, (http_head) { .status = 503, .error = error, .retry_after_s = 1 }, text);
}

static void refuse_inflight(gateway *gw, http_conn *conn) {
        gw->metrics.gateway.requests_refused_inflight++;
        refuse_for_now(conn, ERROR_OVERLOADED, FAILURE_BUSY_TEXT);
}

/* Bodies that drip must not keep other requests of their database out: the one that began first is given up. */
static bool make_room(const exchange *newer) {
        gateway *gw = newer->gw;
        for (rq_list *at = gw->arriving.next; at != &gw->arriving; at = at->next) {
                exchange *ex = RQ_LIST_ENTRY(at, exchange, arriving);
                if (newer->started_ns < ex->started_ns + ARRIVING_MS * UINT64_C(1000000))
                        return false;
                if (ex->params.database == newer->params.database) {
                        gw->metrics.server.slow_clients++;
                        ending_refuse(ex, RESOURCE_REQUESTS, true);
                        return true;
                }
        }
        return false;
}

enum { LITTLE_BODY_BYTES = 64 * 1024 }; /* however many requests have one, they take no memory worth counting */

/* Requests about the state of the node are served even under too much load. */
static bool needs_slot(const exchange *ex) {
        return ex->endpoint->body_bytes_max > LITTLE_BODY_BYTES && ex->endpoint->body_bytes_max != BODY_ANY;
}

static bool take_slot(exchange *ex) {
        return !needs_slot(ex) || share_take(ex, RESOURCE_REQUESTS, &ex->holds.slot, 1) ||
               (make_room(ex) && share_take(ex, RESOURCE_REQUESTS, &ex->holds.slot, 1));
}

/* Holds the connection of a request that waits before its database is known. Its slot counts for its user, or else
 * for its address. False: it was refused. */
static bool hold_connection(exchange *ex) {
        gateway *gw = ex->gw;
        http_conn *conn = ex->conn;
        http_peer peer;
        http_conn_peer(conn, &peer);
        const rq_bytes who = ex->identity != NULL ? rq_bytes_of(&ex->identity->owner, sizeof ex->identity->owner)
                                                  : rq_bytes_of(peer.key, sizeof peer.key);
        if (needs_slot(ex) && !quota_take(&gw->quotas[RESOURCE_REQUESTS], &ex->holds.slot, quota_owner_of(who), 1)) {
                exchange_free(ex);
                refuse_inflight(gw, conn);
                return false;
        }
        http_conn_hold(conn);
        return true;
}

/* Makes the exchange of a request. False: the request was refused. */
static bool new_exchange(gateway *gw, http_conn *conn, const endpoint *e, const params *p, rq_bytes target,
                         exchange **ret_exchange) {
        const http_request *request = http_conn_request(conn);
        if (drain_refuses(gw, request, e) && !named_transaction(gw, p->named, NULL)) {
                if (changes_is_stream(e->functions) && changes_wants_events(request, p)) {
                        changes_send_back(conn, ERROR_STOPPING);
                        return false;
                }
                refuse_for_now(conn, ERROR_STOPPING, DRAIN_TEXT);
                return false;
        }
        exchange *ex = exchange_open(gw, conn, request->started_ns, exchange_timeout_of(p));
        if (ex == NULL) {
                refuse_inflight(gw, conn);
                return false;
        }
        ex->endpoint = e;
        ex->params = *p;
        http_conn_set_data(conn, ex);
        if (target.size > 0 && rq_buf_append_bytes(&ex->location, target) < 0) {
                exchange_free(ex);
                refuse_inflight(gw, conn);
                return false;
        }
        *ret_exchange = ex;
        return true;
}

/* --- the endpoint's steps ----------------------------------------------------- */

/* OPTIONS gets here only as a health check. */
static bool takes_method(const endpoint *e, const http_request *request) {
        return (e->route.methods & (request->method == METHOD_OPTIONS ? METHOD_GET : request->method)) != 0;
}

/* Answers a request that needs no exchange. False: it needs one. */
static bool answer_at_once(gateway *gw, http_conn *conn, const endpoint *e, rq_bytes path) {
        if (!takes_method(e, http_conn_request(conn)))
                answer_method(conn, e);
        else if (e->functions->answer != NULL)
                e->functions->answer(gw, conn, path);
        else
                return false;
        return true;
}

static bool enter_database(exchange *ex, failure_answer *ret_refusal) {
        return ex->identity == NULL || permit_enter_database(ex, database_request_name(ex), ret_refusal);
}

/* A request about the node is served in any case, and a WebSocket is claimed by its hello. */
static bool claim_connection(const exchange *ex) {
        return hrana_socket_is_offered(http_conn_request(ex->conn)) ||
               http_conn_claim(ex->conn, ex->params.database) == NULL || ex->endpoint->scope == SCOPE_NODE;
}

/* False: the request was refused. */
static bool take_shares(exchange *ex) {
        if (!claim_connection(ex))
                return ending_admit(ex, RESOURCE_CONNECTIONS);
        return take_slot(ex) || ending_admit(ex, RESOURCE_REQUESTS);
}

static void begin_endpoint(exchange *ex) {
        failure_answer refusal;
        if (!enter_database(ex, &refusal)) {
                end_forbidden(ex, &refusal);
                return;
        }
        ex->tally.requests = ex->rule.kind == RULE_DATABASE;
        if (!take_shares(ex))
                return;
        ex->has_begun = true;
        const http_request *request = http_conn_request(ex->conn);
        const char *problem = request->idempotency_key.size + request->attempt.size > 0 ? idempotency_begin(ex) : NULL;
        if (ex->params.session.size > 0 && database_mark_of(ex->params.session) != ex->params.database)
                problem = DATABASE_TOKEN_IS_FOREIGN("session");
        const failure_answer *unnamed = endpoint_has(ex->endpoint, TRAIT_NEEDS_NAME)
                                                ? database_refusal_of_unnamed(ex, request->method == METHOD_GET)
                                                : NULL;
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        else if (unnamed != NULL)
                api_refuse_failed(ex, unnamed);
        else if (ex->endpoint->functions->begin != NULL)
                ex->endpoint->functions->begin(ex);
}

/* Whether the connection stays held: until its database is known, or until there is a leader to send the client to. A
 * load holds it itself. */
static bool stays_held(const http_conn *conn) {
        const exchange *ex = http_conn_data(conn);
        return ex != NULL && (leader_is_waited_for(ex) || ex->awaits_database);
}

static void on_database_known(exchange *ex, const failure_answer *refusal) {
        http_conn *conn = ex->conn;
        failure_answer denial;
        /* The user may have more rights in a newer database of this name. */
        if (refusal == NULL && ex->params.database_is_hint && !enter_database(ex, &denial)) {
                database_confirm(ex, on_database_known);
                return;
        }
        const bool was_held = RQ_TAKE(ex->awaits_database, false);
        if (refusal == NULL) {
                if (ex->endpoint->scope == SCOPE_NODE && !ex->rule.admits_tenants &&
                    ex->endpoint->functions != &readyz_endpoint)
                        ex->params.database = DEFAULT_DATABASE;
                begin_endpoint(ex);
        } else if (refusal->status == 503 && changes_is_stream(ex->endpoint->functions) &&
                   changes_wants_events(http_conn_request(conn), &ex->params)) {
                exchange_free(ex);
                changes_send_back(conn, refusal->error);
        } else {
                api_refuse_failed(ex, refusal);
        }
        if (was_held && !stays_held(conn))
                http_conn_release(conn);
}

/* Nothing of the body is read until the database is known. */
static void begin(exchange *ex, rq_bytes path) {
        http_conn *conn = ex->conn;
        if (!misplaced_name_check(ex, path))
                return;
        if (ex->params.database_name.size == 0) {
                begin_endpoint(ex);
                return;
        }
        database_request_resolve(ex, on_database_known);
        if (http_conn_data(conn) == ex && catalog_is_waited_for(ex) && hold_connection(ex))
                ex->awaits_database = true;
}

static void refuse_too_large(exchange *ex, uint64_t limit) {
        char text[96];
        (void) snprintf(text, sizeof text, "request body too large: the limit for this path is %" PRIu64 " bytes",
                        limit);
        api_refuse(ex, 413, ERROR_REQUEST_TOO_LARGE, text);
}

/* Gathers a small body, which the endpoint reads when it is complete. */
static void gather(exchange *ex, rq_bytes piece) {
        const uint64_t limit = ex->endpoint->body_bytes_max;
        if (limit == BODY_NONE)
                api_refuse_unwanted_body(ex, piece);
        else if (ex->body.size + piece.size > limit || rq_buf_append_bytes(&ex->body, piece) < 0)
                refuse_too_large(ex, limit);
        else if (ex->endpoint->functions->gathered != NULL)
                ex->endpoint->functions->gathered(ex, piece);
}

static void complete(exchange *ex) {
        failure_answer refusal;
        /* The body may have taken long. Endpoints that parse it are checked when they send something. */
        if (ex->body.size > 0 && ex->endpoint->functions->body == NULL && permit_is_revocable(ex) &&
            !permit_check(ex, rq_clock_mono_us(), &refusal)) {
                end_forbidden(ex, &refusal);
                return;
        }
        audit_body(ex);
        if (ex->endpoint->waits_for != 0)
                documents_ask(ex, ex->endpoint->waits_for, ex->endpoint->functions->complete);
        else
                ex->endpoint->functions->complete(ex);
}

/* --- may it? ---------------------------------------------------------------- */

typedef struct access_request {
        uint64_t check;         /* of the password or the read of the catalog that is waited for */
        rq_bytes path;          /* decoded, in the connection's memory */
} access_request;

static void on_access_deadline(exchange *ex) {
        http_conn *conn = ex->conn;
        exchange_free(ex);
        refuse_for_now(conn, ERROR_OVERLOADED,
                       "the credentials could not be checked in time, nothing was done, try again");
        http_conn_release(conn);
}

static const exchange_wait for_access = { .on_deadline = on_access_deadline };

/* Holds a request until its credentials are checked. Until then nothing of it is done, and nothing more
 * of it is read. */
static void wait_for_access(gateway *gw, http_conn *conn, const endpoint *e, const params *p, rq_bytes path,
                            rq_bytes target, uint64_t check) {
        exchange *ex;
        if (!new_exchange(gw, conn, e, p, target, &ex))
                return;
        *(access_request *) exchange_own(ex) = (access_request) { check, path };
        if (hold_connection(ex))
                exchange_hold(ex, &for_access, TIMEOUT_DEFAULT_S * UINT64_C(1000000));
}

static void go_on(exchange *ex) {
        gateway *gw = ex->gw;
        http_conn *conn = ex->conn;
        access_request *request = exchange_own(ex);
        const rq_bytes path = request->path;
        *request = (access_request) {0}; /* from here on this memory is the endpoint's */
        exchange_end_wait(ex);
        http_conn_set_data(conn, NULL); /* what is answered at once has no exchange */
        ex->conn = NULL;
        if (answer_at_once(gw, conn, ex->endpoint, path)) {
                exchange_free(ex);
                return;
        }
        http_conn_set_data(conn, ex);
        ex->conn = conn;
        begin(ex, path);
}

/* "*" may keep `status` when access control is enabled, but that must not show it anything of a database. */
static route route_of(const gateway *gw, const endpoint *e, const params *p) {
        const access_copy *copy = &gw->access_copy;
        route r = past_request_route(e, p);
        if (r.needs == RQ_MAY_STATUS && r.rule.kind == RULE_DATABASE && (copy->is_enabled || copy->is_damaged))
                r.needs |= ROUTE_NAMED;
        return r;
}

/* Whether the request changes the cluster in a way that the store does not check against the catalog. */
static bool administers(const http_conn *conn, const route *r) {
        return r->rule.kind == RULE_CLUSTER &&
               (http_conn_request(conn)->method & r->methods & (METHOD_POST | METHOD_PUT | METHOD_DELETE)) != 0;
}

static access_answer check_access(gateway *gw, http_conn *conn, const route *asked, access_stage stage) {
        const access_answer answer = access_check(gw->access, conn, asked, stage);
        if (answer.identity == NULL || stage == STAGE_CONFIRMED || !administers(conn, asked))
                return answer;
        if (stage == STAGE_FAILED)
                return (access_answer) { .verdict = ACCESS_UNAVAILABLE,
                                         .problem = catalog_users_explain(&gw->access_copy, COPY_STALE) };
        return (access_answer) { .verdict = ACCESS_LATER, .check = access_refresh_read_catalog(gw, true) };
}

/* False: the request was refused. */
static bool check_rule(gateway *gw, const audit_request *request, const identity *who, route_rule rule) {
        failure_answer refusal;
        if (permit_check_cluster(who, rule, &refusal)) {
                gw->metrics.http.auth_ok++;
                return true;
        }
        audit_denied_request(gw, request, who, rq_bytes_text(refusal.text));
        answer_forbidden(request->conn, request->endpoint, &refusal);
        return false;
}

static void answer_refused(gateway *gw, const audit_request *request, const access_answer *answer) {
        http_conn *conn = request->conn;
        if (answer->verdict == ACCESS_SLOWED)
                http_refuse_with(conn,
                                 (http_head) { .status = 429, .error = ERROR_RATE_LIMITED,
                                               .retry_after_s = answer->wait_s },
                                 "too many wrong passwords for this user from this address, wait");
        else if (answer->verdict == ACCESS_BUSY)
                refuse_for_now(conn, ERROR_OVERLOADED,
                               "too many passwords are being checked, nothing was done, try again");
        else if (answer->verdict == ACCESS_UNAVAILABLE)
                refuse_for_now(conn, ERROR_UNAVAILABLE, answer->problem);
        else
                answer_denied(gw, request, answer);
}

static rq_bytes user_of(gateway *gw, const http_conn *conn, const access_answer *answer) {
        return answer->identity != NULL ? (rq_bytes) {0} : access_user(gw->access, conn);
}

static void resume(exchange *ex, access_stage stage, rq_permissions may) {
        gateway *gw = ex->gw;
        http_conn *conn = ex->conn;
        const endpoint *e = ex->endpoint;
        const route asked = route_of(gw, e, &ex->params);
        access_request *request = exchange_own(ex);
        access_answer answer = { .verdict = rq_permissions_cover(may, asked.needs) ? ACCESS_GRANTED : ACCESS_DENIED,
                                 .may = may };
        if (stage != STAGE_DECIDED)
                answer = check_access(gw, conn, &asked, stage);
        else if (answer.verdict == ACCESS_GRANTED)
                gw->metrics.http.auth_ok++;
        failure_answer refusal;
        if (answer.verdict == ACCESS_LATER) {
                request->check = answer.check;
                return;
        }
        const params p = ex->params;
        const audit_request audited = { conn, e, &p, request->path };
        if (answer.verdict != ACCESS_GRANTED) {
                exchange_free(ex);
                answer_refused(gw, &audited, &answer);
        } else {
                permit_admit(ex, &answer, user_of(gw, conn, &answer), asked.rule);
                if (ex->identity != NULL && !permit_check_cluster(ex->identity, asked.rule, &refusal)) {
                        end_forbidden(ex, &refusal);
                } else {
                        audit_begin(gw, &audited, answer.identity);
                        go_on(ex);
                }
        }
        if (!stays_held(conn))
                http_conn_release(conn);
}

void gateway_on_access(void *arg, uint64_t check, access_stage stage, rq_permissions may) {
        gateway *gw = arg;
        exchange *ex;
        join_users_on_access(gw, check, stage, may);
        hrana_socket_on_access(gw, check, stage, may);
        for (uint32_t cursor = 0; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (exchange_waits_for(ex, &for_access) && ((access_request *) exchange_own(ex))->check == check)
                        resume(ex, stage, may);
}

static void admit(gateway *gw, http_conn *conn, const endpoint *e, const params *p, rq_bytes path, rq_bytes target) {
        const route asked = route_of(gw, e, p);
        const access_answer answer = check_access(gw, conn, &asked, STAGE_FIRST);
        const audit_request audited = { conn, e, p, path };
        exchange *ex;
        if (answer.verdict == ACCESS_LATER) {
                wait_for_access(gw, conn, e, p, path, target, answer.check);
        } else if (answer.verdict != ACCESS_GRANTED) {
                answer_refused(gw, &audited, &answer);
        } else if (answer.identity == NULL || check_rule(gw, &audited, answer.identity, asked.rule)) {
                audit_begin(gw, &audited, answer.identity);
                if (!answer_at_once(gw, conn, e, path) && new_exchange(gw, conn, e, p, target, &ex)) {
                        permit_admit(ex, &answer, user_of(gw, conn, &answer), asked.rule);
                        begin(ex, path);
                }
        }
}

/* Whether a web page of another origin tries to write, or to open a WebSocket, and nobody has allowed that. Only
 * requests without a CORS preflight need this check: the browser itself stops the others. */
static bool is_foreign(const gateway *gw, const endpoint *e, const http_request *request) {
        return origin_is_foreign(&request->page, gw->config->http_allow_origin) && !endpoint_has(e, TRAIT_ONLY_READS) &&
               (hrana_socket_is_offered(request) ||
                (request->method == METHOD_POST && origin_skips_preflight(request->content_type)));
}

/* Whether an OPTIONS request is a load balancer's check of /readyz, as HAProxy sends it by default. A browser's
 * preflight request has an Origin. */
static bool is_health_check(const http_request *request) {
        static const char path[] = "/readyz";
        char *target = request->target;
        size_t size = request->target_size;
        strip_authority(&target, &size);
        return request->page.origin.size == 0 && !hrana_socket_is_offered(request) && size >= strlen(path) &&
               memcmp(target, path, strlen(path)) == 0 && (size == strlen(path) || target[strlen(path)] == '?');
}

/* False: the request was refused. */
static bool choose_read_default(const gateway *gw, http_conn *conn, params *p) {
        const http_request *request = http_conn_request(conn);
        if (p->level.size > 0)
                return true;
        p->read_default = gw->config->read_default;
        if (read_default_override(&p->read_default, request->read_level, request->read_freshness))
                return true;
        http_refuse(conn, 400, ERROR_INVALID_REQUEST,
                    "X-Rq-Read-Level must be a consistency level, and X-Rq-Read-Freshness a duration such as 5s");
        return false;
}

static void refuse_parameter(http_conn *conn, const char *problem) {
        reason_add_for(conn, ERROR_INVALID_REQUEST, problem);
        http_refuse(conn, 400, ERROR_INVALID_REQUEST, problem);
}

/* The order of these checks is part of the contract: parameters before path,
 * path before permission, permission before method (docs/http-api.md). */
static void on_headers(void *arg, http_conn *conn) {
        gateway *gw = arg;
        const http_request *request = http_conn_request(conn);
        char problem[PARAMS_PROBLEM_BYTES];
        RQ_CLEANUP(rq_buf_done) rq_buf location = {0};
        static char socket_path[] = HRANA_SOCKET_PATH;
        params p;

        if (request->method == METHOD_OPTIONS && !is_health_check(request)) {
                http_answer(conn, &(http_head) { .status = 200 }, (rq_bytes) {0}, (rq_bytes) {0});
                return;
        }
        char *path = request->target;
        size_t path_size = request->target_size, query_size = 0;
        strip_authority(&path, &path_size);
        char *query = memchr(path, '?', path_size);
        if (query != NULL) {
                query_size = path_size - (size_t) (query - path) - 1;
                path_size = (size_t) (query - path);
                /* Decoding changes the target in place; a redirection needs the original. */
                if (memmem(query, query_size + 1, "redirect", 8) != NULL &&
                    rq_buf_append(&location, path, path_size + 1 + query_size) < 0) {
                        refuse_inflight(gw, conn);
                        return;
                }
        }
        if (route_decode_path(path, &path_size) < 0) {
                http_refuse(conn, 400, ERROR_INVALID_REQUEST, "400 Bad Request: invalid escape in the path");
                return;
        }
        if (params_parse(query != NULL ? query + 1 : path, query_size, &p, problem) < 0) {
                refuse_parameter(conn, problem);
                return;
        }
        if (!choose_read_default(gw, conn, &p))
                return;
        p.path_bytes = (uint32_t) (path + path_size - request->target);
        if (http_conn_add_host_namespace(conn, gw->config->database_domain) < 0) {
                refuse_inflight(gw, conn);
                return;
        }
        if (database_request_is_possible(request, path, path_size) &&
            !database_request_take(conn, &path, &path_size, &p, &location))
                return;
        p.is_unnamed = p.database_name.size == 0 && request->namespaces.size == 0;
        if (request->method != METHOD_DELETE) /* which ends the session */
                p.named = named_take_from_path(&path, &path_size);
        if (hrana_socket_is_offered(request)) {
                if (!namespace_is_socket_path(rq_bytes_of(path, path_size))) {
                        http_refuse(conn, 404, ERROR_NOT_FOUND, NAMESPACE_SOCKET_PATH_TEXT);
                        return;
                }
                path = socket_path;
                path_size = sizeof socket_path - 1;
        }
        const endpoint *e = endpoint_find(rq_bytes_of(path, path_size), request->method);
        if (e == NULL) {
                database_request_refuse_path(conn, &p, rq_bytes_of(path, path_size));
                return;
        }
        http_conn_count_as(conn, (unsigned) endpoint_index(e) + 1);
        if (p.database_name.size > 0 && !database_request_check(conn, e, &p))
                return;
        if (is_foreign(gw, e, request)) {
                http_refuse(conn, 403, ERROR_FORBIDDEN,
                            "a web page of another site may not do this: name it in -http-allow-origin, or send "
                            "the body as application/json, so that the browser asks first. If the page and the "
                            "node are behind the same proxy, have the proxy pass on Host or X-Forwarded-Host");
                return;
        }
        const char *refusal = past_request_read(gw, e, request, rq_bytes_of(path, path_size), &p);
        if (refusal != NULL)
                http_refuse(conn, 400, ERROR_INVALID_REQUEST, refusal);
        else if (query_size > 0 && takes_method(e, request) && !params_check(&p, e->parameters, problem))
                refuse_parameter(conn, problem);
        else
                admit(gw, conn, e, &p, rq_bytes_of(path, path_size), rq_buf_bytes(&location));
}

static void on_body(void *arg, http_conn *conn, rq_bytes piece) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex == NULL)
                return;
        if (ex->endpoint->functions->body != NULL)
                ex->endpoint->functions->body(ex, piece);
        else
                gather(ex, piece);
}

static void on_complete(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex == NULL)
                return;
        rq_list_remove(&ex->arriving);
        complete(ex);
}

static void on_drained(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex == NULL)
                return;
        if (ex->endpoint->functions->drained != NULL)
                ex->endpoint->functions->drained(ex);
        else
                backend_give_credit(ex);
}

static void on_progress(void *arg, http_conn *conn) {
        const exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex != NULL && ex->endpoint->functions->drained == NULL)
                backend_on_progress(ex);
}

static void on_gone(void *arg, http_conn *conn) {
        exchange *ex = http_conn_data(conn);
        (void) arg;
        if (ex == NULL)
                return;
        if (exchange_waits_for(ex, &for_access) || ex->awaits_database)
                exchange_free(ex); /* the endpoint doesn't know of it yet */
        else if (ex->endpoint->functions->gone != NULL)
                ex->endpoint->functions->gone(ex);
        else
                backend_on_gone(ex);
}

const http_handlers gateway_http_handlers = {
        .on_headers = on_headers,
        .on_body = on_body,
        .on_complete = on_complete,
        .on_drained = on_drained,
        .on_progress = on_progress,
        .on_gone = on_gone,
        .on_answer = audit_on_answer,
        .on_sent = api_on_sent,
};
