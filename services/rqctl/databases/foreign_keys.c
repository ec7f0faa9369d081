/* rqctl foreign-keys [on|off|check] */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "databases/tasks.h"
#include "task/documents.h"

#define PATH "db/foreign-keys"

/* A response of the node. */
typedef struct report {
        http_answer answer;
        rq_buf json; /* reading the body changes it */
        answer_tree tree;
        const json_value *root;
} report;

static void report_done(report *r) {
        http_answer_done(&r->answer);
        rq_buf_done(&r->json);
        answer_tree_done(&r->tree);
}

static bool wants_json(const control *c) { return c->s.style.form == ROWS_JSON; }
static uint64_t number_of(const report *r, const char *name) { return document_number(json_member(r->root, name)); }
static const char *plural(uint64_t count) { return count == 1 ? "" : "s"; }
static bool is_enforced(const report *r) { return document_is_true(json_member(r->root, "enforced")); }

static bool has_problems(const report *r) {
        return number_of(r, "violations") > 0 || number_of(r, "malformed_tables_count") > 0;
}

/* False after a message. */
static bool ask(control *c, const char *method, const char *path, report *r) {
        const http_request request = { .method = method, .path = rq_bytes_text(path), .endless = true };
        http_send(&c->s.http, &request, &r->answer);
        if (r->answer.status == 404 && r->answer.error != ERROR_NO_DATABASE)
                session_error(&c->s, "the node has no /db/foreign-keys: upgrade all nodes to rq 0.4 or later");
        else if (r->answer.status != 200)
                session_refused(&c->s, &r->answer, strcmp(method, "GET") != 0);
        else if (rq_buf_append_bytes(&r->json, rq_buf_bytes(&r->answer.body)) < 0 ||
                 answer_tree_read(&r->tree, &r->answer.body, JSON_NO_BLOBS, &r->root) < 0)
                document_refused(c, &r->answer);
        else
                return true;
        return false;
}

/* Appends a cell with the items of an array, separated by commas. more: there are others. */
static void put_items(rq_buf *row, const json_value *array, bool more) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        for (const json_value *item = array != NULL ? array->first : NULL; item != NULL; item = item->next) {
                (void) rq_buf_append_text(&text, item != array->first ? ", " : "");
                (void) rq_buf_append_bytes(&text, item->text);
        }
        (void) rq_buf_append_text(&text, more && text.size > 0 ? ", ..." : "");
        cell_put(row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&text) });
}

static uint64_t length_of(const json_value *array) {
        uint64_t count = 0;
        for (const json_value *item = array != NULL ? array->first : NULL; item != NULL; item = item->next)
                count++;
        return count;
}

static void put_violated(rq_buf *row, const json_value *key) {
        const json_value *rows = json_member(key, "rows"), *rowids = json_member(key, "rowids");
        put_items(row, json_member(key, "columns"), false);
        cell_put(row, json_member(key, "parent"));
        cell_put(row, rows);
        put_items(row, rowids, document_number(rows) > length_of(rowids));
}

static void put_malformed(rq_buf *row, const json_value *table) { cell_put(row, json_member(table, "error")); }

/* total: including the items that the node has left out. */
static void show_list(control *c, const json_value *list, uint64_t total, const char *columns,
                      void (*put)(rq_buf *row, const json_value *item)) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        for (const json_value *item = list != NULL ? list->first : NULL; item != NULL; item = item->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                (void) rq_buf_append_text(&row, "[");
                cell_put(&row, json_member(item, "table"));
                put(&row, item);
                (void) rq_buf_printf(&rows, "%s%.*s]", rows.size > 0 ? "," : "", (int) row.size,
                                     (const char *) row.data);
        }
        table_show(c, columns, rq_buf_bytes(&rows));
        if (total > length_of(list))
                (void) fprintf(c->s.out, "And %" PRIu64 " more.\n", total - length_of(list));
}

static void show_problems(control *c, const report *r) {
        const uint64_t violations = number_of(r, "violations"), malformed = number_of(r, "malformed_tables_count");
        if (violations > 0) {
                (void) fprintf(c->s.out, "%" PRIu64 " reference%s to a row that does not exist:\n", violations,
                               plural(violations));
                show_list(c, json_member(r->root, "violated_keys"), number_of(r, "violated_keys_count"),
                          "[\"table\",\"columns\",\"parent\",\"rows\",\"rowids\"]", put_violated);
                (void) fputs("To list all rows of a table, run PRAGMA foreign_key_check(TABLE).\n", c->s.out);
        }
        if (malformed > 0) {
                (void) fprintf(c->s.out, "%" PRIu64 " table%s with a malformed foreign key, not checked:\n", malformed,
                               plural(malformed));
                show_list(c, json_member(r->root, "malformed_tables"), malformed, "[\"table\",\"error\"]",
                          put_malformed);
                (void) fputs("The parent columns must be a primary key, or have a unique index. With enforcement, "
                             "writes to these tables and their parents can fail.\n", c->s.out);
        }
}

