/* Most orders are one entry. A fork first looks at its source and at the disk.
 *
 * A fork of a past state creates a staged database, copies that state into it, and publishes it. A failure purges the
 * staged database. */
#include "cluster/lifecycle.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/keyed_hash.h"
#include "cluster/access_refresh.h"
#include "cluster/backend.h"
#include "cluster/documents.h"
#include "cluster/idempotency.h"
#include "cluster/owner_removal.h"
#include "cluster/past_copy.h"
#include "request/answers.h"

enum { SPARE_BYTES = 64 * 1024 * 1024 }; /* must stay free after a fork */
#define NOT_FORKED "nothing was forked"

typedef struct job {
        lifecycle_order order;
        catalog_change_done *done;
        uint64_t key;
        uint64_t source, source_bytes;
        uint64_t staged;    /* the number of the database to purge if the request ends; 0: none */
        past_copy copy;
        bool has_purged;
        unsigned plan_count; /* of the owner's removal */
} job;

typedef struct own_state {
        past_copy_request copying;
        job *job;
} own_state;

_Static_assert(sizeof(own_state) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static job *job_of(exchange *ex) { return ((own_state *) exchange_own(ex))->job; }

static void refuse(exchange *ex, unsigned status, error_code error, rq_bytes text) {
        failure_answer answer = { .status = status, .error = error, .retry_after_s = status == 503 };
        (void) snprintf(answer.text, sizeof answer.text, "%.*s", (int) text.size, (const char *) text.data);
        job_of(ex)->done(ex, &answer, NULL);
}

static Rq__CatalogChange change_of(job *j, Rq__CatalogChange__Operation what, uint64_t number) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = what;
        change.name = j->order.name.text;
        change.number = number;
        return change;
}

static Rq__CatalogChange ordered_change(job *j, Rq__CatalogChange__Operation what) {
        Rq__CatalogChange change = change_of(j, what, j->order.number);
        change.source = j->order.source.text;
        change.is_namespace = j->order.is_namespace;
        catalog_change_put_settings(&change, &j->order.settings);
        change.key = j->key;
        if (j->order.owner != NULL && j->order.owner->change.n_operations > 0) {
                change.access = &j->order.owner->change;
                change.access->key = j->key;
        }
        return change;
}

static void propose(exchange *ex) {
        job *j = job_of(ex);
        const Rq__CatalogChange change = ordered_change(j, j->order.operation);
        catalog_change(ex, &change, j->done);
}

/* --- a fork of a past state ---------------------------------------------------------- */

static void on_published(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        job *j = job_of(ex);
        if (refusal == NULL)
                j->staged = 0;
        j->done(ex, refusal, result);
}

static void publish(exchange *ex) {
        job *j = job_of(ex);
        Rq__CatalogChange change = change_of(j, RQ__CATALOG_CHANGE__OPERATION__PUBLISH, j->staged);
        change.key = j->key;
        ex->deadline_us = rq_clock_mono_us() + TIMEOUT_DEFAULT_S * UINT64_C(1000000);
        catalog_change(ex, &change, on_published);
}

static void copy_past(exchange *ex) {
        job *j = job_of(ex);
        j->copy = (past_copy) { .source = j->source, .as_of_index = j->order.as_of_index, .as_of_us = j->order.as_of_us,
                                .without_records = true, .demands = PAST_COPY_EXACT, .nothing_done = NOT_FORKED };
        ex->params.database = j->staged;
        ex->facts.size_limit = settings_get(&j->order.settings, DB_SETTING_SIZE_LIMIT);
        past_copy_start(ex, &j->copy, publish);
}

static void stage(exchange *ex);

static void on_purged(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        (void) result;
        if (refusal != NULL && refusal->error != ERROR_NO_DATABASE)
                job_of(ex)->done(ex, refusal, NULL);
        else
                stage(ex);
}

/* An earlier attempt with this key may still be loading. Its database is purged, not shared: a second load could
 * overwrite what clients have written after the first one was published. */
static void on_staged(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        job *j = job_of(ex);
        const Rq__CatalogEntry *entry = refusal == NULL ? result->database : NULL;
        if (entry == NULL || entry->state != RQ__CATALOG_ENTRY__STATE__STAGED) {
                j->done(ex, refusal, result);
        } else if (!result->repeated) {
                j->staged = entry->number;
                copy_past(ex);
        } else if (!RQ_TAKE(j->has_purged, true)) {
                const Rq__CatalogChange change = change_of(j, RQ__CATALOG_CHANGE__OPERATION__PURGE, entry->number);
                catalog_change(ex, &change, on_purged);
        } else {
                refuse(ex, 409, ERROR_SUPERSEDED, rq_bytes_text("another attempt with this key is making the fork"));
        }
}

