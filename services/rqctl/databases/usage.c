/* rqctl database usage */
#include <stdlib.h>

#include "base/cleanup.h"
#include "client/fleet/selection.h"
#include "databases/tasks.h"
#include "status/disk_use.h"
#include "task/documents.h"
#include "task/reply.h"

/* heading: also what --sort takes, as is the member. NULL: only --json shows it. */
static const struct column { const char *heading, *member; } columns[] = {
        { "name", "name" },     { NULL, "id" },        { "size", "bytes" },        { NULL, "size_limit" },
        { "reads", "reads" },   { "writes", "writes" }, { "time", "seconds" },     { "refusals", "refusals" },
        { "errors", "errors" },
};
enum { COLUMN_COUNT = sizeof columns / sizeof columns[0] };

typedef struct row {
        const json_value *database;
        database_choice name;
        double rank;
} row;

static const struct column *column_named(const char *name) {
        for (const struct column *k = columns; k < columns + COLUMN_COUNT; k++)
                if (k->heading != NULL && (strcmp(name, k->heading) == 0 || strcmp(name, k->member) == 0))
                        return k;
        return NULL;
}

static double real_of(const json_value *value) {
        char text[32] = "";
        if (value != NULL && value->kind == JSON_NUMBER)
                (void) snprintf(text, sizeof text, "%.*s", TEXT_OF(value->text));
        return strtod(text, NULL);
}

static int by_falling_rank(const void *a, const void *b) {
        const row *x = a, *y = b;
        return x->rank > y->rank ? -1 : x->rank < y->rank ? 1 : strverscmp(x->name.name, y->name.name);
}

static void put_cell(rq_buf *line, const struct column *k, const json_value *value, bool is_json) {
        char text[SIZE_TEXT_BYTES + 16];
        if (!is_json && strcmp(k->member, "bytes") == 0) {
                cell_put_text(line, size_text(document_number(value), text));
        } else if (!is_json && strcmp(k->member, "seconds") == 0) {
                (void) snprintf(text, sizeof text, "%.3f s", real_of(value));
                cell_put_text(line, text);
        } else {
                cell_put(line, value);
        }
}

static void show(control *c, const row *rows, size_t count) {
        RQ_CLEANUP(rq_buf_done) rq_buf headings = {0}, lines = {0}, line = {0};
        const bool is_json = c->s.style.form == ROWS_JSON;
        (void) rq_buf_append_text(&headings, "[");
        (void) rq_buf_append_text(&line, "[");
        for (const struct column *k = columns; k < columns + COLUMN_COUNT; k++)
                if (is_json || k->heading != NULL)
                        cell_put_text(&headings, is_json ? k->member : k->heading);
        for (size_t i = 0; i < count; i++) {
                for (const struct column *k = columns; k < columns + COLUMN_COUNT; k++)
                        if (is_json || k->heading != NULL)
                                put_cell(&line, k, json_member(rows[i].database, k->member), is_json);
                row_end(&lines, &line);
        }
        if (rq_buf_printf(&headings, "]") < 0)
                session_error(&c->s, "out of memory");
        else
                table_show(c, (const char *) headings.data, rq_buf_bytes(&lines));
}

static void report_nodes(control *c, const json_value *usage) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        for (const json_value *node = document_first(usage, "nodes"); node != NULL; node = node->next)
                (void) rq_buf_printf(&list, "%s%.*s since %.*s", list.size > 0 ? ", " : "",
                                     TEXT_OF(document_text(node, "id")), TEXT_OF(document_text(node, "since")));
        if (c->s.style.form != ROWS_JSON && list.size > 0)
                control_done(c, "Requests at %.*s.", TEXT_OF(list));
        for (const json_value *node = document_first(usage, "missing"); node != NULL; node = node->next)
                session_error(&c->s, "node %.*s has not responded, so its requests are missing", TEXT_OF(node->text));
}

/* Reports each chosen database that the response lacks. chosen: NULL takes all. False: out of memory. */
static bool collect(control *c, const json_value *usage, const selection *chosen, const struct column *order,
                    rq_buf *rows) {
        const size_t chosen_count = chosen != NULL ? chosen->count : 0;
        RQ_CLEANUP(rq_freep) bool *is_listed = calloc(chosen_count + 1, sizeof *is_listed);
        if (is_listed == NULL)
                return false;
        for (const json_value *d = document_first(usage, "databases"); d != NULL; d = d->next) {
                row next = { .database = d, .rank = real_of(json_member(d, order->member)) };
                (void) snprintf(next.name.name, sizeof next.name.name, "%.*s", TEXT_OF(document_text(d, "name")));
                const size_t position = chosen != NULL ? selection_find(chosen, &next.name) : 0;
                if (position == SIZE_MAX)
                        continue;
                is_listed[position] = true;
                if (rq_buf_append(rows, &next, sizeof next) < 0)
                        return false;
        }
        for (size_t i = 0; i < chosen_count; i++)
                if (!is_listed[i])
                        session_error(&c->s, "no usage for %s: you lack the privilege select on the whole database, or "
                                      "it was just dropped", chosen->databases[i].name);
        return true;
}

void control_database_usage(control *c, int count, char **words) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        RQ_CLEANUP(selection_done) selection chosen = {0};
        const bool selects = c->fleet.patterns != NULL ||
                             (c->s.http.database.name[0] != '\0' && !c->s.database_is_implied);
        const struct column *order = column_named(c->databases.sort ?: "name");
        (void) count, (void) words;
        c->is_misused = order == NULL;
        if (order == NULL)
                session_usage_error(&c->s, "--sort takes name, size, reads, writes, time, refusals or errors, not %s",
                                    c->databases.sort);
        if (order == NULL || (selects && !selection_read(&c->s, c->fleet.patterns, 0, &chosen)) ||
            !reply_fetch(c, "GET", "usage", "", &r))
                return;
        if (!collect(c, r.root, selects ? &chosen : NULL, order, &rows)) {
                session_error(&c->s, "out of memory");
                return;
        }
        if (rows.size == 0 && !selects)
                session_error(&c->s, "usage needs the privilege select on a whole database: see rqctl whoami");
        if (rows.size == 0)
                return;
        qsort(rows.data, rows.size / sizeof(row), sizeof(row), by_falling_rank);
        show(c, (const row *) (const void *) rows.data, rows.size / sizeof(row));
        report_nodes(c, r.root);
}
