#include "load/text_load.h"

#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/sql_split.h"
#include "core/sql_dump.h"
#include "core/sql_start.h"
#include "core/sql_text.h"
#include "load/dump_shadows.h"
#include "load/dump_tables.h"
#include "load/load_run.h"
#include "load_changes.h"
#include "load_rows.h"

enum {
        READ_BYTES            = 64 * 1024,
        STATISTICS_NAME_BYTES = 12, /* sqlite_stat1 */
};

typedef struct text_load {
        entry_context *c;
        int fd;
        load_problem *problem;
        load_run run;
        bool any;            /* there was a statement */
        bool has_comment;
        bool has_row;        /* the statement before was run.row */
        bool in_transaction; /* the text has begun a transaction, and its COMMIT hasn't come yet; */
        uint64_t begun_at;   /* where that BEGIN is */
        /* Virtual tables that a dump has written and that aren't there yet: for each its name, 0,
         * its sql, 0. */
        rq_buf virtual_tables;
        dump_shadows shadows;
} text_load;

static bool has_old_rules(const text_load *l) { return l->c->level < SQL_RULES_0_2; }

static void refuse_cut_off(text_load *l) {
        load_refuse(l->problem, "the file is cut off: line %llu begins a transaction, and its COMMIT is missing",
                    load_line_of(l->problem, l->begun_at));
}

/* Without BEGIN only this tells that there was more. */
static bool is_cut_off_in_comment(text_load *l, rq_bytes last) {
        size_t at;
        if (l->in_transaction || has_old_rules(l) || !sql_text_ends_in_comment(last, &at))
                return false;
        load_refuse(l->problem, "the file is cut off: line %llu begins a comment, and its */ is missing",
                    load_line_of(l->problem, l->problem->at + at));
        return true;
}

static bool has_cr_comment(text_load *l, rq_bytes sql) {
        size_t at;
        if (l->c->level < SQL_RULES_0_7 || !sql_scan_find_cr_comment(sql, &at))
                return false;
        load_refuse(l->problem, "line %llu: " SQL_SCAN_CR_COMMENT_TEXT, load_line_of(l->problem, l->problem->at + at));
        return true;
}

/* --- what dumps hold besides ------------------------------------------------------- */

static bool word_is(rq_bytes word, const char *text) {
        return word.size == strlen(text) && strncasecmp((const char *) word.data, text, word.size) == 0;
}

/* Whether the statement has no effect, by the rules of version 0.1. */
static bool is_idle(rq_bytes sql) {
        rq_bytes word = sql_text_first_word(sql);
        if (word_is(word, "begin") || word_is(word, "commit") || word_is(word, "end"))
                return true;
        if (!word_is(word, "pragma"))
                return false;
        rq_bytes name = sql_text_first_word(
                rq_bytes_of(word.data + word.size, sql.size - (size_t) (word.data + word.size - sql.data)));
        return word_is(name, "foreign_keys") || word_is(name, "defer_foreign_keys");
}

static void keep_virtual_table(text_load *l, const dump_table *table) {
        static const char nul = '\0';
        rq_buf *kept = &l->virtual_tables;
        size_t name_at = kept->size;
        rq_err r = sql_dump_unquote(table->name, kept);
        size_t sql_at = kept->size + 1;
        if (r >= 0)
                r = rq_buf_append(kept, &nul, 1);
        if (r >= 0)
                r = sql_dump_unquote(table->sql, kept);
        rq_bytes sql = r >= 0 ? rq_bytes_of(kept->data + sql_at, kept->size - sql_at) : (rq_bytes) {0};
        if (r >= 0)
                r = rq_buf_append(kept, &nul, 1);
        if (r < 0)
                l->problem->error = r;
        else if (!sql_dump_makes(rq_bytes_of(kept->data + sql_at, sql.size),
                                 rq_bytes_of(kept->data + name_at, sql_at - 1 - name_at)))
                load_fail(l->problem, "the name in the sqlite_schema row differs from the table that it creates");
}

/* Adds a virtual table of a dump, by the rules of CREATE VIRTUAL TABLE. */
static void add_virtual_table(text_load *l, const char *name, const char *sql) {
        statement st;
        rq_bytes rest;
        rq_err r = statements_prepare(l->c->statements, rq_bytes_text(sql), &st, &rest);
        if (r < 0) {
                l->problem->error = r;
                return;
        }
        if (st.problem != NULL) {
                load_judge(l->problem, st.extended_code, st.problem);
                return;
        }
        statements_release(l->c->statements, &st);
        statements_forget(l->c->statements);
        if (dump_tables_add_virtual(l->c->db, name, sql) != SQLITE_OK)
                load_judge_last(l->problem, true);
}

