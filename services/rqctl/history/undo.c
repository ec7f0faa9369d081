/* Commands for changes made by mistake: show which requests changed most rows, and take them back. */
#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/json_text.h"
#include "base/table_list.h"
#include "base/time_text.h"
#include "client/core/statements.h"
#include "client/options/suggestion.h"
#include "client/session/other_databases.h"
#include "client/show/text.h"
#include "client/sql/moments.h"
#include "client/sql/node_sql.h"
#include "history/tasks.h"
#include "history/undo_tables.h"
#include "task/documents.h"

enum { MS_PER_S = 1000, NUMBER_BYTES = 24, SQL_SHOWN_BYTES = 80, NAME_BYTES_MAX = 1024 };

/* --- what is asked ---------------------------------------------------------------------------- */

static rq_err put_param(rq_buf *path, const char *name, const char *value) {
        if (value == NULL)
                return RQ_OK;
        rq_err r = rq_buf_printf(path, "%s%s=", memchr(path->data, '?', path->size) != NULL ? "&" : "?", name);
        return r < 0 ? r : rq_url_escape(path, rq_bytes_text(value));
}

static rq_err put_moment(rq_buf *path, const char *name, const char *value) {
        char utc[TIME_TEXT_BYTES];
        return put_param(path, name, value != NULL && time_text_from_local(value, utc) ? utc : value);
}

/* A follower may lag behind requests that were acknowledged. It responds to a read only once it has applied them. */
static void catch_up(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer ignored = {0};
        http_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text("db/query?q=SELECT+1") },
                  &ignored);
}

/* An empty value is passed on, and means the default. */
static bool is_valid_range(control *c) {
        return (c->from == NULL || c->from[0] == '\0' || moment_check(&c->s, "--from", c->from)) &&
               (c->to == NULL || c->to[0] == '\0' || moment_check(&c->s, "--to", c->to));
}

/* Asks for db/undo. False: it was said why there is no answer. */
static bool ask(control *c, const char *method, const char *from, const char *to, http_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        rq_err r = rq_buf_append_text(&path, "db/undo");
        if (r >= 0)
                r = put_moment(&path, "from", from);
        if (r >= 0)
                r = put_moment(&path, "to", to);
        if (r >= 0)
                r = put_param(&path, "tables", c->tables);
        if (r >= 0)
                r = put_param(&path, "strict", c->strict ? "true" : NULL);
        if (r < 0) {
                session_error(&c->s, "out of memory");
                return false;
        }
        if (strcmp(method, "GET") == 0)
                catch_up(c);
        http_send(&c->s.http, &(http_request) { .method = method, .path = rq_buf_bytes(&path), .endless = true },
                  answer);
        if (answer->status != 200)
                session_refused(&c->s, answer, strcmp(method, "POST") == 0 && answer->status == 0);
        return answer->status == 200;
}

/* The result lives as long as tree and answer. NULL: it is no JSON, which was said. */
static const json_value *read_answer(control *c, http_answer *answer, answer_tree *tree) {
        const json_value *root = NULL;
        if (answer_tree_read(tree, &answer->body, JSON_NO_BLOBS, &root) == RQ_OK)
                return root;
        document_refused(c, answer);
        return NULL;
}

/* --- what is shown ------------------------------------------------------------------------------ */

static unsigned long long number_of(const json_value *object, const char *name) {
        const json_value *value = json_member(object, name);
        return value != NULL && value->kind == JSON_NUMBER
                       ? strtoull((const char *) value->text.data, NULL, 10)
                       : 0;
}

static const char *time_of(const json_value *object, const char *name, char text[static TIME_TEXT_BYTES]) {
        return time_text_write_local((int64_t) (number_of(object, name) / MS_PER_S), text);
}

