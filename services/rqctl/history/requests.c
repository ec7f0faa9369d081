/* rqctl history: lists the requests that changed the most rows, in one database or in many. */
#include <stdlib.h>

#include "base/cleanup.h"
#include "client/core/statements.h"
#include "client/session/other_databases.h"
#include "client/show/text.h"
#include "history/summary.h"
#include "task/tasks.h"

enum { SHOWN_PER_DATABASE = 3 }; /* of many, unless the output is JSON */

#define HISTORY_COLUMNS "\"request\",\"time\",\"rows\",\"what it did\""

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

/* In JSON, "time" keeps its released form, which has no zone. database: the first cell, or NULL. */
static void put_request(rq_buf *rows, const char *database, const json_value *request, bool as_json) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0}, what = {0};
        char time[TIME_TEXT_BYTES];
        const size_t size = strlen(time_of(request, "commit_timestamp", time)) - (as_json ? strlen("+00:00") : 0);
        put_tables(&what, json_member(request, "tables"));
        row_end(rows, &row);
        if (database != NULL)
                cell_put_text(&row, database);
        cell_put(&row, json_member(request, "index"));
        cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_bytes_of(time, size) });
        cell_put(&row, json_member(request, "rows"));
        cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&what) });
        if (as_json)
                cell_put_text(&row, time);
        row_end(rows, &row);
}

/* --- many databases ------------------------------------------------------------------------------- */

typedef struct listing { rq_buf rows; fleet_error error; bool has_more; } listing;
typedef struct survey { const control *c; listing *databases; } survey;

/* A dropped table or a load has a row without a time or a count. */
static void put_event(rq_buf *rows, const char *database, const json_value *schema, const json_value *event,
                      bool as_json) {
        RQ_CLEANUP(rq_buf_done) rq_buf row = {0}, name = {0}, what = {0};
        if (statement_drops_table(document_text(event, "sql"), &name))
                (void) rq_buf_printf(&what, "%s the table %.*s", is_part_of_rebuild(schema, event)
                                     ? "rebuilt or dropped" : "dropped", TEXT_OF(name));
        else if (document_is(json_member(event, "reloaded"), ""))
                (void) rq_buf_append_text(&what, "loaded or restored the database");
        else
                return;
        row_end(rows, &row);
        cell_put_text(&row, database);
        cell_put(&row, json_member(event, "index"));
        cell_put(&row, NULL);
        cell_put(&row, NULL);
        cell_put(&row, &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&what) });
        if (as_json)
                cell_put(&row, NULL);
        row_end(rows, &row);
}

static void list_one(fleet_job *job, void *arg) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const control *c = ((const survey *) arg)->c;
        listing *l = &((const survey *) arg)->databases[job->index];
        const char *name = job->http.database.name;
        const bool as_json = c->s.style.form == ROWS_JSON;
        const json_value *root = summary_ask_for_job(
                job, (undo_query) { .from = c->from, .to = c->to, .tables = c->tables }, &answer, &tree);
        const json_value *r = document_first(root, "largest");
        char since[TIME_TEXT_BYTES];
        l->error = job->error;
        if (summary_is_incomplete(root, since))
                fleet_warn(job, "database %s: the changes are known only since %s", name, since);
        for (size_t count = 0; r != NULL && (as_json || count < SHOWN_PER_DATABASE); r = r->next, count++)
                put_request(&l->rows, name, r, as_json);
        l->has_more = r != NULL;
        for (const json_value *s = document_first(root, "schema"); s != NULL; s = s->next)
                put_event(&l->rows, name, json_member(root, "schema"), s, as_json);
}

static void list_many(control *c) {
        RQ_CLEANUP(selection_done) selection chosen = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        bool has_more = false;
        if (!selection_read(&c->s, c->fleet.patterns, 0, &chosen))
                return;
        RQ_CLEANUP(rq_freep) listing *all = calloc(chosen.count, sizeof *all);
        if (all == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        const size_t ended_count = fleet_run(&c->s, &c->fleet, &chosen, "Read", list_one, &(survey) { c, all });
        for (listing *l = all; l < all + ended_count; l++) {
                if (l->rows.size > 0)
                        (void) rq_buf_printf(&rows, "%s%.*s", rows.size > 0 ? "," : "", TEXT_OF(l->rows));
                has_more |= l->has_more;
                rq_buf_done(&l->rows);
        }
        if (c->s.style.form == ROWS_JSON)
                table_show(c, "[\"database\"," HISTORY_COLUMNS ",\"time_with_zone\"]", rq_buf_bytes(&rows));
        else if (rows.size > 0)
                table_show(c, "[\"database\"," HISTORY_COLUMNS "]", rq_buf_bytes(&rows));
        else
                control_done(c, "No request was found %s.", c->from != NULL ? "in this time" : "in the last hour");
        if (has_more)
                (void) fprintf(session_notes(&c->s), "These are the %d largest of each database. --database NAME or "
                                                     "--json lists more.\n", SHOWN_PER_DATABASE);
        for (size_t i = 0; i < ended_count; i++)
                if (all[i].error.text[0] != '\0')
                        session_error_with_code(&c->s, all[i].error.code, "database %s: %s", chosen.databases[i].name,
                                                all[i].error.text);
        if (ended_count < chosen.count)
                session_error(&c->s, "stopped before %s: %s", chosen.databases[ended_count].name,
                              http_cancelled ? "cancelled" : "the cluster is unavailable");
}

/* --- one database --------------------------------------------------------------------------------- */

static void list_requests(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, item = {0};
        const json_value *root = summary_ask(c, c->from, &item, &answer, &tree);
        if (root == NULL)
                return;
        (void) summary_check_tables(c, root);
        const json_value *largest = json_member(root, "largest");
        for (const json_value *r = largest != NULL ? largest->first : NULL; r != NULL; r = r->next)
                put_request(&rows, NULL, r, c->s.style.form == ROWS_JSON);
        char since[TIME_TEXT_BYTES];
        const bool is_partial = summary_is_incomplete(root, since);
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

void control_history(control *c, int count, char **words) {
        if (count > 1)
                c->tables = words[1];
        if (summary_check_range(c))
                (c->fleet.patterns != NULL ? list_many : list_requests)(c);
}