static void show_json(const control *c, const report *r) { (void) fwrite(r->json.data, 1, r->json.size, c->s.out); }

void control_foreign_keys(control *c, int count, char **words) {
        RQ_CLEANUP(report_done) report r = {0};
        (void) count, (void) words;
        if (!ask(c, "GET", PATH, &r))
                return;
        const uint64_t tables = number_of(&r, "tables");
        if (wants_json(c)) {
                show_json(c, &r);
                return;
        }
        (void) fprintf(c->s.out, "Foreign keys are %s. They are declared in %" PRIu64 " table%s.",
                       is_enforced(&r) ? "enforced" : "not enforced", tables, plural(tables));
        session_advise(&c->s, c->s.out, is_enforced(&r) ? "\n" : " To enforce them, run rqctl foreign-keys on.\n");
}

void control_foreign_keys_check(control *c, int count, char **words) {
        RQ_CLEANUP(report_done) report r = {0};
        (void) count, (void) words;
        if (!ask(c, "GET", PATH "/check", &r))
                return;
        const uint64_t tables = number_of(&r, "tables");
        if (wants_json(c))
                show_json(c, &r);
        else if (has_problems(&r))
                show_problems(c, &r);
        else
                (void) fprintf(c->s.out, "No violations in %" PRIu64 " table%s with foreign keys.\n", tables,
                               plural(tables));
        c->s.failed |= has_problems(&r);
}

static bool accepts_problems(control *c, const report *r) {
        if (!wants_json(c)) {
                show_problems(c, r);
                (void) fputs("Enforcement does not repair existing rows. Until they are repaired, SQL and CSV loads "
                             "fail, and undo and branch apply can fail.\n", c->s.out);
                (void) fflush(c->s.out);
        } else if (!c->yes && isatty(STDIN_FILENO)) {
                (void) fwrite(r->json.data, 1, r->json.size, stderr);
        }
        if (control_agreed(c, "foreign-keys on", "Enforce foreign keys anyway?"))
                return true;
        if (wants_json(c))
                show_json(c, r);
        c->s.failed = true;
        return false;
}

static void show_switch_json(control *c, const report *switched, const report *check) {
        RQ_CLEANUP(rq_buf_done) rq_buf object = {0};
        if (rq_buf_printf(&object, "{\"done\":true,\"index\":%" PRIu64 ",\"check\":%.*s}", number_of(switched, "index"),
                          (int) check->json.size - 1, (const char *) check->json.data) < 0)
                session_error(&c->s, "out of memory");
        else
                control_put_json(c, rq_buf_bytes(&object));
}

/* Clients may write violations between the check and the switch, so the check is repeated if anything was written
 * then. The switch itself reads no rows: on a large database that would block all writes. */
void control_foreign_keys_on(control *c, int count, char **words) {
        RQ_CLEANUP(report_done) report before = {0}, switched = {0}, after = {0};
        (void) count, (void) words;
        if (!ask(c, "GET", PATH "/check", &before) ||
            (!is_enforced(&before) && has_problems(&before) && !accepts_problems(c, &before)) ||
            !ask(c, "PUT", PATH, &switched))
                return;
        if (!wants_json(c)) {
                control_done(c, "Foreign keys are enforced on all nodes.");
                (void) fflush(c->s.out);
        }
        const bool is_current = number_of(&switched, "index") == number_of(&before, "index") + 1;
        if (!is_current && !ask(c, "GET", PATH "/check", &after)) {
                session_error(&c->s, "foreign keys are enforced, but the final check failed: run rqctl foreign-keys "
                                     "check");
                return;
        }
        const report *last = is_current ? &before : &after;
        const bool has_grown = number_of(last, "violations") > number_of(&before, "violations") ||
                               number_of(last, "malformed_tables_count") > number_of(&before, "malformed_tables_count");
        if (wants_json(c))
                show_switch_json(c, &switched, last);
        else if (has_grown || is_enforced(&before))
                show_problems(c, last);
        if (has_grown)
                session_error(&c->s, "foreign keys are enforced, but clients added violations between the check and "
                                     "the switch: repair them");
}

void control_foreign_keys_off(control *c, int count, char **words) {
        RQ_CLEANUP(report_done) report r = {0};
        (void) count, (void) words;
        if (ask(c, "DELETE", PATH, &r))
                control_done(c, "Foreign keys are no longer enforced.");
}