static void stage(exchange *ex) {
        Rq__CatalogChange change = ordered_change(job_of(ex), RQ__CATALOG_CHANGE__OPERATION__CREATE);
        change.staged = true;
        catalog_change(ex, &change, on_staged);
}

static void on_setting_read(exchange *ex, unsigned status, rq_bytes result) {
        json_auto_t *document = status == 200 ? json_loadb((const char *) result.data, result.size, 0, NULL) : NULL;
        const json_t *enforced = json_object_get(document, "enforced");
        if (status != 200) {
                refuse(ex, status, ex->op->outcome.error, result);
        } else if (!json_is_boolean(enforced)) {
                refuse(ex, 503, ERROR_UNAVAILABLE, rq_bytes_text(NOT_FORKED ": the source's settings are unreadable"));
        } else {
                settings_set(&job_of(ex)->order.settings, DB_SETTING_FOREIGN_KEYS, json_is_true(enforced));
                stage(ex);
        }
}

static void read_setting(exchange *ex) {
        const Rq__ForeignKeys question = RQ__FOREIGN_KEYS__INIT;
        if (message_put_export(&operation_prepare(ex)->more, RQ__EXPORT__CONTENT_FOREIGN_KEYS, &question.base) < 0) {
                refuse(ex, 503, ERROR_OVERLOADED, rq_bytes_text(FAILURE_BUSY_TEXT));
                return;
        }
        exchange_renew_id(ex);
        ex->params.database = job_of(ex)->source;
        operation_prepare(ex)->kind = EXCHANGE_OWN;
        operation_prepare(ex)->is_file = true;
        operation_read_committed(ex, READ_LINEARIZABLE);
        backend_start_call(ex, on_setting_read);
}

/* --- forks --------------------------------------------------------------------------- */

/* Other nodes may have less space: they report a full disk as for any write. */
static void on_disk_known(exchange *ex) {
        const job *j = job_of(ex);
        const json_t *sqlite = json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "sqlite3"),
                     *free_space = json_object_get(json_object_get(sqlite, "disk"), "free");
        const bool is_past = j->order.as_of_index != 0 || j->order.as_of_us != 0;
        const uint64_t free_bytes = (uint64_t) json_integer_value(free_space),
                       default_bytes = (uint64_t) json_integer_value(json_object_get(sqlite, "db_size")),
                       copies = is_past ? 2 : 1, /* an export is a temporary file */
                       bytes = copies * (j->source != DEFAULT_DATABASE ? j->source_bytes : default_bytes);
        char text[160];
        if (free_space != NULL && free_bytes < bytes + SPARE_BYTES) {
                (void) snprintf(text, sizeof text, NOT_FORKED ": the copy needs %llu MiB, and this node has %llu MiB "
                                "free", (unsigned long long) (bytes + SPARE_BYTES) >> 20,
                                (unsigned long long) free_bytes >> 20);
                refuse(ex, 503, ERROR_DISK_FULL, rq_bytes_text(text));
        } else if (is_past) {
                read_setting(ex);
        } else {
                propose(ex);
        }
}

/* An earlier attempt that has succeeded must be reported, whatever has become of the source or the disk since. */
static bool was_forked(const job *j, const database_catalog *catalog) {
        for (size_t i = 0; i < catalog->count && j->key != 0; i++) {
                const catalog_entry *e = &catalog->entries[i];
                if (e->create_key == j->key && e->state != DATABASE_STAGED && strcmp(e->name, j->order.name.text) == 0)
                        return true;
        }
        return false;
}

static void on_catalog_read(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        job *j = job_of(ex);
        if (refusal != NULL) {
                j->done(ex, refusal, NULL);
                return;
        }
        const catalog_entry *source = catalog_find_live(catalog, j->order.source.text);
        if (was_forked(j, catalog)) {
                propose(ex);
        } else if (source == NULL && !database_name_is_default(rq_bytes_text(j->order.source.text))) {
                const failure_answer missing = catalog_refuse_missing(j->order.source.text);
                j->done(ex, &missing, NULL);
        } else {
                j->source = source != NULL ? source->number : DEFAULT_DATABASE;
                j->source_bytes = source != NULL ? source->bytes : 0;
                const database_settings of_source = catalog_settings(catalog, j->source);
                settings_inherit(&j->order.settings, &of_source);
                documents_ask(ex, DOCUMENT_OF_STORE | DOCUMENT_FIGURES, on_disk_known);
        }
}

/* --- a drop with the owner ----------------------------------------------------------- */

static void on_users_known(exchange *ex, const failure_answer *refusal);

static void on_dropped(exchange *ex, const failure_answer *refusal, const Rq__CatalogResult *result) {
        enum { PLANS_MAX = 64 };
        job *j = job_of(ex);
        if (refusal != NULL && refusal->error == ERROR_TRANSACTION_CONFLICT && ++j->plan_count < PLANS_MAX)
                access_refresh(ex, false, on_users_known);
        else
                j->done(ex, refusal, result);
}

