#include "history/undo_tables.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/table_list.h"
#include "client/commands/data.h"
#include "client/core/statements.h"
#include "client/show/text.h"
#include "client/sql/moments.h"
#include "client/sql/node_sql.h"

void dropped_tables_done(dropped_tables *d) {
        for (size_t i = 0; i < d->count; i++)
                free(d->v[i].name);
        d->count = 0;
}

static unsigned long long number_of(const json_value *value) {
        return value != NULL && value->kind == JSON_NUMBER ? strtoull((const char *) value->text.data, NULL, 10) : 0;
}

/* Runs a query as of an index; 0: as it is now. Returns the first value of its first row, or NULL. */
static char *ask_one(control *c, unsigned long long index, const char *sql, unsigned long long *ret_seen) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        const json_value *root = NULL;
        rq_err r = index > 0 ? rq_buf_printf(&path, "db/query?as_of=%llu&q=", index)
                             : rq_buf_append_text(&path, "db/query?q=");
        if (r < 0 || rq_url_escape(&path, rq_bytes_text(sql)) < 0)
                return NULL;
        (void) moment_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_buf_bytes(&path) }, &answer);
        if (answer.status != 200) {
                session_error(&c->s, "cannot check for dropped tables (this requires the permission past):");
                session_refused(&c->s, &answer, false);
                return NULL;
        }
        (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        const json_value *results = json_member(root, "results"),
                         *values = json_member(results != NULL ? results->first : NULL, "values"),
                         *value = values != NULL && values->first != NULL ? values->first->first : NULL;
        *ret_seen = number_of(json_member(json_member(root, "as_of"), "index"));
        return value != NULL ? strndup((const char *) value->text.data, value->text.size) : NULL;
}

static char *find_table(control *c, unsigned long long index, rq_bytes name, unsigned long long *ret_seen) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        if (rq_buf_append_text(&sql, "SELECT name FROM sqlite_schema WHERE type = 'table' AND name = ") < 0 ||
            node_sql_quote(&sql, name) < 0 || rq_buf_printf(&sql, " COLLATE NOCASE") < 0)
                return NULL;
        return ask_one(c, index, (const char *) sql.data, ret_seen);
}

static bool is_wanted(const control *c, const char *name) {
        for (const char *at = c->tables; at != NULL && *at != '\0'; at += strspn(at, ",")) {
                const size_t size = strcspn(at, ",");
                if (table_list_item_is(rq_bytes_of(at, size), rq_bytes_text(name)))
                        return true;
                at += size;
        }
        return c->tables == NULL;
}

static bool has_prefix(rq_bytes text, const char *prefix) {
        return text.size >= strlen(prefix) && strncasecmp((const char *) text.data, prefix, strlen(prefix)) == 0;
}

static bool is_name(rq_bytes text, const char *name) { return text.size == strlen(name) && has_prefix(text, name); }

/* Whether an entry of a plan's tables is this table, or holds its content if it is virtual. */
static bool holds_rows_of(const json_value *entry, const char *name) {
        const json_value *table = json_member(entry, "table");
        return table == NULL || is_name(table->text, name) ||
               (json_member(entry, "within_virtual") != NULL && has_prefix(table->text, name) &&
                table->text.data[strlen(name)] == '_');
}

/* Whether an entry of a plan's schema changes may affect the table. existed: before that change. */
static bool may_affect(const json_value *entry, const char *name, bool existed) {
        RQ_CLEANUP(rq_buf_done) rq_buf dropped = {0};
        const json_value *sql = json_member(entry, "sql"), *reloaded = json_member(entry, "reloaded");
        if (sql == NULL)
                return reloaded == NULL || reloaded->text.size == 0 || is_name(reloaded->text, name);
        if (statement_drops_table(sql->text, &dropped))
                return is_name(rq_buf_bytes(&dropped), name);
        return !existed || !has_prefix(sql->text, "CREATE TABLE ");
}

/* A node may lack the state right before the drop, and read an earlier one. That one is as good if the recorded changes
 * in between leave the table alone. */
