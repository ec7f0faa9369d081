#include "history/undo_report.h"

#include <strings.h>

#include "base/cleanup.h"
#include "client/core/statements.h"
#include "client/show/text.h"
#include "history/summary.h"

enum { SQL_SHOWN_BYTES = 80 };

#define COUNT_COLUMNS "[\"table\",\"rows to restore\",\"rows to revert\",\"rows to delete\"]"

static bool is_json(const control *c) { return c->s.style.form == ROWS_JSON; }

static bool will_be_restored(const dropped_tables *dropped, rq_bytes name) {
        for (const dropped_table *t = dropped->v; t < dropped->v + dropped->count; t++)
                if (!t->is_taken && name.size == strlen(t->name) &&
                    strncasecmp(t->name, (const char *) name.data, name.size) == 0)
                        return true;
        return false;
}

static bool drops_restorable_table(const dropped_tables *dropped, rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        return statement_drops_table(sql, &name) && will_be_restored(dropped, rq_buf_bytes(&name));
}

static void show_dropped(control *c, const dropped_tables *dropped) {
        FILE *notes = session_notes(&c->s);
        for (const dropped_table *t = dropped->v; t < dropped->v + dropped->count; t++) {
                if (t->is_taken)
                        continue;
                (void) fputs("Will be restored, with its rows, indexes and triggers: the table ", notes);
                text_put_shown(notes, rq_bytes_text(t->name), false);
                (void) fputc('\n', notes);
        }
}

/* --- omissions ------------------------------------------------------------------------------------ */

/* The earlier preview may have promised to restore a dropped table instead. */
static bool was_shown(const undo_report *r, const json_value *omission) {
        const rq_bytes kind = document_text(omission, "kind"), name = document_text(omission, "name");
        if (drops_restorable_table(r->dropped, name))
                return false;
        for (const json_value *one = document_first(r->shown, "omitted"); one != NULL; one = one->next)
                if (rq_bytes_equal(document_text(one, "kind"), kind) &&
                    rq_bytes_equal(document_text(one, "name"), name))
                        return true;
        for (const json_value *s = document_first(r->shown, "schema"); s != NULL; s = s->next)
                if (name.size > 0 && rq_bytes_equal(document_text(s, "sql"), name))
                        return true;
        return false;
}

static void show_omitted(control *c, const undo_report *r, const json_value *root, bool lacks_tables,
                         const char *heading) {
        FILE *notes = session_notes(&c->s);
        (void) fflush(c->s.out);
        for (const json_value *one = document_first(root, "omitted"); one != NULL; one = one->next) {
                RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
                const rq_bytes name = document_text(one, "name");
                if (was_shown(r, one) || (lacks_tables && drops_restorable_table(r->dropped, name)))
                        continue;
                if (heading != NULL)
                        (void) fprintf(notes, "%s\n", RQ_TAKE(heading, NULL));
                (void) session_put_advice(&c->s, document_text(one, "why"), &why);
                (void) fputs("  ", notes);
                text_put_shown(notes, document_text(one, "kind"), false);
                (void) fputs(name.size > 0 ? " " : "", notes);
                text_put_shown(notes, name, false);
                (void) fputs(": ", notes);
                text_put_shown(notes, rq_buf_bytes(&why), false);
                (void) fputc('\n', notes);
        }
}

static bool omits_column(const json_value *root) {
        const json_value *one = document_first(root, "omitted");
        while (one != NULL && !document_is(json_member(one, "kind"), "column"))
                one = one->next;
        return one != NULL;
}

/* --- skipped rows --------------------------------------------------------------------------------- */

/* The first of the lists of table, row and reason, or NULL. */
static const json_value *first_skipped(const json_value *response) {
        const json_value *done = document_first(response, "results");
        return document_first(done != NULL ? done->next : NULL, "values");
}

static bool is_whole_table(const json_value *entry) {
        const json_value *table = entry->first;
        return table != NULL && table->kind == JSON_STRING && table->next != NULL && table->next->kind == JSON_NULL;
}

/* restored: the tables to leave out, or NULL. A reason may suggest a command. */
static void show_skipped(control *c, const json_value *response, const dropped_tables *restored, const char *heading,
                         const char *columns) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        row_end(&rows, &row);
        for (const json_value *v = first_skipped(response); v != NULL; v = v->next) {
                if (restored != NULL && is_whole_table(v) && will_be_restored(restored, v->first->text))
                        continue;
                for (const json_value *cell = v->first; cell != NULL; cell = cell->next) {
                        RQ_CLEANUP(rq_buf_done) rq_buf why = {0};
                        const bool is_reason = cell->next == NULL && cell->kind == JSON_STRING &&
                                               session_put_advice(&c->s, cell->text, &why) >= 0;
                        cell_put(&row, is_reason ? &(json_value) { .kind = JSON_STRING, .text = rq_buf_bytes(&why) }
                                                 : cell);
                }
                row_end(&rows, &row);
        }
        if (rows.size == 0)
                return;
        (void) fflush(c->s.out); /* what precedes comes first, also in a pipe */
        (void) fprintf(session_notes(&c->s), "%s\n", heading);
        table_show(c, columns, rq_buf_bytes(&rows));
}

/* --- before the undo ------------------------------------------------------------------------------ */

/* members: of each table, the mark of a virtual one, and the three counts. Returns whether there is any table. */
static bool show_counts(control *c, const json_value *first, const char *const members[static 4]) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        bool has_virtual = false;
        row_end(&rows, &row);
        for (const json_value *t = first; t != NULL; t = t->next) {
                if (document_is_true(json_member(t, members[0]))) {
                        has_virtual = true;
                        continue;
                }
                cell_put(&row, json_member(t, "table"));
                for (size_t i = 1; i < 4; i++)
                        (void) rq_buf_printf(&row, ",%llu", number_of(t, members[i]));
                row_end(&rows, &row);
        }
        if (rows.size > 0)
                table_show(c, COUNT_COLUMNS, rq_buf_bytes(&rows));
        (void) fflush(c->s.out);
        if (has_virtual)
                (void) fputs("Virtual tables, such as full-text indexes, are reverted too, or named below.\n",
                             session_notes(&c->s));
        return first != NULL;
}