/* "orders: 1000000 deleted, 3 updated; audit: 1000000 inserted" */
static void put_tables(rq_buf *text, const json_value *tables) {
        static const char *const kinds[] = { "inserted", "updated", "deleted" };
        for (const json_value *t = tables != NULL ? tables->first : NULL; t != NULL; t = t->next) {
                const json_value *name = json_member(t, "table");
                if (name == NULL || (document_is_true(json_member(t, "within_virtual")) && text->size > 0))
                        continue;
                (void) rq_buf_append_text(text, text->size > 0 ? "; " : "");
                (void) rq_buf_append_bytes(text, name->text);
                const char *between = ": ";
                for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
                        const unsigned long long rows = number_of(t, kinds[i]);
                        if (rows > 0)
                                (void) rq_buf_printf(text, "%s%llu %s", between, rows, kinds[i]);
                        between = rows > 0 ? ", " : between;
                }
        }
}

static void add_row(rq_buf *rows, const rq_buf *row) {
        (void) rq_buf_printf(rows, "%s%.*s]", rows->size > 0 ? "," : "", (int) row->size, (const char *) row->data);
}

/* Whether the request of this statement also renames a table, as a rebuild does. */
static bool is_part_of_rebuild(const json_value *schema, const json_value *statement) {
        for (const json_value *s = schema->first; s != NULL; s = s->next) {
                const json_value *sql = json_member(s, "sql");
                if (sql == NULL || number_of(s, "index") != number_of(statement, "index"))
                        continue;
                RQ_CLEANUP(rq_freep) char *text = strndup((const char *) sql->text.data, sql->text.size);
                if (text != NULL && strcasestr(text, " RENAME TO ") != NULL)
                        return true;
        }
        return false;
}

/* They change no rows, and are in no other list. False: there are none. */
static bool show_drops(control *c, const json_value *schema) {
        bool any = false;
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL; s = s->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
                const json_value *sql = json_member(s, "sql");
                if (sql == NULL || !statement_drops_table(sql->text, &name))
                        continue;
                (void) fprintf(c->s.out, "Request %llu has %s the table ", number_of(s, "index"),
                               is_part_of_rebuild(schema, s) ? "rebuilt or dropped" : "dropped");
                text_put_shown(c->s.out, rq_buf_bytes(&name), false);
                (void) fputs(".\n", c->s.out);
                any = true;
        }
        return any;
}

static void show_loads(control *c, const json_value *schema) {
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL; s = s->next) {
                const json_value *table = json_member(s, "reloaded");
                if (table != NULL && table->text.size == 0)
                        (void) fprintf(c->s.out, "Request %llu has loaded another database, so only later requests can "
                                                 "be undone.\n", number_of(s, "index"));
        }
}

/* True: the period begins before the oldest change that the node has, and ret_time is when that was. */
static bool is_incomplete(const json_value *root, char ret_time[static TIME_TEXT_BYTES]) {
        (void) time_of(root, "oldest_timestamp", ret_time);
        return document_is_true(json_member(root, "incomplete"));
}

static bool is_name(rq_bytes text, const char *item) { return table_list_item_is(rq_bytes_text(item), text); }

/* Whether the response mentions the table, which may have been dropped or renamed since. */
static bool is_in_history(const json_value *root, const char *name) {
        const json_value *tables = json_member(root, "tables"), *schema = json_member(root, "schema");
        for (const json_value *t = tables != NULL ? tables->first : NULL; t != NULL; t = t->next)
                if (json_member(t, "table") != NULL && is_name(json_member(t, "table")->text, name))
                        return true;
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL; s = s->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf dropped = {0};
                const json_value *sql = json_member(s, "sql");
                if (sql != NULL && statement_drops_table(sql->text, &dropped) && is_name(rq_buf_bytes(&dropped), name))
                        return true;
        }
        return false;
}

/* Gets the summary of a range. If the whole of c->tables, commas included, names a table that was changed there,
 * c->tables becomes that one item, which `item` holds. NULL: the failure was reported. */
