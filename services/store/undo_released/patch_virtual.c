#include "undo_released/patch_virtual.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "core/sql_ddl.h"
#include "core/sql_text.h"

/* What CREATE VIRTUAL TABLE says. */
typedef struct definition {
        char *sql;
        bool is_fts5, is_old_fts; /* the latter: FTS3 or FTS4 */
        char *content;            /* the option of that name, or NULL */
} definition;

static void definition_done(definition *d) {
        free(d->sql);
        free(d->content);
}

/* Runs a query with one text parameter, and passes on each row until `visit` returns true. */
static bool any_row(patch *p, const char *query, const char *parameter,
                    bool (*visit)(patch *p, sqlite3_stmt *row, void *arg), void *arg) {
        sqlite3_stmt *stmt = NULL;
        bool found = false;
        int code = sqlite3_prepare_v2(p->db, query, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, parameter, -1, SQLITE_STATIC);
        while (code == SQLITE_OK && !found && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                code = sqlite3_column_text(stmt, 0) != NULL ? SQLITE_OK : SQLITE_NOMEM;
                found = code == SQLITE_OK && visit(p, stmt, arg);
        }
        patch_check_sqlite(p, code == SQLITE_DONE ? SQLITE_OK : code);
        (void) sqlite3_finalize(stmt);
        return found;
}

static const char *text_of(sqlite3_stmt *row, int column) {
        const char *text = (const char *) sqlite3_column_text(row, column);
        return text != NULL ? text : "";
}

static bool mentions(patch *p, const char *sql, const char *name) {
        bool found = false;
        patch_check(p, sql_ddl_mentions(rq_bytes_text(sql), name, &found));
        return found;
}

static bool parse_definition(patch *p, sqlite3_stmt *row, void *arg) {
        definition *d = arg;
        const rq_bytes sql = rq_bytes_text(text_of(row, 0));
        size_t at = 0;
        sql_token token = sql_text_next_token(sql, &at);
        while (token.kind != SQL_TOKEN_END && !sql_token_is(token, "USING"))
                token = sql_text_next_token(sql, &at);
        token = sql_text_next_token(sql, &at);
        d->is_fts5 = sql_token_is(token, "fts5");
        d->is_old_fts = sql_token_is(token, "fts4") || sql_token_is(token, "fts3");
        d->sql = strdup((const char *) sql.data + at);
        patch_check(p, d->sql != NULL ? RQ_OK : RQ_ENOMEM);
        for (bool is_content = false; token.kind != SQL_TOKEN_END && d->content == NULL;) {
                token = sql_text_next_token(sql, &at);
                if (is_content && token.kind == SQL_TOKEN_OTHER && token.text.data[0] == '=') {
                        d->content = sql_ddl_read_name(sql, &at);
                        patch_check(p, d->content != NULL ? RQ_OK : RQ_ENOMEM);
                }
                is_content = sql_token_is(token, "content");
        }
        return true;
}

static bool read_definition(patch *p, const catalog_table *t, definition *ret_definition) {
        return any_row(p, "SELECT sql FROM main.sqlite_schema WHERE type = 'table' AND name = ?1", t->name,
                       parse_definition, ret_definition) &&
               ret_definition->sql != NULL;
}

bool patch_virtual_is_content(const catalog_table *shadow) {
        return sqlite3_stricmp(shadow->name + strlen(shadow->owner->name), "_content") == 0;
}

/* Later writes to FTS3 and FTS4, and a later rebuild of FTS5, can renumber segments without touching the rows that a
 * patch looks at. A contentless index is never rebuilt. */
void patch_virtual_begin(patch *p) {
        for (uint32_t i = 0; i < p->catalog.table_count && patch_continues(p); i++) {
                RQ_CLEANUP(definition_done) definition d = {0};
                const catalog_table *t = &p->catalog.tables[i];
                if (t->kind != CATALOG_VIRTUAL || !p->subjects[i].in_patch || !read_definition(p, t, &d))
                        continue;
                const bool may_be_rebuilt = d.is_fts5 && (d.content == NULL || d.content[0] != '\0') &&
                                            (patch_fact(p, FACT_TABLE, t->hash) & TABLE_WRITTEN) != 0;
                p->subjects[i].is_exact = !d.is_old_fts && !may_be_rebuilt &&
                                          patch_fact(p, FACT_INDEX_STALE, t->hash) == 0;
        }
}

/* --- indexes over external content ------------------------------------------------------------------ */

static bool view_reads_written_table(patch *p, sqlite3_stmt *row, void *arg) {
        (void) arg;
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                if ((p->subjects[i].is_written || patch_fact(p, FACT_TABLE, p->catalog.tables[i].hash) != 0) &&
                    mentions(p, text_of(row, 0), p->catalog.tables[i].name))
                        return true;
        return false;
}

static bool is_outdated(patch *p, const definition *d, const patch_subject *index) {
        const catalog_table *content = catalog_named(&p->catalog, rq_bytes_text(d->content));
        if (index->in_patch && !index->is_exact)
                return true;
        if (content == NULL)
                return any_row(p, "SELECT sql FROM main.sqlite_schema WHERE type = 'view' AND name = ?1 COLLATE NOCASE",
                               d->content, view_reads_written_table, NULL);
        const patch_subject *source = patch_subject_of(p, content);
        if (index->is_exact)
                return source->has_moved_rows || patch_fact(p, FACT_TABLE, content->hash) != 0 ||
                       (source->has_conflicts && (source->is_written || index->is_written));
        for (uint32_t i = 0; source->is_written && i < content->column_count; i++)
                if ((source->updated[i] || content->columns[i].generated) &&
                    ((content->columns[i].in_key && content->rowid_is_key) ||
                     mentions(p, d->sql, content->columns[i].name)))
                        return true;
        return source->has_new_rows;
}

