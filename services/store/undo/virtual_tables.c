#include "undo/virtual_tables.h"

#include <stdio.h>
#include <stdlib.h>

#include "core/sql_ddl.h"
#include "core/sql_text.h"
#include "sqlite/connection.h"

/* A table under review. The last four members are what CREATE VIRTUAL TABLE says. */
typedef struct review {
        planning *p;
        sqlite3 *db;
        const catalog_table *table;
        bool is_fts5, is_old_fts; /* the latter: FTS3 or FTS4 */
        char *arguments, *content; /* the option of that name, or NULL */
} review;

static void review_done(review *r) {
        free(r->arguments);
        free(r->content);
}

/* Tests the objects of a type that belong to a table, or with NULL to any. */
static bool any_object(review *r, const char *type, const char *table,
                       bool (*test)(review *r, const char *sql, const char *table)) {
        static const char query[] = "SELECT sql, tbl_name FROM main.sqlite_schema WHERE type = ?1 AND "
                                    "(?2 IS NULL OR tbl_name = ?2 COLLATE NOCASE)";
        sqlite3_stmt *row = NULL;
        bool found = false;
        int code = sqlite3_prepare_v2(r->db, query, -1, &row, NULL)
                           ?: sqlite3_bind_text(row, 1, type, -1, SQLITE_STATIC)
                           ?: sqlite3_bind_text(row, 2, table, -1, SQLITE_STATIC);
        while (code == SQLITE_OK && !found && sqlite3_step(row) == SQLITE_ROW) {
                const char *sql = (const char *) sqlite3_column_text(row, 0),
                           *name = (const char *) sqlite3_column_text(row, 1);
                code = sql != NULL && name != NULL ? SQLITE_OK : SQLITE_NOMEM;
                found = code == SQLITE_OK && test(r, sql, name);
        }
        planning_note(r->p, connection_error(sqlite3_finalize(row) ?: code));
        return found;
}

static bool mentions(const review *r, const char *sql, const char *name) {
        bool found = false;
        planning_note(r->p, sql_ddl_mentions(rq_bytes_text(sql), name, &found));
        return found;
}

/* Whether a trigger has a statement that writes the table. A column may have the same name. */
static bool writes(const review *r, const char *trigger, const char *table) {
        const rq_bytes sql = rq_bytes_text(trigger);
        sql_token last[3] = {0}; /* the newest first */
        size_t at = 0;
        do {
                memmove(&last[1], &last[0], 2 * sizeof last[0]);
                last[0] = sql_text_next_token(sql, &at);
                if (!sql_token_is(last[0], "INTO") && !sql_token_is(last[0], "UPDATE") &&
                    !(sql_token_is(last[1], "DELETE") && sql_token_is(last[0], "FROM")) &&
                    !(sql_token_is(last[2], "UPDATE") && sql_token_is(last[1], "OR")))
                        continue;
                RQ_CLEANUP(rq_freep) char *name = sql_ddl_read_name(sql, &(size_t) { at });
                planning_note(r->p, name != NULL ? RQ_OK : RQ_ENOMEM);
                if (name != NULL && sqlite3_stricmp(name, table) == 0)
                        return true;
        } while (last[0].kind != SQL_TOKEN_END);
        return false;
}

static bool read_definition(review *r, const char *text, const char *table) {
        const rq_bytes sql = rq_bytes_text(text);
        size_t at = 0;
        sql_token token = sql_text_next_token(sql, &at);
        (void) table;
        while (token.kind != SQL_TOKEN_END && !sql_token_is(token, "USING"))
                token = sql_text_next_token(sql, &at);
        token = sql_text_next_token(sql, &at);
        r->is_fts5 = sql_token_is(token, "fts5");
        r->is_old_fts = sql_token_is(token, "fts4") || sql_token_is(token, "fts3");
        r->arguments = strdup(text + at);
        for (bool is_content = false; token.kind != SQL_TOKEN_END && r->content == NULL;) {
                token = sql_text_next_token(sql, &at);
                if (is_content && token.kind == SQL_TOKEN_OTHER && token.text.data[0] == '=') {
                        r->content = sql_ddl_read_name(sql, &at);
                        planning_note(r->p, r->content != NULL ? RQ_OK : RQ_ENOMEM);
                }
                is_content = sql_token_is(token, "content");
        }
        planning_note(r->p, r->arguments != NULL ? RQ_OK : RQ_ENOMEM);
        return r->arguments != NULL;
}

/* Later writes to FTS3 and FTS4, and a later rebuild of FTS5, can renumber segments without touching the rows that a
 * plan looks at. A contentless index is never rebuilt. */
void virtual_tables_begin(planning *p, sqlite3 *db) {
        for (const catalog_table *t = p->now.tables; t < p->now.tables + p->now.table_count; t++) {
                RQ_CLEANUP(review_done) review r = { .p = p, .db = db, .table = t };
                subject *s = subject_of(p, t);
                if (t->kind != CATALOG_VIRTUAL || !s->in_patch || !any_object(&r, "table", t->name, read_definition))
                        continue;
                const bool may_be_rebuilt = r.is_fts5 && (r.content == NULL || r.content[0] != '\0');
                s->is_exact = !r.is_old_fts && !(may_be_rebuilt && s->is_written_later) && !s->is_new && !s->is_partial;
        }
}

bool virtual_tables_patch(const planning *p, const catalog_table *shadow) {
        return subject_of(p, shadow->owner)->is_exact ||
               sqlite3_stricmp(shadow->name + strlen(shadow->owner->name), "_content") == 0;
}

static bool is_rearranged(const subject *s) { return s->is_new || s->is_replaced || s->is_partial; }