static const json_value *ask_summary(control *c, const char *from, rq_buf *item, http_answer *answer,
                                     answer_tree *tree) {
        const char *list = c->tables;
        const bool may_be_name = list != NULL && strchr(list, ',') != NULL && strlen(list) <= NAME_BYTES_MAX &&
                                 table_list_put_item(item, list) >= 0;
        if (may_be_name) {
                RQ_CLEANUP(http_answer_done) http_answer probe = {0};
                RQ_CLEANUP(answer_tree_done) answer_tree probe_tree = {0};
                c->tables = (const char *) item->data;
                const json_value *root = ask(c, "GET", from, c->to, &probe) ? read_answer(c, &probe, &probe_tree)
                                                                            : NULL;
                if (root == NULL)
                        return NULL;
                if (!is_in_history(root, c->tables))
                        c->tables = list;
        }
        return ask(c, "GET", from, c->to, answer) ? read_answer(c, answer, tree) : NULL;
}

/* rows: the names of all tables, one in each row. With --json, stderr holds only errors. */
static bool warn_if_missing(control *c, const json_value *rows, const char *name) {
        RQ_CLEANUP(rq_freep) char *best = NULL;
        size_t distance = 0;
        for (const json_value *row = rows != NULL ? rows->first : NULL; row != NULL; row = row->next) {
                if (row->first == NULL || row->first->kind != JSON_STRING)
                        continue;
                if (is_name(row->first->text, name))
                        return false;
                RQ_CLEANUP(rq_freep) char *table = strndup((const char *) row->first->text.data, row->first->text.size);
                suggestion one = { .typed = name };
                if (table != NULL)
                        suggestion_offer(&one, table);
                if (one.best != NULL && (best == NULL || one.distance < distance)) {
                        free(best);
                        best = RQ_TAKE(table, NULL);
                        distance = one.distance;
                }
        }
        if (c->s.json_errors)
                return true;
        FILE *notes = session_notes(&c->s);
        (void) fputs("The table ", notes);
        text_put_shown(notes, rq_bytes_text(name), false);
        (void) fputs(" does not exist.", notes);
        if (best != NULL) {
                (void) fputs(" Did you mean ", notes);
                text_put_shown(notes, rq_bytes_text(best), false);
                (void) fputc('?', notes);
        }
        (void) fputc('\n', notes);
        return true;
}

/* A misspelled table would look like one that nobody has changed. That is a warning, or with --strict an error, which
 * returns false. */
static bool check_tables(control *c, const json_value *root) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_freep) char *names = c->tables != NULL ? strdup(c->tables) : NULL;
        if (names == NULL)
                return true;
        const json_value *result = node_sql_read(
                &c->s, rq_bytes_text("SELECT name FROM sqlite_schema WHERE type IN ('table', 'view')"), true, &answer,
                &tree);
        char *rest = names;
        for (const char *name; (name = strsep(&rest, ",")) != NULL;) {
                if (name[0] == '\0' || is_in_history(root, name))
                        continue;
                const bool is_unknown = result == NULL || warn_if_missing(c, json_member(result, "values"), name);
                if (is_unknown && c->strict) {
                        session_error_with_code(&c->s, ERROR_NOT_FOUND, "nothing was undone: the table %s was not "
                                                "found. Correct its name, or remove it from --table", name);
                        return false;
                }
        }
        return true;
}

#define HISTORY_COLUMNS "\"request\",\"time\",\"rows\",\"what it did\""

/* In JSON, "time" keeps its released form, which has no zone. */
static void put_request(rq_buf *rows, const json_value *request, bool as_json) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0}, what = {0};
        char time[TIME_TEXT_BYTES];
        const size_t size = strlen(time_of(request, "commit_timestamp", time)) - (as_json ? strlen("+00:00") : 0);
        put_tables(&what, json_member(request, "tables"));
        (void) rq_buf_append_text(&row, "[");
        cell_put(&row, json_member(request, "index"));
        cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_bytes_of(time, size) });
        cell_put(&row, json_member(request, "rows"));
        cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&what) });
        if (as_json)
                cell_put_text(&row, time);
        add_row(rows, &row);
}