/* --- tables that triggers maintain --------------------------------------------------------------------- */

/* Triggers don't run during a patch. Their recorded effects suffice only if all of them, and all of the rows that
 * caused them, were patched. */
static bool trigger_is_missed(patch *p, sqlite3_stmt *row, void *arg) {
        const catalog_table *target = arg, *table = catalog_named(&p->catalog, rq_bytes_text(text_of(row, 1)));
        const patch_subject *source = table != NULL ? patch_subject_of(p, table) : NULL,
                            *index = patch_subject_of(p, target);
        if (source == NULL)
                return false;
        const bool is_stale = source->is_written && patch_fact(p, FACT_INDEX_STALE, target->hash) != 0,
                   is_partial = source->lacks_rows || (patch_fact(p, FACT_TABLE, table->hash) & TABLE_PARTIAL) != 0,
                   differs = ((is_partial || source->has_moved_rows) && index->is_written) ||
                             (source->is_written && index->has_conflicts);
        return (is_stale || differs) && mentions(p, text_of(row, 0), target->name);
}

static bool lags_behind_triggers(patch *p, const catalog_table *t) {
        return any_row(p, "SELECT sql, tbl_name FROM main.sqlite_schema WHERE type = ?1", "trigger", trigger_is_missed,
                       (void *) t);
}

static bool trigger_has_written(patch *p, sqlite3_stmt *row, void *arg) {
        for (uint32_t i = 0; i < p->catalog.table_count; i++)
                if (p->subjects[i].is_written && p->catalog.tables[i].kind == CATALOG_ORDINARY &&
                    &p->catalog.tables[i] != arg && mentions(p, text_of(row, 0), p->catalog.tables[i].name))
                        return true;
        return false;
}

/* Nothing records which change caused a trigger's effect, so a counter is reverted for a row that is left out, too. */
static void explain_trigger_effects(patch *p, const catalog_table *t) {
        static const char query[] = "SELECT sql FROM main.sqlite_schema WHERE type = 'trigger' AND tbl_name = ?1 "
                                    "COLLATE NOCASE";
        if (!patch_subject_of(p, t)->has_conflicts || !any_row(p, query, t->name, trigger_has_written, (void *) t))
                return;
        for (undo_left *entry = p->outcome->left; entry < p->outcome->left + p->outcome->listed; entry++) {
                const size_t used = strlen(entry->why);
                if (entry->row[0] != '\0' && strcmp(entry->table, t->name) == 0)
                        (void) snprintf(entry->why + used, sizeof entry->why - used,
                                        ". Its triggers' effects on other tables may be reverted");
        }
}

/* --- the end ----------------------------------------------------------------------------------------------- */

static void report(patch *p, const catalog_table *t) {
        patch_report_table(p, t->name,
                           patch_is_branch(p) ? "this virtual table was created or changed since, and can't be merged"
                                              : "this virtual table may no longer match the rows: fill it again");
}

static void rebuild(patch *p, const catalog_table *t) {
        char *sql = sqlite3_mprintf("INSERT INTO main.\"%w\"(\"%w\") VALUES('rebuild')", t->name, t->name);
        const int code = sql != NULL ? sqlite3_exec(p->db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        if ((code & 0xff) == SQLITE_ERROR) /* its content table or one of its columns is gone */
                report(p, t);
        else
                patch_check_sqlite(p, code);
}

static void finish_table(patch *p, const catalog_table *t) {
        RQ_CLEANUP(definition_done) definition d = {0};
        const patch_subject *subject = patch_subject_of(p, t);
        if (!read_definition(p, t, &d))
                return;
        const bool is_text = d.is_fts5 || d.is_old_fts, has_own_rows = is_text && d.content == NULL,
                   is_inexact = subject->in_patch && !subject->is_exact;
        if (is_text && d.content != NULL && d.content[0] != '\0') {
                if (patch_fact(p, FACT_INDEX_STALE, t->hash) == INDEX_RESTORED || is_outdated(p, &d, subject))
                        rebuild(p, t);
                omissions_remove(&p->outcome->omitted, OMITTED_TABLE, rq_bytes_text(t->name)); /* it has no own rows */
                return;
        }
        p->outcome->wrote_virtual |= p->has_rules && subject->is_written;
        if (has_own_rows && is_inexact && subject->is_written)
                rebuild(p, t);
        if ((is_inexact && !has_own_rows) || lags_behind_triggers(p, t))
                report(p, t);
}

void patch_virtual_finish(patch *p) {
        for (uint32_t i = 0; i < p->catalog.table_count; i++) {
                if (p->catalog.tables[i].owner == NULL)
                        continue;
                patch_subject *owner = patch_subject_of(p, p->catalog.tables[i].owner);
                owner->is_written |= p->subjects[i].is_written;
                owner->has_conflicts |= p->subjects[i].has_conflicts;
        }
        for (uint32_t i = 0; i < p->catalog.table_count && patch_continues(p); i++)
                if (p->catalog.tables[i].kind == CATALOG_VIRTUAL)
                        finish_table(p, &p->catalog.tables[i]);
                else if (p->catalog.tables[i].kind == CATALOG_ORDINARY)
                        explain_trigger_effects(p, &p->catalog.tables[i]);
}