static bool is_last_state(control *c, const char *name, bool existed, unsigned long long seen,
                          unsigned long long drop_index) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL;
        char path[80];
        if (seen + 1 >= drop_index)
                return true;
        (void) snprintf(path, sizeof path, "db/undo?from=%llu&to=%llu", seen + 1, drop_index - 1);
        http_send(&c->s.http, &(http_request) { .method = "GET", .path = rq_bytes_text(path), .endless = true },
                  &answer);
        if (answer.status == 200)
                (void) answer_tree_read(&tree, &answer.body, JSON_NO_BLOBS, &root);
        const json_value *tables = json_member(root, "tables"), *schema = json_member(root, "schema");
        bool is_last = tables != NULL && schema != NULL && json_member(root, "incomplete") == NULL;
        unsigned long long listed = 0;
        for (const json_value *t = is_last ? tables->first : NULL; t != NULL && is_last; t = t->next)
                is_last = !holds_rows_of(t, name);
        for (const json_value *s = is_last ? schema->first : NULL; s != NULL && is_last; s = s->next, listed++)
                is_last = !may_affect(s, name, existed);
        if (is_last && listed == number_of(json_member(root, "schema_changes")))
                return true;
        if (answer.status != 200 && answer.status != 409 && answer.status != 410)
                session_refused(&c->s, &answer, false);
        else
                session_error_with_code(&c->s, ERROR_GONE,
                                        "cannot restore the table %s: this node's history lacks the state right before "
                                        "request %llu, as after a crash, and the table may have changed since request "
                                        "%llu. Run the undo on another node, or restore a backup%s",
                                        name, drop_index, seen,
                                        existed ? ". rqctl dump with --as-of saves the table's earlier state" : "");
        return false;
}

bool dropped_tables_find(control *c, const json_value *schema, dropped_tables *ret_tables) {
        dropped_tables *d = ret_tables;
        for (const json_value *s = schema != NULL ? schema->first : NULL; s != NULL && d->count < DROPPED_MAX;
             s = s->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
                const json_value *sql = json_member(s, "sql");
                dropped_table one = { .index = number_of(json_member(s, "index")) };
                unsigned long long ignored;
                if (sql == NULL || one.index < 2 || !statement_drops_table(sql->text, &text))
                        continue;
                RQ_CLEANUP(rq_freep) char *name = find_table(c, one.index - 1, rq_buf_bytes(&text), &one.seen);
                const bool existed = name != NULL;
                if (!existed && one.seen > 0 && text.size > 0) /* it may be newer than the state that was read */
                        name = strndup((const char *) text.data, text.size);
                bool is_new = name != NULL && is_wanted(c, name);
                for (size_t i = 0; i < d->count && is_new; i++) /* it was made again, and dropped again */
                        is_new = strcasecmp(d->v[i].name, name) != 0;
                if (!is_new)
                        continue;
                RQ_CLEANUP(rq_freep) char *now = find_table(c, 0, rq_buf_bytes(&text), &ignored);
                one.is_taken = now != NULL;
                if (!one.is_taken && !is_last_state(c, name, existed, one.seen, one.index))
                        return false;
                if (existed) {
                        one.name = RQ_TAKE(name, NULL);
                        d->v[d->count++] = one;
                }
        }
        return true;
}

size_t dropped_tables_restorable(const dropped_tables *d) {
        size_t count = 0;
        for (size_t i = 0; i < d->count; i++)
                count += !d->v[i].is_taken;
        return count;
}

static void close_file(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}

/* The SQL of some tables lacks their counters of AUTOINCREMENT. Without its own, a table would give ids again.
 * Returns the index of the state that was read; 0: none was. */
static unsigned long long put_counter(control *c, const dropped_table *t, FILE *file) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        unsigned long long seen = 0;
        if (rq_buf_append_text(&sql, "SELECT format('DELETE FROM sqlite_sequence WHERE name = %Q; INSERT INTO "
                                     "sqlite_sequence VALUES(%Q, %d);', name, name, seq) FROM sqlite_sequence "
                                     "WHERE name = ") < 0 ||
            node_sql_quote(&sql, rq_bytes_text(t->name)) < 0 || rq_buf_printf(&sql, ";") < 0)
                return 0;
        RQ_CLEANUP(rq_freep) char *text = ask_one(c, t->seen, (const char *) sql.data, &seen);
        if (text != NULL)
                (void) fprintf(file, "%s\n", text);
        return seen;
}

/* Each request may reach another node, whose history differs. */
static bool is_still_last_state(control *c, const dropped_table *t, unsigned long long seen) {
        return seen == 0 || seen >= t->seen || is_last_state(c, t->name, true, seen, t->index);
}

/* Returns the error of a load's response, or an empty text. It lives as long as the response and the tree. */
static rq_bytes error_of(http_answer *loaded, answer_tree *tree) {
        const json_value *root = NULL;
        if (answer_tree_read(tree, &loaded->body, JSON_NO_BLOBS, &root) != RQ_OK)
                return rq_bytes_text("the response is not JSON");
        const json_value *results = json_member(root, "results"),
                         *error = json_member(results != NULL ? results->first : NULL, "error");
        return error != NULL ? error->text : (rq_bytes) {0};
}