void control_history(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, item = {0};
        if (count > 1)
                c->tables = words[1];
        if (!is_valid_range(c))
                return;
        const json_value *root = ask_summary(c, c->from, &item, &answer, &tree);
        if (root == NULL)
                return;
        (void) check_tables(c, root);
        const json_value *largest = json_member(root, "largest");
        for (const json_value *r = largest != NULL ? largest->first : NULL; r != NULL; r = r->next)
                put_request(&rows, r, c->s.style.form == ROWS_JSON);
        char since[TIME_TEXT_BYTES];
        const bool is_partial = is_incomplete(root, since);
        if (is_partial)
                (void) fprintf(session_notes(&c->s), "This node has changes only since %s. Another node may have older "
                                                     "ones.\n", since);
        if (rows.size > 0 || c->s.style.form == ROWS_JSON)
                table_show(c, c->s.style.form == ROWS_JSON ? "[" HISTORY_COLUMNS ",\"time_with_zone\"]"
                                                           : "[" HISTORY_COLUMNS "]", rq_buf_bytes(&rows));
        else
                (void) fprintf(c->s.out, "No request has changed rows %s%s%s%s.\n", c->tables != NULL ? "of " : "",
                               c->tables ?: "", c->tables != NULL ? " " : "",
                               is_partial        ? "since then"
                               : c->from != NULL ? "in this time"
                                                 : "in the last hour: --from -5h looks further back");
        if (c->s.style.form != ROWS_JSON)
                show_loads(c, json_member(root, "schema"));
        if (c->s.style.form != ROWS_JSON && (show_drops(c, json_member(root, "schema")) || rows.size > 0))
                session_advise(&c->s, session_notes(&c->s),
                               "rqctl undo REQUEST previews the undo, and asks for confirmation.\n");
        name_list others = {0};
        if (c->s.style.form != ROWS_JSON && list_other_databases(&c->s, &others) && others.count > 0)
                (void) fprintf(session_notes(&c->s), "This is the history of the default database. For another one, "
                                                     "pass --database NAME: %s.\n", others.text);
}

/* --- taking back ------------------------------------------------------------------------------------ */

/* False: the statement has dropped none of them. */
static bool show_dropped(FILE *notes, const dropped_tables *dropped, const json_value *statement) {
        const dropped_table *t = dropped->v;
        while (t < dropped->v + dropped->count && (t->statement != statement || t->is_taken))
                t++;
        if (t == dropped->v + dropped->count)
                return false;
        (void) fputs("Will be restored, with its rows, indexes and triggers: the table ", notes);
        text_put_shown(notes, rq_bytes_text(t->name), false);
        (void) fputc('\n', notes);
        return true;
}

static rq_bytes text_of(const json_value *object, const char *name) {
        const json_value *value = json_member(object, name);
        return value != NULL && value->kind == JSON_STRING ? value->text : rq_bytes_text("");
}

/* Whether show_plan() has already named this omission. It may have promised to restore a dropped table instead. */
static bool is_in_plan(const json_value *plan, const json_value *omission) {
        RQ_CLEANUP(rq_buf_done) rq_buf table = {0};
        const json_value *omitted = json_member(plan, "omitted"), *schema = json_member(plan, "schema");
        const rq_bytes kind = text_of(omission, "kind"), name = text_of(omission, "name");
        for (const json_value *one = omitted != NULL ? omitted->first : NULL; one != NULL; one = one->next)
                if (rq_bytes_equal(text_of(one, "kind"), kind) && rq_bytes_equal(text_of(one, "name"), name))
                        return true;
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL; s = s->next)
                if (name.size > 0 && rq_bytes_equal(text_of(s, "sql"), name))
                        return !statement_drops_table(name, &table);
        return false;
}