void undo_report_summary(control *c, undo_report *r) {
        FILE *notes = session_notes(&c->s);
        (void) show_counts(c, document_first(r->summary, "tables"),
                           (const char *const[]) { "within_virtual", "deleted", "updated", "inserted" });
        show_dropped(c, r->dropped);
        for (const json_value *s = document_first(r->summary, "schema"); s != NULL; s = s->next) {
                const rq_bytes text = document_text(s, "sql");
                size_t size = text.size < SQL_SHOWN_BYTES ? text.size : SQL_SHOWN_BYTES;
                while (size < text.size && size > 0 && (text.data[size] & 0xC0) == 0x80) /* don't cut a character */
                        size--;
                if (size == 0 || drops_restorable_table(r->dropped, text))
                        continue;
                (void) fputs("Not undone, because it changed the schema: ", notes);
                text_put_shown(notes, rq_bytes_of(text.data, size), false);
                (void) fputs(size < text.size ? "...\n" : "\n", notes);
        }
        show_omitted(c, r, r->summary, false, "These changes will not be undone:");
        r->shown = r->summary;
}

void undo_report_preview(control *c, undo_report *r, const json_value *preview, bool lacks_tables) {
        if (lacks_tables)
                show_dropped(c, r->dropped);
        if (!show_counts(c, document_first(preview, "plan"),
                         (const char *const[]) { "virtual", "restores", "reverts", "deletes" }) && !lacks_tables)
                (void) fputs("No row will be changed.\n", session_notes(&c->s));
        show_skipped(c, preview, lacks_tables ? r->dropped : NULL, "These rows will be skipped:",
                     "[\"table\",\"row\",\"why it will be skipped\"]");
        show_omitted(c, r, preview, lacks_tables, "These changes will not be undone:");
        if (lacks_tables)
                (void) fputs("The rows of restored tables can be checked only once they are back. If that changes the "
                             "plan, it is shown again.\n", session_notes(&c->s));
        r->shown = preview;
}

static bool is_migration(const undo_report *r) {
        return number_of(summary_find_table(r->summary, "rq_migrations"), "inserted") > 0;
}

void undo_report_migration(control *c, const undo_report *r) {
        const char *name = c->target.database.name[0] != '\0' ? c->target.database.name : c->s.http.database.name;
        if (is_migration(r) && number_of(r->summary, "schema_changes") > 0 && !is_json(c))
                (void) fprintf(session_notes(&c->s), "This is a migration, and an undo doesn't revert its schema "
                               "changes. To revert all of it, and discard all later writes: rqctl database restore %s "
                               "--as-of %llu\n", name[0] != '\0' ? name : "default", number_of(r->summary, "from") - 1);
}

/* --- after the undo ------------------------------------------------------------------------------- */

rq_bytes undo_refusal(const json_value *response) {
        const json_value *done = document_first(response, "results");
        return done != NULL ? document_text(done, "error") : rq_bytes_text("the response has no result");
}

void undo_report_refusal(control *c, const undo_report *r, const json_value *response) {
        const rq_bytes error = undo_refusal(response),
                       code = document_text(document_first(response, "results"), "code");
        if (!is_json(c)) {
                show_skipped(c, response, NULL, "These rows cannot be reverted:", "[\"table\",\"row\",\"why\"]");
                show_omitted(c, r, response, false, "These changes cannot be undone:");
        }
        session_error_with_code(&c->s, error_code_parse(code), "nothing was undone: %.*s", TEXT_OF(error));
}

static void show_count(control *c, unsigned long long rows, bool virtual_only, bool has_restored, bool has_skipped) {
        if (rows > 0)
                control_done(c, "%llu row change%s undone.", rows, rows == 1 ? " was" : "s were");
        else if (virtual_only)
                control_done(c, "Changes of virtual tables were undone.");
        else if (!has_restored)
                control_done(c, "%s", has_skipped ? "No row was reverted." : "There was nothing to undo.");
}

void undo_report_result(control *c, const undo_report *r, const json_value *response) {
        const unsigned long long rows = number_of(document_first(response, "results"), "rows_affected");
        const json_value *skipped = first_skipped(response);
        const bool has_skipped = skipped != NULL || omits_column(response),
                   virtual_only = document_is_true(json_member(response, "virtual_only"));
        size_t tables = 0;
        for (const json_value *v = skipped; v != NULL; v = v->next)
                tables += is_whole_table(v);
        if (!is_json(c)) {
                show_count(c, rows, virtual_only, dropped_tables_restorable(r->dropped) > 0, has_skipped);
                show_skipped(c, response, NULL, "These rows were left unchanged:", "[\"table\",\"row\",\"why\"]");
                show_omitted(c, r, response, false, "These changes were not undone:");
        }
        if (tables > 0)
                session_error(&c->s, "the undo is incomplete for %zu table%s", tables, tables == 1 ? "" : "s");
        else if (has_skipped && rows == 0 && !virtual_only && r->dropped->count == 0)
                session_error_with_code(&c->s, ERROR_CONFLICT, "none of the rows could be reverted. %s",
                                        is_migration(r)   ? "To revert a migration, restore the database in place"
                                        : skipped != NULL ? "Resolve the listed conflicts, and repeat the undo"
                                                          : "The changed columns no longer exist: read their old "
                                                            "values with --as-of");
}