/* Tables of one request come in one load, since they may refer to one another. */
static bool load(control *c, const dropped_table *tables, size_t count) {
        RQ_CLEANUP(http_answer_done) http_answer saved = {0}, loaded = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        RQ_CLEANUP(close_file) FILE *file = tmpfile();
        rq_err r = file == NULL ? rq_err_from_errno(errno)
                                : rq_buf_printf(&path, "db/backup?fmt=sql&only&as_of=%llu&tables=", tables->seen);
        for (size_t i = 0; i < count && r >= 0; i++) {
                RQ_CLEANUP(rq_buf_done) rq_buf item = {0};
                r = table_list_put_item(&item, tables[i].name);
                if (r >= 0)
                        r = rq_url_escape(&path, rq_buf_bytes(&item));
                if (r >= 0)
                        r = rq_buf_append_text(&path, ",");
        }
        if (r >= 0)
                (void) moment_send(&c->s.http,
                                   &(http_request) { .method = "GET", .path = rq_buf_bytes(&path), .download = file,
                                                     .endless = true }, &saved);
        for (size_t i = 0; i < count && saved.status == 200; i++)
                if (!is_still_last_state(c, &tables[i], saved.index) ||
                    !is_still_last_state(c, &tables[i], put_counter(c, &tables[i], file)))
                        return false;
        if (r >= 0 && saved.status == 200 && (fflush(file) != 0 || ferror(file) || fseeko(file, 0, SEEK_SET) != 0))
                r = rq_err_from_errno(errno);
        if (r < 0) {
                session_error(&c->s, "no temporary file for the table %s: %s", tables->name, rq_err_text(r));
                return false;
        }
        if (saved.status != 200) {
                session_refused(&c->s, &saved, false);
                return false;
        }
        http_request load = { .method = "POST", .path = rq_bytes_text("db/load"), .upload = file,
                              .type = "application/octet-stream", .endless = true };
        http_send(&c->s.http, &load, &loaded);
        /* The table is the database's own, so it returns as it was. Forcing at once would ignore read-only mode. */
        if (loaded.status == 400 && !load_has_results(&loaded) && fseek(file, 0, SEEK_SET) == 0) {
                http_answer_done(&loaded);
                loaded = (http_answer) {0};
                load.path = rq_bytes_text("db/load?force");
                http_send(&c->s.http, &load, &loaded);
        }
        if (loaded.status != 200 && !load_has_results(&loaded)) {
                session_refused(&c->s, &loaded, true);
                return false;
        }
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const rq_bytes error = error_of(&loaded, &tree);
        if (error.size > 0)
                session_error(&c->s, "the table %s was not restored: %.*s. If its rows refer to rows that were deleted "
                                     "since, undo that request first; if it is one of these, add --table PARENT. If "
                                     "their table or key was renamed, rename it back. Or save the table with rqctl "
                                     "dump FILE TABLE --as-of %llu, correct the file, and run rqctl load FILE",
                              tables->name, (int) error.size, (const char *) error.data, tables->seen);
        return error.size == 0;
}

/* A node of version 0.4 doesn't decode names, and dumps nothing for one with a comma. */
static bool is_back(control *c, const char *name) {
        unsigned long long ignored;
        RQ_CLEANUP(rq_freep) char *found = find_table(c, 0, rq_bytes_text(name), &ignored);
        return found != NULL;
}

/* The last ones first: tables that were dropped earlier may refer to them. */
bool dropped_tables_load(control *c, const dropped_tables *all) {
        dropped_tables restorable = {0}; /* borrows the names */
        const dropped_tables *d = &restorable;
        for (size_t i = 0; i < all->count; i++)
                if (!all->v[i].is_taken)
                        restorable.v[restorable.count++] = all->v[i];
        for (size_t end = d->count, first; end > 0; end = first) {
                for (first = end - 1; first > 0 && d->v[first - 1].index == d->v[first].index;)
                        first--;
                if (!load(c, &d->v[first], end - first))
                        return false;
                for (size_t i = first; i < end; i++) {
                        if (!is_back(c, d->v[i].name)) /* the result of the undo names it */
                                continue;
                        (void) fputs("The table ", session_notes(&c->s));
                        text_put_shown(session_notes(&c->s), rq_bytes_text(d->v[i].name), false);
                        (void) fprintf(session_notes(&c->s), " is back.%s\n", c->target.note);
                }
        }
        return true;
}
