#include "cluster/catalog_requests.h"

#include <malloc.h>
#include <stdio.h>

#include "base/cleanup.h"
#include "cluster/backend.h"
#include "cluster/backend_messages.h"
#include "request/answers.h"

/* The state of a step's exchange. */
typedef struct step {
        uint64_t client_id; /* 0: nobody waits */
        catalog_read_done *on_read;
        catalog_change_done *on_changed;
} step;

_Static_assert(sizeof(step) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

enum { TRIMMED_ENTRIES_MIN = 2000 }; /* a listing of so many leaves megabytes of free heap */
#define HOLD_US (TIMEOUT_DEFAULT_S * UINT64_C(1000000))

/* The step has the deadline. */
static void on_late(exchange *client) { exchange_hold(client, client->wait, HOLD_US); }
static const exchange_wait for_catalog = { .on_deadline = on_late };

static const failure_answer busy = { .status = 503, .error = ERROR_OVERLOADED, .retry_after_s = 1,
                                     .text = FAILURE_BUSY_TEXT };

bool catalog_is_waited_for(const exchange *ex) { return exchange_waits_for(ex, &for_catalog); }

failure_answer catalog_refuse_missing(const char *name) {
        failure_answer answer = { .status = 404, .error = ERROR_NO_DATABASE };
        (void) snprintf(answer.text, sizeof answer.text,
                        "there is no database \"%.63s\": GET /databases lists them, and PUT /databases/NAME creates "
                        "one", name);
        return answer;
}

/* NULL: out of memory. */
static exchange *open_step(gateway *gw, uint64_t timeout_us, const ProtobufCMessage *message, step own) {
        exchange *ex = exchange_open_internal(gw, timeout_us);
        if (ex == NULL)
                return NULL;
        operation_request *request = operation_prepare(ex);
        if (rq_buf_reserve(&request->more, protobuf_c_message_get_packed_size(message) + 1) < 0) {
                exchange_free(ex);
                return NULL;
        }
        request->more.size = protobuf_c_message_pack(message, request->more.data);
        request->kind = EXCHANGE_OWN;
        request->of_catalog = true;
        *(step *) exchange_own(ex) = own;
        return ex;
}

/* Ends the client's wait. NULL: it is gone. */
static exchange *wake_client(exchange *ex) {
        const step *own = exchange_own(ex);
        exchange *client = own->client_id != 0 ? exchange_find(&ex->gw->exchanges, own->client_id) : NULL;
        if (client == NULL || !catalog_is_waited_for(client))
                return NULL;
        exchange_end_wait(client);
        return client;
}

static failure_answer answer_of(unsigned status, error_code error, rq_bytes text) {
        failure_answer answer = { .status = status, .error = error, .retry_after_s = status == 503 };
        (void) snprintf(answer.text, sizeof answer.text, "%.*s", (int) text.size, (const char *) text.data);
        return answer;
}

static void on_read(exchange *ex, unsigned status, rq_bytes result) {
        catalog_read_done *done = ((const step *) exchange_own(ex))->on_read;
        database_catalog catalog = {0};
        const bool is_read = status == 200 && !ex->op->outcome.is_cut && catalog_unpack(result, &catalog) >= 0;
        const failure_answer refusal =
                status != 200 ? answer_of(status, ex->op->outcome.error, result)
                              : answer_of(503, ERROR_UNAVAILABLE, rq_bytes_text("the catalog could not be read"));
        exchange *client = wake_client(ex);
        exchange_free(ex);
        if (client != NULL)
                done(client, is_read ? NULL : &refusal, is_read ? &catalog : NULL);
        const bool is_large = catalog.count >= TRIMMED_ENTRIES_MIN;
        catalog_done(&catalog);
        if (is_large)
                (void) malloc_trim(0);
}

static void start_read(exchange *client, const Rq__CatalogQuery *query, read_level level, catalog_read_done *done) {
        exchange *ex = open_step(client->gw, exchange_time_left_us(client), &query->base,
                                 (step) { .client_id = client->id, .on_read = done });
        if (ex == NULL) {
                done(client, &busy, NULL);
                return;
        }
        /* The minimum index of a mirror is an entry that may never come. */
        if (client->params.has_min_epoch || level == READ_NONE) {
                ex->params.min_index = client->params.min_index;
                ex->params.min_epoch = client->params.min_epoch;
                ex->params.has_min_epoch = client->params.has_min_epoch;
        }
        operation_request *request = operation_prepare(ex);
        request->awaits_restore = client->admitted_id != 0 && !client->op->request.ignores_restore;
        request->level = level;
        request->way = level == READ_NONE ? WAY_QUERY : WAY_READ;
        exchange_hold(client, &for_catalog, HOLD_US);
        backend_start_call(ex, on_read);
}

void catalog_read(exchange *client, const char *name, read_level level, catalog_read_done *done) {
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        query.name = (char *) name;
        start_read(client, &query, level, done);
}

void catalog_read_granted(exchange *client, const char *name, read_level level, catalog_read_done *done) {
        Rq__CatalogQuery query = RQ__CATALOG_QUERY__INIT;
        uint64_t numbers[IDENTITY_DATABASES_MAX];
        query.name = (char *) name;
        query.numbers = numbers;
        if (name[0] == '\0' && client->identity != NULL)
                query.n_numbers = identity_databases(client->identity, numbers);
        start_read(client, &query, level, done);
}

static unsigned status_of(error_code error) {
        if (error == ERROR_NO_DATABASE || error == ERROR_NOT_FOUND)
                return 404;
        const bool conflicts = error == ERROR_DATABASE_EXISTS || error == ERROR_TOO_MANY_DATABASES ||
                               error == ERROR_CONFLICT || error == ERROR_TRANSACTION_CONFLICT ||
                               error == ERROR_UPGRADE_PENDING;
        return conflicts ? 409 : 400;
}

/* Consensus names the older member in its text. */
static bool waits_for_upgrade(const exchange *ex) {
        const node_view *node = &ex->gw->node;
        return ex->op->outcome.effect == FAILED_REFUSED && ex->op->outcome.reason == FAILED_OTHER && node->known &&
               node->feature_level < (backend_uses_access(ex) ? ACCESS_LEVEL : DATABASES_LEVEL);
}

static failure_answer refusal_of(const exchange *ex, unsigned status, rq_bytes text, const Rq__CatalogResult *result) {
        const error_code error = ex->op->outcome.status.request_error;
        if (status != 200)
                return answer_of(status, waits_for_upgrade(ex) ? ERROR_UPGRADE_PENDING : ex->op->outcome.error, text);
        if (result == NULL)
                return answer_of(504, ERROR_OUTCOME_UNKNOWN,
                                 rq_bytes_text("the outcome is unknown: GET /databases or /access shows it"));
        return answer_of(status_of(error), error != ERROR_NONE ? error : ERROR_INVALID_REQUEST,
                         rq_bytes_text(result->error));
}

static void on_changed(exchange *ex, unsigned status, rq_bytes bytes) {
        catalog_change_done *done = ((const step *) exchange_own(ex))->on_changed;
        Rq__CatalogResult *result = status == 200 && !ex->op->outcome.is_cut
                                            ? rq__catalog_result__unpack(NULL, bytes.size, bytes.data)
                                            : NULL;
        const bool is_done = result != NULL && result->error[0] == '\0';
        const failure_answer refusal = refusal_of(ex, status, bytes, result);
        exchange *client = wake_client(ex);
        if (client != NULL)
                client->op->outcome.index = ex->op->outcome.index;
        exchange_free(ex);
        if (client != NULL)
                done(client, is_done ? NULL : &refusal, is_done ? result : NULL);
        rq__catalog_result__free_unpacked(result, NULL);
}

void catalog_change(exchange *client, const Rq__CatalogChange *change, catalog_change_done *done) {
        exchange *ex = open_step(client->gw, exchange_time_left_us(client), &change->base,
                                 (step) { .client_id = client->id, .on_changed = done });
        if (ex == NULL) {
                done(client, &busy, NULL);
                return;
        }
        exchange_permit_as(ex, client);
        if (client->rule.kind == RULE_DATABASE) /* the rights are checked again, in the same database */
                ex->params.database = client->params.database;
        if (client->conn != NULL)
                http_conn_keep_on_eof(client->conn);
        exchange_hold(client, &for_catalog, HOLD_US);
        backend_start_write(ex, on_changed);
}

void catalog_respond_with_index(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        char text[48];
        (void) result;
        if (refusal != NULL) {
                api_refuse_failed(ex, refusal);
                return;
        }
        (void) snprintf(text, sizeof text, "{\"index\":%llu}", (unsigned long long) ex->op->outcome.index);
        api_respond(ex, &(http_head) { .status = 200, .content_type = API_JSON, .served_by = true },
                    rq_bytes_text(text), rq_bytes_text("\n"));
}

void catalog_operate(exchange *ex, Rq__CatalogChange__Operation what, uint32_t level, const char *version) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        char text[80];
        change.operation = what;
        if (!ex->gw->node.known || ex->gw->node.feature_level >= level) {
                catalog_change(ex, &change, catalog_respond_with_index);
                return;
        }
        (void) snprintf(text, sizeof text, "this needs version %s on all members: upgrade them first", version);
        api_refuse(ex, 409, ERROR_UPGRADE_PENDING, text);
}

void catalog_change_detached(gateway *gw, const Rq__CatalogChange *change) {
        exchange *ex = open_step(gw, HOLD_US, &change->base, (step) {0});
        if (ex != NULL)
                backend_start_write(ex, on_changed);
}