static void add_virtual_tables(text_load *l) {
        const char *at = (const char *) l->virtual_tables.data, *end = at + l->virtual_tables.size;
        while (at != end && load_goes_on(l->problem)) {
                const char *sql = at + strlen(at) + 1;
                add_virtual_table(l, at, sql);
                at = sql + strlen(sql) + 1;
        }
        l->virtual_tables.size = 0;
}

static void make(text_load *l, int make_tables(sqlite3 *db)) {
        if (make_tables(l->c->db) != SQLITE_OK)
                load_judge_last(l->problem, false);
        statements_forget(l->c->statements);
}

/* Whether this SQLite has this table of statistics. If it doesn't keep such a table, nothing is
 * lost: the planner makes its own. */
static bool keeps_statistics(text_load *l, rq_bytes table) {
        char name[STATISTICS_NAME_BYTES + 1] = "";
        memcpy(name, table.data, table.size < sizeof name ? table.size : 0);
        if (!dump_tables_has(l->c->db, name))
                make(l, dump_tables_make_statistics);
        return dump_tables_has(l->c->db, name);
}

static bool is_known(text_load *l, rq_bytes sql) {
        bool known = false;
        rq_err r = dump_shadows_take(&l->shadows, l->c->db, sql, &known);
        if (r < 0)
                l->problem->error = r;
        return known || r < 0;
}

/* Does what this part of a dump needs. True: the statement needs nothing more. */
static bool take_part_of_dump(text_load *l, rq_bytes sql) {
        dump_table table;
        const uint64_t begins_at = l->problem->at + sql_scan_skip_blanks(l->problem->sql, 0);
        switch (sql_dump_judge(sql, l->c->level, &table)) {
        case DUMP_STATEMENT:
                return is_known(l, sql);
        case DUMP_BEGIN:
                l->in_transaction = true;
                l->begun_at = begins_at;
                return true;
        case DUMP_COMMIT:
                l->in_transaction = false;
                add_virtual_tables(l);
                return true;
        case DUMP_ROLLBACK:
                load_refuse(l->problem,
                            "line %llu is a ROLLBACK, with which sqlite3 ends the dump of a damaged database. Use its "
                            ".recover command",
                            load_line_of(l->problem, begins_at));
                return true;
        case DUMP_SETTING:
                return true;
        case DUMP_SCHEMA_WRITTEN:
                add_virtual_tables(l);
                return true;
        case DUMP_VIRTUAL_TABLE:
                keep_virtual_table(l, &table);
                return true;
        case DUMP_SEQUENCE_TABLE:
                make(l, dump_tables_make_sequence);
                return true;
        case DUMP_SEQUENCE:
                make(l, dump_tables_make_sequence);
                return false;
        case DUMP_STATISTICS_TABLE:
                make(l, dump_tables_make_statistics);
                return true;
        case DUMP_STATISTICS:
                return !keeps_statistics(l, table.name);
        }
        return false;
}

/* Takes a statement, which begins at `at` in the file. is_open: no semicolon ends it, and nothing
 * follows. */
