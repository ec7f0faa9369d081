/* GET /usage: the size of each live database, and its requests summed over the nodes. Below a base URL, or with
 * X-Namespace, only that database's. */
#include <inttypes.h>
#include <stdlib.h>

#include "api/management.h"
#include "base/cleanup.h"
#include "cluster/catalog_requests.h"
#include "cluster/documents.h"
#include "cluster/roll_call.h"
#include "request/endpoint.h"

enum { REPLY_WAIT_US = 5 * 1000 * 1000 };

typedef struct row {
        uint64_t number, bytes, size_limit;
        database_name name;
        usage_counts counts;
} row;

typedef struct report {
        row *rows; /* by rising number */
        size_t count;
} report;

static void on_free(exchange *ex) { free(((report *) exchange_own(ex))->rows); }

static int by_number(const void *key, const void *element) {
        const uint64_t x = *(const uint64_t *) key, y = ((const row *) element)->number;
        return (x > y) - (x < y);
}

static void on_usage(exchange *ex, const roll_member *from, rq_bytes rows) {
        const report *all = exchange_own(ex);
        (void) from;
        for (size_t at = 0; at + USAGE_ROW_BYTES <= rows.size; at += USAGE_ROW_BYTES) {
                const uint64_t number = usage_row_database(rows.data + at);
                row *found = bsearch(&number, all->rows, all->count, sizeof(row), by_number);
                if (found != NULL)
                        usage_add_row(&found->counts, rows.data + at);
        }
}

static rq_err put_row(rq_buf *out, const char *before, const row *r) {
        const usage_counts *c = &r->counts;
        return rq_buf_printf(out, "%s\n{\"name\":\"%s\",\"id\":%" PRIu64 ",\"bytes\":%" PRIu64
                             ",\"size_limit\":%" PRIu64 ",\"reads\":%" PRIu64 ",\"writes\":%" PRIu64
                             ",\"refusals\":%" PRIu64 ",\"errors\":%" PRIu64 ",\"seconds\":%.6f}",
                             before, r->name.text, r->number, r->bytes, r->size_limit,
                             c->requests - c->writes - c->refusals, c->writes, c->refusals, c->errors,
                             (double) c->ns / 1e9);
}

/* Begins the response with the members that were counted, and those that are missing. */
static rq_err put_nodes(rq_buf *out, const roll *members) {
        json_auto_t *counted = json_array(), *missing = json_array();
        bool is_whole = true;
        for (const roll_member *m = members->members; m < members->members + members->count; m++) {
                json_t *node = m->is_confirmed ? json_pack("{s:s}", "id", m->id) : json_string(m->id);
                if (m->is_confirmed)
                        management_put_time(node, "since", m->started_us);
                is_whole &= json_array_append_new(m->is_confirmed ? counted : missing, node) == 0;
        }
        json_auto_t *both = json_pack("{s:O,s:O}", "nodes", counted, "missing", missing);
        RQ_CLEANUP(rq_freep) char *text = is_whole ? json_dumps(both, JSON_COMPACT | JSON_EMBED) : NULL;
        return text != NULL ? rq_buf_printf(out, "{%s,\"databases\":[", text) : RQ_ENOMEM;
}

static void on_counted(exchange *ex, const roll *members) {
        const report *all = exchange_own(ex);
        rq_buf out = {0};
        if (members->count == 0) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "this node cannot ask the other members now: try again");
                return;
        }
        rq_err r = put_nodes(&out, members);
        for (size_t i = 0; i < all->count && r >= 0; i++)
                r = put_row(&out, i > 0 ? "," : "", &all->rows[i]);
        api_answer_json(ex, r < 0 ? r : rq_buf_append_text(&out, "]}\n"), &out);
}

static void ask_members(exchange *ex) {
        const report *all = exchange_own(ex);
        const roll_question question = {
                .topic = ROLL_OF_USAGE, .wait_us = REPLY_WAIT_US, .skips_unreachable = true, .on_rows = on_usage,
                .first = all->rows[0].number,
                .last = all->count > 0 ? all->rows[all->count - 1].number : 0,
        };
        roll_call_start(ex, question, on_counted);
}

/* The catalog lacks the size of the default database. Like the others, it excludes free pages. */
static void on_default_measured(exchange *ex) {
        json_int_t pages, unused, page_bytes;
        if (json_unpack(documents_of(ex, DOCUMENT_OF_STORE), "{s:{s:{s:I,s:I,s:I}}}", "sqlite3", "mem_stats",
                        "page_count", &pages, "freelist_count", &unused, "page_size", &page_bytes) != 0) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "rq-store has not reported the sizes in time: try again");
                return;
        }
        ((report *) exchange_own(ex))->rows[0].bytes = pages > unused ? (uint64_t) ((pages - unused) * page_bytes) : 0;
        ask_members(ex);
}

static void add_if_visible(exchange *ex, const catalog_entry *e) {
        report *all = exchange_own(ex);
        const rq_bytes only = ex->params.database_name;
        if (e->state != DATABASE_LIVE || (only.size > 0 && e->number != ex->params.database))
                return;
        const database_rights *r = ex->identity != NULL ? identity_rights(ex->identity, e->number, e->name) : NULL;
        if (ex->identity != NULL && (r == NULL || (r->now.database & PRIVILEGE_SELECT) == 0))
                return;
        row *added = &all->rows[all->count++];
        *added = (row) { .number = e->number, .bytes = e->bytes, .size_limit = e->size_limit };
        (void) database_name_read(rq_bytes_text(e->name), &added->name);
}

static void on_listed(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        static const catalog_entry first = { .name = DEFAULT_DATABASE_NAME, .state = DATABASE_LIVE };
        report *all = exchange_own(ex);
        if (refusal != NULL) {
                api_refuse_failed(ex, refusal);
                return;
        }
        if (!management_check_level(ex))
                return;
        all->rows = calloc(catalog->count + 1, sizeof(row));
        if (all->rows == NULL) {
                api_refuse_busy(ex);
                return;
        }
        ex->on_free = on_free;
        add_if_visible(ex, &first);
        const bool has_default = all->count > 0;
        for (size_t i = 0; i < catalog->count; i++)
                add_if_visible(ex, &catalog->entries[i]);
        if (has_default)
                documents_ask(ex, DOCUMENT_OF_STORE, on_default_measured);
        else
                ask_members(ex);
}

static void complete(exchange *ex) {
        if (management_check_session(ex))
                catalog_read_granted(ex, ex->params.database != DEFAULT_DATABASE ? ex->database_name.text : "",
                                     READ_LINEARIZABLE, on_listed);
}

const endpoint_functions usage_endpoint = { .complete = complete };