/* Lists the member "omitted" of a preview or a result. plan: the preview that was shown before, or NULL. */
static void show_omitted(control *c, const json_value *root, const json_value *plan, const char *heading) {
        const json_value *omitted = json_member(root, "omitted");
        if (omitted == NULL)
                return;
        FILE *notes = session_notes(&c->s);
        for (const json_value *one = omitted->first; one != NULL; one = one->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
                if (is_in_plan(plan, one))
                        continue;
                if (heading != NULL)
                        (void) fprintf(notes, "%s\n", RQ_TAKE(heading, NULL));
                (void) session_put_advice(&c->s, text_of(one, "why"), &why);
                (void) fputs("  ", notes);
                text_put_shown(notes, text_of(one, "kind"), false);
                (void) fputs(text_of(one, "name").size > 0 ? " " : "", notes);
                text_put_shown(notes, text_of(one, "name"), false);
                (void) fputs(": ", notes);
                text_put_shown(notes, rq_buf_bytes(&why), false);
                (void) fputc('\n', notes);
        }
}

static bool omits_column(const json_value *root) {
        const json_value *omitted = json_member(root, "omitted");
        for (const json_value *one = omitted != NULL ? omitted->first : NULL; one != NULL; one = one->next)
                if (rq_bytes_equal(text_of(one, "kind"), rq_bytes_text("column")))
                        return true;
        return false;
}

static void show_plan(control *c, const json_value *root, const dropped_tables *dropped) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        bool has_virtual = false;
        const json_value *tables = json_member(root, "tables"), *schema = json_member(root, "schema");
        for (const json_value *t = tables != NULL ? tables->first : NULL; t != NULL; t = t->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                if (document_is_true(json_member(t, "within_virtual"))) {
                        has_virtual = true;
                        continue;
                }
                (void) rq_buf_append_text(&row, "[");
                cell_put(&row, json_member(t, "table"));
                cell_put(&row, json_member(t, "deleted"));
                cell_put(&row, json_member(t, "updated"));
                cell_put(&row, json_member(t, "inserted"));
                add_row(&rows, &row);
        }
        FILE *notes = session_notes(&c->s);
        if (rows.size > 0)
                table_show(c, "[\"table\",\"rows to restore\",\"rows to revert\",\"rows to delete\"]",
                           rq_buf_bytes(&rows));
        if (has_virtual)
                (void) fputs("Virtual tables, such as full-text indexes, are reverted too, or named below.\n", notes);
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL; s = s->next) {
                const json_value *sql = json_member(s, "sql");
                const rq_bytes text = sql != NULL ? sql->text : (rq_bytes) {0};
                size_t size = text.size < SQL_SHOWN_BYTES ? text.size : SQL_SHOWN_BYTES;
                while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80) /* don't cut a character */
                        size--;
                if (size == 0 || show_dropped(notes, dropped, s))
                        continue;
                (void) fputs("Not undone, because it changed the schema: ", notes);
                text_put_shown(notes, rq_bytes_of(text.data, size), false);
                (void) fputs(size < text.size ? "...\n" : "\n", notes);
        }
        show_omitted(c, root, NULL, "These changes will not be undone:");
}

/* The node's reason may suggest a command. */
static void put_reason(const control *c, rq_buf *row, const json_value *reason) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        (void) session_put_advice(&c->s, reason->text, &text);
        cell_put(row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&text) });
}

/* Lists what was left out, as the node's second result has it. Returns the number of entries; *ret_tables: of those
 * that are whole tables. */
static size_t collect_left(const control *c, const json_value *result, rq_buf *rows, size_t *ret_tables) {
        const json_value *values = json_member(result, "values");
        size_t count = 0;
        for (const json_value *v = values != NULL ? values->first : NULL; v != NULL; v = v->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf row = {0};
                const json_value *table = v->first;
                *ret_tables += table != NULL && table->kind == JSON_STRING && table->next != NULL &&
                               table->next->kind == JSON_NULL;
                count++;
                (void) rq_buf_append_text(&row, "[");
                for (const json_value *cell = v->first; cell != NULL; cell = cell->next)
                        if (cell->next == NULL && cell->kind == JSON_STRING)
                                put_reason(c, &row, cell);
                        else
                                cell_put(&row, cell);
                add_row(rows, &row);
        }
        return count;
}