static void take_statement(text_load *l, rq_bytes sql, uint64_t at, bool is_open) {
        load_problem *problem = l->problem;
        problem->sql = sql;
        problem->at = at;
        problem->error_at = -1;
        const uint8_t *nul = memchr(sql.data, 0, sql.size);
        if (nul != NULL) { /* SQLite would stop there, and forget the rest */
                problem->error_at = (int) (nul - sql.data);
                /* These are rows of CSV or JSON (load_rows.h), which came while a member runs
                 * version 0.1, or changes (load_changes.h) and one of version 0.2. That member refuses them, too. */
                const bool is_rows = at == 0 && sql.size >= LOAD_ROWS_MAGIC_BYTES &&
                                     memcmp(sql.data, LOAD_ROWS_MAGIC, LOAD_ROWS_MAGIC_BYTES) == 0,
                           is_undo = at == 0 && sql.size >= LOAD_CHANGES_MAGIC_BYTES &&
                                     memcmp(sql.data, LOAD_CHANGES_MAGIC, LOAD_CHANGES_MAGIC_BYTES) == 0;
                if (is_undo)
                        load_refuse(problem, "undo needs version 0.3 on all nodes");
                load_fail(problem, is_rows ? "CSV and JSON can be loaded once all nodes run version 0.2"
                                           : "the text has a NUL byte");
        }
        /* Most statements are one more row of a table, and there is nothing else to know of them. */
        const bool is_next_row = l->has_row && sql_insert_is_next(&l->run.row, sql);
        l->has_row = false;
        if (nul != NULL || has_cr_comment(l, sql) || (is_open && is_cut_off_in_comment(l, sql)))
                return;
        /* Files that were joined may have a byte order mark each. */
        const rq_bytes begun = is_next_row || has_old_rules(l) ? sql : sql_start(sql);
        if (!is_next_row && sql_text_blank(begun)) {
                l->has_comment |= memmem(sql.data, sql.size, "--", 2) != NULL ||
                                  memmem(sql.data, sql.size, "/*", 2) != NULL;
                return;
        }
        l->any = true;
        if (!is_next_row && (has_old_rules(l) ? is_idle(sql) : take_part_of_dump(l, begun)))
                return;
        if (is_open && l->in_transaction && !has_old_rules(l))
                refuse_cut_off(l);
        else if (!(l->has_row = load_run_row(&l->run, sql)))
                load_run_sql(&l->run, sql);
}

/* --- the text -------------------------------------------------------------------- */

/* Runs the statements of the file. It reads in growing chunks, since a long word is scanned from its beginning each
 * time. */
static void run_text(text_load *l) {
        static const char too_long[] =
                "a statement of the load is larger than the limit of 64 MiB: export it with fewer rows for each INSERT";
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        sql_split split = { .has_rules_of_0_6 = l->c->level < SQL_RULES_0_7 };
        uint64_t at = 0;
        bool whole = false;
        while (load_goes_on(l->problem)) {
                size_t size, done = 0;
                while (load_goes_on(l->problem) && done < text.size) {
                        rq_bytes sql = rq_bytes_of(text.data + done, text.size - done);
                        const size_t end = sql_split_next(&split, sql);
                        if (end == 0 && !whole)
                                break;
                        sql.size = end ?: sql.size;
                        if (sql.size > SQL_LOAD_STATEMENT_BYTES_MAX)
                                load_refuse(l->problem, too_long);
                        else
                                take_statement(l, sql, at - text.size + done, end == 0);
                        done += sql.size;
                }
                if (done > 0)
                        rq_buf_consume(&text, done);
                if (whole)
                        return;
                if (text.size > SQL_LOAD_STATEMENT_BYTES_MAX) {
                        load_refuse(l->problem, too_long);
                        return;
                }
                size_t wanted = text.size / 2 > READ_BYTES ? text.size / 2 : READ_BYTES;
                rq_err r = rq_buf_reserve(&text, wanted);
                if (r >= 0)
                        r = files_io_read_at(l->c->io, l->fd, text.data + text.size, wanted, at, &size);
                if (r < 0) {
                        l->problem->error = r == RQ_ENOMEM ? r : RQ_EIO;
                        return;
                }
                text.size += size;
                at += size;
                whole = size < wanted;
        }
}

/* Checks what can be said only of the whole text. */
static void check_end(text_load *l) {
        if (l->in_transaction)
                refuse_cut_off(l);
        else if (!l->any && !(l->has_comment && l->c->level >= SQL_RULES_0_3))
                load_refuse(l->problem, "there is no statement in the file");
        else
                add_virtual_tables(l);
}

text_load_outcome text_load_run(entry_context *c, int fd, load_problem *problem) {
        text_load l = { .c = c, .fd = fd, .problem = problem, .run = { .c = c, .problem = problem } };
        run_text(&l);
        problem->sql = (rq_bytes) {0};
        if (load_goes_on(problem) && !has_old_rules(&l))
                check_end(&l);
        rq_buf_done(&l.virtual_tables);
        sql_insert_done(&l.run.row);
        dump_shadows_done(&l.shadows);
        return (text_load_outcome) {
                .has_comments_only = !l.any && c->level >= SQL_RULES_0_3,
                .hash = l.run.hash, .inserted = l.run.inserted, .last_id = l.run.last_id, .changes = l.run.changes,
        };
}
