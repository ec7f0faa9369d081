#include "execute/dropped_parents.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "core/sql_alter.h"
#include "execute/unit.h"

enum { NAME_BYTES = 64 }; /* in messages */

/* The tables whose foreign keys name one parent. */
typedef struct children {
        uint64_t tables;
        uint64_t orphans;    /* rows without a parent */
        uint64_t mismatches; /* tables that SQLite cannot check, because a parent's key is not unique */
        char any[NAME_BYTES], orphaned[NAME_BYTES], mismatched[NAME_BYTES]; /* the last table of each kind */
} children;

typedef struct table_note {
        char *name;
        char *old_name;     /* NULL: it was dropped, not renamed */
        uint32_t savepoint; /* the newest one at that time */
        uint64_t orphans, mismatches; /* before a drop. Enforcement may have begun later, so these don't count */
} table_note;

/* --- the state of a parent's children ------------------------------------------------------ */

/* Counts the rows of a pragma that name the parent in their third column, as both pragmas for foreign keys do. */
static int count_rows(entry_context *c, char *take_sql, const char *parent, uint64_t *count) {
        sqlite3_stmt *stmt = NULL;
        int code = take_sql != NULL ? sqlite3_prepare_v2(c->db, take_sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(take_sql);
        if (stmt == NULL) /* the pragma has nothing to do */
                return code;
        c->functions.counting = true; /* toward the step budget */
        while ((code = sqlite3_step(stmt)) == SQLITE_ROW)
                *count += sqlite3_stricmp((const char *) sqlite3_column_text(stmt, 2), parent) == 0;
        c->functions.counting = false;
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

static void set_name(char to[static NAME_BYTES], const char *name) {
        (void) sqlite3_snprintf(NAME_BYTES, to, "%s", name);
}

static int inspect_table(entry_context *c, const char *schema, const char *table, const char *parent, children *all) {
        uint64_t keys = 0, orphans = 0;
        int code = count_rows(c, sqlite3_mprintf("PRAGMA %s.foreign_key_list(%Q)", schema, table), parent, &keys);
        if (code != SQLITE_OK || keys == 0)
                return code;
        all->tables++;
        set_name(all->any, table);
        code = count_rows(c, sqlite3_mprintf("PRAGMA %s.foreign_key_check(%Q)", schema, table), parent, &orphans);
        if (code == SQLITE_ERROR) {
                all->mismatches++;
                set_name(all->mismatched, table);
                return SQLITE_OK;
        }
        all->orphans += orphans;
        if (orphans > 0)
                set_name(all->orphaned, table);
        return code;
}

/* A definition has the parent's name as it is, up to its first quote. Nodes must agree on the order. */
static int inspect_schema(entry_context *c, const char *schema, const char *parent, children *all) {
        char sql[192];
        sqlite3_stmt *tables = NULL;
        (void) snprintf(sql, sizeof sql, "SELECT name FROM %s.sqlite_schema WHERE type = 'table' AND "
                        "instr(lower(sql), 'references') AND instr(lower(sql), lower(?1)) ORDER BY name", schema);
        int code = sqlite3_prepare_v2(c->db, sql, -1, &tables, NULL) ?:
                   sqlite3_bind_text(tables, 1, parent, (int) strcspn(parent, "\"'`"), SQLITE_STATIC);
        while (code == SQLITE_OK && (code = sqlite3_step(tables)) == SQLITE_ROW) {
                const char *table = (const char *) sqlite3_column_text(tables, 0);
                code = table != NULL ? inspect_table(c, schema, table, parent, all) : SQLITE_NOMEM;
        }
        (void) sqlite3_finalize(tables);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* False: r->kept_problem says why. */
static bool inspect(request_run *r, const char *parent, children *all) {
        entry_context *c = r->c;
        *all = (children) {0};
        int code = inspect_schema(c, "main", parent, all);
        if (code == SQLITE_OK && c->has_temporary)
                code = inspect_schema(c, "temp", parent, all);
        if (code == SQLITE_OK)
                return true;
        (void) unit_blames_machine(r, code);
        (void) snprintf(r->kept_problem, sizeof r->kept_problem,
                        "cannot check the rows that refer to the dropped table \"%.*s\": %s. To drop it without the "
                        "check, send PRAGMA foreign_keys=OFF first", NAME_BYTES, parent,
                        c->functions.budget_exhausted ? "that exceeds -write-step-budget" : sqlite3_errstr(code));
        return false;
}

/* --- notes ----------------------------------------------------------------------------------- */

static const table_note *find(const dropped_parents *d, const char *name, bool is_rename) {
        for (size_t i = 0; i < d->count; i++)
                if ((d->notes[i].old_name != NULL) == is_rename && sqlite3_stricmp(d->notes[i].name, name) == 0)
                        return &d->notes[i];
        return NULL;
}

/* Copies the note's names. False: r->error. */
static bool add(request_run *r, table_note note) {
        dropped_parents *d = &r->c->dropped;
        table_note *notes = reallocarray(d->notes, d->count + 1, sizeof *notes);
        const bool is_rename = note.old_name != NULL;
        if (notes != NULL) {
                note.name = strdup(note.name);
                note.old_name = is_rename ? strdup(note.old_name) : NULL;
                note.savepoint = r->c->open.sqlite_depth;
                d->notes = notes;
                d->notes[d->count++] = note;
        }
        if (notes == NULL || note.name == NULL || (is_rename && note.old_name == NULL))
                r->error = RQ_ENOMEM;
        return r->error >= 0;
}

static bool note_drop(request_run *r, char *name) {
        children before;
        if (find(&r->c->dropped, name, false) != NULL)
                return true;
        if (!inspect(r, name, &before))
                return false;
        return before.tables == 0 ||
               add(r, (table_note) { .name = name, .orphans = before.orphans, .mismatches = before.mismatches });
}

/* Foreign keys follow a renamed table, and so must the check of the table that it has replaced. */
static bool note_rename(request_run *r, char *old_name, char *name) {
        const table_note *drop = find(&r->c->dropped, old_name, false);
        if (drop != NULL &&
            !add(r, (table_note) { .name = name, .orphans = drop->orphans, .mismatches = drop->mismatches }))
                return false;
        return add(r, (table_note) { .name = name, .old_name = old_name });
}

const char *dropped_parents_note(request_run *r, const statement *st) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0}, new_name = {0};
        sql_table_change change;
        if (!r->c->rules.drops_keep_other_tables || st->readonly ||
            request_settings_changes(&r->c->settings, SETTING_FOREIGN_KEYS, true) ||
            !sql_table_change_read(rq_bytes_text(sqlite3_sql(st->stmt)), &change))
                return NULL;
        r->kept_problem[0] = '\0';
        r->error = sql_alter_name(change.table, &name) ?: sql_alter_name(change.new_name, &new_name);
        if (r->error < 0)
                return r->kept_problem;
        const bool is_noted = change.kind == SQL_DROPS_TABLE ? note_drop(r, (char *) name.data)
                              : change.kind == SQL_RENAMES_TABLE
                                      ? note_rename(r, (char *) name.data, (char *) new_name.data)
                                      : true;
        return is_noted ? NULL : r->kept_problem;
}

void dropped_parents_keep(dropped_parents *d, size_t count) {
        for (; d->count > count; d->count--) {
                free(d->notes[d->count - 1].name);
                free(d->notes[d->count - 1].old_name);
        }
        if (count == 0)
                free(RQ_TAKE(d->notes, NULL));
}

void dropped_parents_end_savepoint(dropped_parents *d, uint32_t savepoint, bool is_undone) {
        size_t older = d->count;
        while (older > 0 && d->notes[older - 1].savepoint >= savepoint)
                d->notes[--older].savepoint = savepoint - 1;
        if (is_undone)
                dropped_parents_keep(d, older);
}

/* --- the commit ------------------------------------------------------------------------------ */

static bool exists(request_run *r, const char *table) {
        const int code = sqlite3_table_column_metadata(r->c->db, NULL, table, NULL, NULL, NULL, NULL, NULL, NULL);
        if (code != SQLITE_OK && code != SQLITE_ERROR)
                (void) unit_blames_machine(r, code);
        return code == SQLITE_OK;
}

/* False: r->kept_problem says why. */
static bool check_drop(request_run *r, const table_note *drop) {
        char *text = r->kept_problem;
        children now;
        if (!inspect(r, drop->name, &now))
                return false;
        const bool is_replaced = exists(r, drop->name);
        const table_note *rename = find(&r->c->dropped, drop->name, true);
        if (now.tables > 0 && !is_replaced && rename != NULL && exists(r, rename->old_name))
                (void) snprintf(text, RUN_PROBLEM_BYTES,
                                "FOREIGN KEY constraint failed: renaming \"%.*s\" made \"%s\" refer to \"%.*s\", which "
                                "is now dropped. To rebuild a table, create the new one under another name, copy the "
                                "rows, drop the old one, and then rename the new one",
                                NAME_BYTES, rename->old_name, now.any, NAME_BYTES, drop->name);
        else if (now.mismatches > drop->mismatches)
                (void) snprintf(text, RUN_PROBLEM_BYTES,
                                "FOREIGN KEY constraint failed: the new table \"%.*s\" lacks the key that \"%s\" "
                                "refers to. Make those columns its PRIMARY KEY, or UNIQUE",
                                NAME_BYTES, drop->name, now.mismatched);
        else if (now.orphans > drop->orphans)
                (void) snprintf(text, RUN_PROBLEM_BYTES,
                                "FOREIGN KEY constraint failed: dropping \"%.*s\" leaves rows of \"%s\" without a "
                                "parent. %s", NAME_BYTES, drop->name, now.orphaned,
                                is_replaced ? "Copy all rows into the new table, or first delete those that refer to "
                                              "the missing ones"
                                            : "To rebuild the table, drop and replace it in one transaction. To remove "
                                              "it, first delete those rows, or drop their table");
        else
                return r->error >= 0;
        return false;
}

const char *dropped_parents_check(request_run *r) {
        const dropped_parents *d = &r->c->dropped;
        for (size_t i = 0; i < d->count; i++)
                if (d->notes[i].old_name == NULL && !check_drop(r, &d->notes[i]))
                        return r->kept_problem;
        return NULL;
}