static bool reads_written_table(review *r, const char *sql, const char *view) {
        (void) view;
        for (uint32_t i = 0; i < r->p->now.table_count; i++)
                if ((r->p->subjects[i].attempt.is_written || is_rearranged(&r->p->subjects[i])) &&
                    mentions(r, sql, r->p->now.tables[i].name))
                        return true;
        return false;
}

/* Of an index over external content. */
static bool is_outdated(review *r, const subject *index) {
        const catalog_table *content = catalog_named(&r->p->now, rq_bytes_text(r->content));
        if (index->dropped_at != 0 || (index->in_patch && !index->is_exact))
                return true;
        if (content == NULL)
                return any_object(r, "view", r->content, reads_written_table);
        const subject *source = subject_of(r->p, content);
        if (index->is_exact)
                return source->attempt.has_moved_rows || is_rearranged(source) ||
                       (source->attempt.has_conflicts && (source->attempt.is_written || index->attempt.is_written));
        for (uint32_t i = 0; source->attempt.is_written && i < content->column_count; i++)
                if (((source->attempt.updated & column_bit(i)) != 0 || content->columns[i].generated) &&
                    ((content->columns[i].in_key && content->rowid_is_key) ||
                     mentions(r, r->arguments, content->columns[i].name)))
                        return true;
        return source->attempt.has_new_rows;
}

/* Triggers don't run. Their recorded effects suffice only if all of them and all of their causes are patched. */
static bool is_missed_trigger(review *r, const char *sql, const char *name) {
        const catalog_table *table = catalog_named(&r->p->now, rq_bytes_text(name));
        if (table == NULL)
                return false;
        const subject *source = subject_of(r->p, table), *index = subject_of(r->p, r->table);
        const bool lacks_rows = source->attempt.lacks_rows || source->is_partial || source->attempt.has_moved_rows,
                   lacks_effects = index->is_new || index->is_partial || index->attempt.has_conflicts;
        return ((lacks_rows && index->attempt.is_written) || (lacks_effects && source->attempt.is_written)) &&
               writes(r, sql, r->table->name);
}

static bool writes_patched_table(review *r, const char *sql, const char *name) {
        (void) name;
        for (const catalog_table *t = r->p->now.tables; t < r->p->now.tables + r->p->now.table_count; t++)
                if (subject_of(r->p, t)->attempt.is_written && t->kind == CATALOG_ORDINARY && t != r->table &&
                    mentions(r, sql, t->name))
                        return true;
        return false;
}

/* Nothing records which change caused a trigger's effect, so a counter is reverted for a skipped row, too. */
static void explain_trigger_effects(review *r) {
        const undo_outcome *o = &r->p->outcome;
        if (!subject_of(r->p, r->table)->attempt.has_conflicts ||
            !any_object(r, "trigger", r->table->name, writes_patched_table))
                return;
        for (undo_left *entry = o->left; entry < o->left + o->listed; entry++) {
                const size_t used = strlen(entry->why);
                if (entry->row[0] != '\0' && strcmp(entry->table, r->table->name) == 0)
                        (void) snprintf(entry->why + used, sizeof entry->why - used,
                                        ". Its triggers' effects on other tables may be reverted");
        }
}

/* False: its content table or one of its columns is gone. */
static bool rebuild(const review *r, plan_writer *script) {
        char *sql = sqlite3_mprintf("SELECT * FROM main.\"%w\" LIMIT 1", r->table->name);
        const int code = sql != NULL ? sqlite3_exec(r->db, sql, NULL, NULL, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        if (code == SQLITE_OK)
                plan_put_rebuild(script, r->table);
        else if (code % 256 != SQLITE_ERROR)
                planning_note(r->p, connection_error(code));
        return code == SQLITE_OK;
}

/* False: it may not match the rows. */
static bool finish_table(review *r, plan_writer *script) {
        const subject *s = subject_of(r->p, r->table);
        const bool is_text = r->is_fts5 || r->is_old_fts, is_inexact = s->in_patch && !s->is_exact;
        if (is_text && r->content != NULL && r->content[0] != '\0') { /* it has no rows of its own */
                omissions_remove(&r->p->outcome.omitted, OMITTED_TABLE, rq_bytes_text(r->table->name));
                return !is_outdated(r, s) || rebuild(r, script);
        }
        r->p->outcome.wrote_virtual |= s->attempt.is_written && !r->p->is_branch;
        if (is_inexact && (!is_text || r->content != NULL || (s->attempt.is_written && !rebuild(r, script))))
                return false;
        return !any_object(r, "trigger", NULL, is_missed_trigger);
}

void virtual_tables_finish(planning *p, sqlite3 *db, plan_writer *script) {
        const catalog_table *end = p->now.tables + p->now.table_count;
        for (const catalog_table *t = p->now.tables; t < end; t++) {
                subject *owner = subject_of(p, t->owner ?: t);
                owner->attempt.is_written |= subject_of(p, t)->attempt.is_written;
                owner->attempt.has_conflicts |= subject_of(p, t)->attempt.has_conflicts;
        }
        for (const catalog_table *t = p->now.tables; t < end; t++) {
                RQ_CLEANUP(review_done) review r = { .p = p, .db = db, .table = t };
                if (t->kind == CATALOG_ORDINARY)
                        explain_trigger_effects(&r);
                if (t->kind == CATALOG_VIRTUAL && any_object(&r, "table", t->name, read_definition) &&
                    !finish_table(&r, script))
                        (void) planning_report(p, t->name, NULL, NULL,
                                               p->is_branch ? "this virtual table was created or changed since, and "
                                                              "can't be merged"
                                               : "this virtual table may no longer match the rows: fill it again");
        }
}