static void show_count(control *c, unsigned long long rows, bool virtual_only, bool has_restored, bool has_skipped) {
        if (rows > 0)
                control_done(c, "%llu row change%s undone.", rows, rows == 1 ? " was" : "s were");
        else if (virtual_only)
                control_done(c, "Changes of virtual tables were undone.");
        else if (!has_restored)
                control_done(c, "%s", has_skipped ? "No row was reverted." : "There was nothing to undo.");
}

/* False: the undo was refused. */
static bool tell_outcome(control *c, const json_value *root, const json_value *plan, const dropped_tables *dropped,
                         bool as_json) {
        RQ_CLEANUP(rq_buf_done) rq_buf left = {0};
        const json_value *results = json_member(root, "results"), *done = results != NULL ? results->first : NULL,
                         *code = json_member(done, "code");
        const rq_bytes error = text_of(done, "error");
        const unsigned long long rows = number_of(done, "rows_affected");
        size_t tables = 0;
        const size_t left_count = collect_left(c, done != NULL ? done->next : NULL, &left, &tables);
        const bool is_refused = done == NULL || error.size > 0, has_skipped = left_count > 0 || omits_column(root),
                   virtual_only = document_is_true(json_member(root, "virtual_only"));
        if (!is_refused && !as_json)
                show_count(c, rows, virtual_only, dropped_tables_restorable(dropped) > 0, has_skipped);
        if (left_count > 0 && !as_json) {
                (void) fflush(c->s.out); /* the summary comes first, also in a pipe */
                (void) fputs(is_refused ? "These rows cannot be reverted:\n" : "These rows were left unchanged:\n",
                             session_notes(&c->s));
                table_show(c, "[\"table\",\"row\",\"why\"]", rq_buf_bytes(&left));
        }
        if (!as_json)
                show_omitted(c, root, plan,
                             is_refused ? "These changes cannot be undone:" : "These changes were not undone:");
        if (is_refused)
                session_error_with_code(&c->s, code != NULL ? error_code_parse(code->text) : ERROR_NONE,
                                        "nothing was undone: %.*s", (int) error.size, (const char *) error.data);
        else if (tables > 0)
                session_error(&c->s, "the undo is incomplete for %zu table%s", tables, tables == 1 ? "" : "s");
        else if (has_skipped && rows == 0 && !virtual_only && dropped->count == 0)
                session_error_with_code(&c->s, ERROR_CONFLICT, "none of the rows could be reverted. %s",
                                        left_count > 0 ? "Resolve the listed conflicts, and repeat the undo"
                                                       : "The changed columns no longer exist: read their old values "
                                                         "with --as-of");
        return !is_refused;
}

static bool is_request_number(const char *text) {
        return text != NULL && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
}

/* named: the argument of undo, or NULL. */
static void report_no_changes(control *c, const char *named) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *status = NULL;
        const bool is_index = is_request_number(named);
        if (is_index)
                (void) document_ask(&c->s.http, "GET", "status", &answer, &tree, &status);
        const unsigned long long first = is_index ? strtoull(named, NULL, 10) : 0,
                                 applied = document_number(document_find(status, "store.applied_index"));
        if (applied > 0 && first > applied)
                session_error_with_code(&c->s, ERROR_NOT_FOUND,
                                        "request %llu does not exist: the last one is %llu. rqctl history lists the "
                                        "largest requests",
                                        first, applied);
        else
                session_error(&c->s, "no row%s%s was changed %s: rqctl history lists the largest requests",
                              c->tables != NULL ? " of " : "", c->tables ?: "",
                              is_index && c->to == NULL ? "by this request" : "in this range");
}