static void on_users_known(exchange *ex, const failure_answer *refusal) {
        job *j = job_of(ex);
        if (refusal != NULL) {
                j->done(ex, refusal, NULL);
                return;
        }
        (void) access_order_free(j->order.owner);
        j->order.owner = access_order_new(ex);
        if (j->order.owner != NULL)
                owner_removal_plan(ex->gw->access_copy.catalog, j->source, j->order.owner);
        if (j->order.owner == NULL || access_order_failed(j->order.owner)) {
                refuse(ex, 503, ERROR_OVERLOADED, rq_bytes_text(FAILURE_BUSY_TEXT));
                return;
        }
        const Rq__CatalogChange change = ordered_change(j, j->order.operation);
        catalog_change(ex, &change, on_dropped);
}

/* Without such a database, the entry is refused, or finds an earlier attempt with its key. */
static void on_owned_found(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        job *j = job_of(ex);
        const catalog_entry *entry = refusal == NULL ? catalog_find_live(catalog, j->order.name.text) : NULL;
        if (refusal != NULL) {
                j->done(ex, refusal, NULL);
        } else if (entry == NULL) {
                propose(ex);
        } else {
                j->source = entry->number;
                access_refresh(ex, true, on_users_known);
        }
}

/* --- the request --------------------------------------------------------------------- */

static void on_free(exchange *ex) {
        job *j = job_of(ex);
        past_copy_end(&j->copy);
        if (j->staged != 0 && !ex->gw->stopping) {
                const Rq__CatalogChange change = change_of(j, RQ__CATALOG_CHANGE__OPERATION__PURGE, j->staged);
                catalog_change_detached(ex->gw, &change);
        }
        (void) access_order_free(j->order.owner);
        free(j);
}

/* The same on every node, and never 0. */
static uint64_t key_of(const exchange *ex, rq_bytes key) {
        return key.size > 0 ? rq_keyed_hash(&(rq_hash_key) { .low = ex->key.use.user }, key).low | 1 : 0;
}

/* An older leader would not refuse a switch that it doesn't know. False: the request was refused. */
static bool check_level(exchange *ex) {
        const Rq__CatalogChange change = ordered_change(job_of(ex), job_of(ex)->order.operation);
        const node_view *node = &ex->gw->node;
        const uint32_t level = job_of(ex)->order.with_owner ? CATALOG_RULES_0_6
                                                            : setting_level(change.switches_on | change.switches_off);
        char text[FAILURE_TEXT_BYTES];
        if (!node->known || node->feature_level >= level)
                return true;
        (void) snprintf(text, sizeof text, "nothing was done: this request needs feature level %u, and the cluster has "
                        "%u. Upgrade all members first", level, node->feature_level);
        refuse(ex, 409, ERROR_UPGRADE_PENDING, rq_bytes_text(text));
        return false;
}

void lifecycle_start(exchange *ex, const lifecycle_order *order, catalog_change_done *done) {
        const rq_bytes key = http_conn_request(ex->conn)->idempotency_key;
        job *j = malloc(sizeof *j);
        if (j == NULL) {
                (void) access_order_free(order->owner);
                api_refuse_busy(ex);
                return;
        }
        *j = (job) { .order = *order, .done = done, .key = key_of(ex, key) };
        ((own_state *) exchange_own(ex))->job = j;
        ex->on_free = on_free;
        ex->params.has_as_of = false; /* only the export reads the past */
        ex->params.as_of_index = ex->params.as_of_us = 0;
        if (!check_level(ex))
                return;
        if (key.size > HTTP_KEY_BYTES_MAX)
                refuse(ex, 400, ERROR_INVALID_REQUEST, rq_bytes_text(API_KEY_TOO_LONG));
        else if (key.size > 0 && idempotency_clock_us(ex->gw) > ex->key.deadline_us)
                done(ex, idempotency_refusal(ERROR_DEADLINE_PASSED), NULL);
        else if (order->operation == RQ__CATALOG_CHANGE__OPERATION__FORK)
                catalog_read(ex, "", READ_LINEARIZABLE, on_catalog_read);
        else if (order->with_owner)
                catalog_read(ex, order->name.text, READ_LINEARIZABLE, on_owned_found);
        else
                propose(ex);
}

uint64_t lifecycle_source_of(exchange *ex) { return job_of(ex)->source; }

const lifecycle_order *lifecycle_order_of(exchange *ex) { return &job_of(ex)->order; }

void lifecycle_gone(exchange *ex) {
        if (((const own_state *) exchange_own(ex))->copying.load.load != NULL)
                load_gone(ex);
        else
                backend_on_gone(ex);
}
