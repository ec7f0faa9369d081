#include "api/access_tables.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "api/access_documents.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "json/json_results.h"
#include "messages/statement.h"
#include "request/answers.h"

/* The positions, in its parameter, of the grants without a table. */
static const char missing_sql[] = "SELECT key FROM json_each(?) WHERE (value ->> 'table') COLLATE NOCASE NOT IN "
                                  "(SELECT name FROM main.sqlite_master WHERE type IN ('table', 'view'))";

struct table_check {
        json_t *grants;   /* for each database's number in decimal, an array of {role, database, table} */
        void *next;       /* iterates over grants */
        json_t *problems; /* NULL: out of memory */
        uint64_t end_us;
        table_check_done *done;
};

/* The state of a read. Its check lives as long as the client waits. */
typedef struct reading { uint64_t client; table_check *check; } reading;

table_check *table_check_new(void) {
        table_check *t = malloc(sizeof *t);
        if (t != NULL)
                *t = (table_check) { .grants = json_object(), .problems = json_array() };
        return t;
}

table_check *table_check_free(table_check *t) {
        if (t != NULL) {
                json_decref(t->grants);
                json_decref(t->problems);
        }
        free(t);
        return NULL;
}

void table_check_add(table_check *t, const char *role, uint64_t database, const char *name,
                     const char *table) {
        char number[24];
        if (t == NULL)
                return;
        (void) snprintf(number, sizeof number, "%" PRIu64, database);
        if (json_object_get(t->grants, number) == NULL)
                (void) json_object_set_new(t->grants, number, json_array());
        if (json_array_append_new(json_object_get(t->grants, number),
                                  json_pack("{s:s,s:s,s:s}", "role", role, "database", name, "table", table)))
                t->problems = document_append(t->problems, NULL);
}

static void report(table_check *t, json_t *take_subject, const char *kind, json_t *take_message) {
        json_t *problem = document_set(take_subject, "kind", json_string(kind));
        t->problems = document_append(t->problems, document_set(problem, "message", take_message));
}

static void report_unchecked(table_check *t) {
        const json_t *name = json_object_get(json_array_get(json_object_iter_value(t->next), 0), "database");
        report(t, json_pack("{s:O}", "database", name), "unchecked",
               json_sprintf("the tables of the database %s could not be read", json_string_value(name)));
}

/* False: the result has no rows, but an error. */
static bool report_missing(table_check *t, rq_bytes result) {
        const json_t *grants = json_object_iter_value(t->next);
        rq_bytes only, error;
        json_results_split(result, &only, &error);
        json_auto_t *document = json_loadb((const char *) only.data, only.size, 0, NULL);
        const json_t *rows = json_object_get(document, "values");
        for (size_t i = 0; i < json_array_size(rows); i++) {
                const json_int_t position = json_integer_value(json_array_get(json_array_get(rows, i), 0));
                const json_t *grant = json_array_get(grants, (size_t) position);
                report(t, json_deep_copy(grant), "no_table",
                       json_sprintf("role \"%s\" has a grant on \"%s\", but the database %s has no such table or view. "
                                    "A future table of that name would be covered",
                                    json_string_value(json_object_get(grant, "role")),
                                    json_string_value(json_object_get(grant, "table")),
                                    json_string_value(json_object_get(grant, "database"))));
        }
        return json_object_get(document, "columns") != NULL && json_object_get(document, "error") == NULL;
}

static void on_late(exchange *ex) { exchange_hold(ex, ex->wait, exchange_timeout_us(ex)); } /* the read has a limit */
static const exchange_wait for_tables = { .on_deadline = on_late };

static void read_next_database(table_check *t, exchange *ex);

static void on_tables_read(exchange *read, unsigned status, rq_bytes result) {
        const reading r = *(const reading *) exchange_own(read);
        exchange *ex = exchange_find(&read->gw->exchanges, r.client);
        if (ex == NULL || !exchange_waits_for(ex, &for_tables)) {
                exchange_free(read);
                return;
        }
        if (status != 200 || read->op->outcome.is_cut || !report_missing(r.check, result))
                report_unchecked(r.check);
        exchange_free(read);
        exchange_end_wait(ex);
        r.check->next = json_object_iter_next(r.check->grants, r.check->next);
        read_next_database(r.check, ex);
}

static rq_err put_question(operation_request *request, const json_t *grants) {
        RQ_CLEANUP(rq_freep) char *text = json_dumps(grants, JSON_COMPACT);
        size_t start = 0;
        rq_err r = text != NULL ? statement_begin(&request->statements, &start) : RQ_ENOMEM;
        if (r >= 0)
                r = statement_put_sql(&request->statements, rq_bytes_text(missing_sql));
        if (r >= 0)
                r = statement_put_parameter(&request->statements, (rq_bytes) {0},
                                            &(value) { .kind = VALUE_TEXT, .bytes = rq_bytes_text(text) });
        request->statement_count = 1;
        return r < 0 ? r : statement_finish(&request->statements, start);
}

/* False: the read was not started. */
static bool start_read(table_check *t, exchange *ex) {
        const uint64_t now_us = rq_clock_mono_us();
        exchange *read = now_us < t->end_us ? exchange_open_internal(ex->gw, t->end_us - now_us) : NULL;
        if (read == NULL)
                return false;
        if (put_question(operation_prepare(read), json_object_iter_value(t->next)) < 0) {
                exchange_free(read);
                return false;
        }
        *(reading *) exchange_own(read) = (reading) { ex->id, t };
        read->params.database = strtoull(json_object_iter_key(t->next), NULL, 10);
        operation_prepare(read)->kind = EXCHANGE_OWN;
        operation_read_committed(read, READ_LINEARIZABLE);
        exchange_hold(ex, &for_tables, exchange_timeout_us(ex));
        backend_start_call(read, on_tables_read);
        return true;
}

static void read_next_database(table_check *t, exchange *ex) {
        for (; t->next != NULL; t->next = json_object_iter_next(t->grants, t->next)) {
                if (start_read(t, ex))
                        return;
                report_unchecked(t);
        }
        if (t->problems != NULL)
                t->done(ex, t->problems);
        else
                api_refuse_busy(ex);
}

void table_check_start(table_check *t, exchange *ex, uint64_t wait_us, table_check_done *done) {
        if (t == NULL) {
                api_refuse_busy(ex);
                return;
        }
        t->end_us = rq_clock_mono_us() + wait_us;
        t->done = done;
        t->next = json_object_iter(t->grants);
        read_next_database(t, ex);
}