/* False: there is nothing that an undo could do, which was reported. */
static bool is_possible(control *c, const char *named, const json_value *root, const dropped_tables *dropped,
                        bool has_rows) {
        char since[TIME_TEXT_BYTES];
        if (is_incomplete(root, since)) {
                session_error_with_code(&c->s, ERROR_GONE,
                                        "nothing was undone: this node has changes only since %s. Ask another node, or "
                                        "restore a backup. --from %llu --to -0s undoes only those that it has",
                                        since, number_of(root, "oldest"));
                return false;
        }
        if (has_rows || dropped->count > 0)
                return true;
        if (number_of(root, "schema_changes") == 0 && json_member(root, "omitted") == NULL) {
                report_no_changes(c, named);
                return false;
        }
        show_plan(c, root, dropped);
        session_error(&c->s,
                      "nothing was undone: an undo does not revert schema changes or the load of another database, "
                      "nor anything else outside tables. rqctl backup FILE --as-of %llu saves the database as it was",
                      number_of(root, "from") - 1);
        return false;
}

/* False: the undo would not be atomic, which was reported. */
static bool may_be_strict(control *c, const json_value *root, const dropped_tables *dropped) {
        if (!document_is_true(json_member(root, "strict"))) {
                session_error_with_code(&c->s, ERROR_UPGRADE_PENDING,
                                        "nothing was undone: --strict needs version 0.5 on all nodes");
                return false;
        }
        for (const dropped_table *t = dropped->v; t < dropped->v + dropped->count; t++)
                if (!t->is_taken) {
                        session_error_with_code(&c->s, ERROR_CONFLICT,
                                                "nothing was undone: restoring the dropped table %s takes a separate "
                                                "transaction. Repeat the undo without --strict", t->name);
                        return false;
                }
        return true;
}

void control_undo(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer plan = {0}, answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree plan_tree = {0}, tree = {0};
        RQ_CLEANUP(dropped_tables_done) dropped_tables dropped = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf item = {0};
        char from[NUMBER_BYTES], to[NUMBER_BYTES];
        const bool as_json = c->s.style.form == ROWS_JSON;
        const bool is_named = count > 1;
        if (is_named == (c->from != NULL)) {
                session_error(&c->s, is_named ? "pass either a request or --from, not both"
                                               : "pass a request or --from: rqctl history lists the largest requests");
                return;
        }
        if (!is_valid_range(c) || (is_named && !moment_check(&c->s, "undo", words[1])))
                return;
        const json_value *root = ask_summary(c, is_named ? words[1] : c->from, &item, &plan, &plan_tree);
        if (root == NULL)
                return;
        const json_value *tables = json_member(root, "tables");
        const bool has_rows = tables != NULL && tables->first != NULL;
        if (!check_tables(c, root) || !dropped_tables_find(c, json_member(root, "schema"), &dropped) ||
            !is_possible(c, is_named ? words[1] : NULL, root, &dropped, has_rows) ||
            (c->strict && !may_be_strict(c, root, &dropped)))
                return;
        if (!as_json)
                show_plan(c, root, &dropped);
        if (!as_json && c->to == NULL && is_request_number(c->from))
                (void) fprintf(session_notes(&c->s),
                               "This is only request %s. Add --to -0s to include all later requests.\n", c->from);
        if (!control_agreed(c, "undo", c->strict ? "Undo this? Nothing changes unless all of it can be reverted."
                            : "Undo this? Rows that were changed again since then are left unchanged.")) {
                c->s.failed = true;
                return;
        }
        if (!dropped_tables_load(c, &dropped))
                return;
        (void) snprintf(from, sizeof from, "%llu", number_of(root, "from"));
        (void) snprintf(to, sizeof to, "%llu", number_of(root, "to"));
        const bool has_response = ask(c, "POST", from, to, &answer);
        if (has_response && as_json)
                control_put_json(c, rq_buf_bytes(&answer.body));
        const json_value *outcome = has_response ? read_answer(c, &answer, &tree) : NULL;
        if ((outcome == NULL || !tell_outcome(c, outcome, root, &dropped, as_json)) &&
            dropped_tables_restorable(&dropped) > 0)
                (void) fputs("The restored rows are unchecked: if a parent row was replaced since the drop, they refer "
                             "to the new one. Resolve the error, and repeat the undo.\n", session_notes(&c->s));
}
