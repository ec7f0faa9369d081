#include "load/rows_load.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/checksum.h"
#include "base/csv_number.h"
#include "base/hex.h"
#include "base/integer_text.h"
#include "base/utf8.h"
#include "load/number_census.h"
#include "load/rows_table.h"

typedef struct rows_load {
        entry_context *c;
        load_problem *problem;
        rows_load_outcome *outcome;
        rows_file file;
        rows_table table;
        number_census *census; /* NULL: text among numbers is stored */
        bool refuses_rounding;
        bool has_vectors;      /* the database has a vector index */
        uint64_t line, record;
        rq_buf bytes;          /* of the current value */
} rows_load;

bool rows_load_is_for(const files_io *io, int fd) {
        uint8_t begin[LOAD_ROWS_MAGIC_BYTES];
        size_t size;
        return files_io_read_at(io, fd, begin, sizeof begin, 0, &size) >= 0 && size == sizeof begin &&
               memcmp(begin, LOAD_ROWS_MAGIC, sizeof begin) == 0;
}

static void leave_out(rows_load *l, const char *why) {
        rows_load_outcome *o = l->outcome;
        if (!l->table.skips) {
                load_refuse(l->problem, "line %llu: %s", (unsigned long long) l->line, why);
                return;
        }
        if (o->left_out == NULL)
                o->left_out = calloc(ROWS_LOAD_LISTED_MAX, sizeof *o->left_out);
        if (o->left_out == NULL) {
                l->problem->error = RQ_ENOMEM;
                return;
        }
        if (o->left_out_count < ROWS_LOAD_LISTED_MAX) {
                rows_left_out *one = &o->left_out[o->left_out_count];
                one->line = l->line;
                (void) snprintf(one->why, sizeof one->why, "%s", why);
        }
        o->left_out_count++;
}

/* \x00ff, as PostgreSQL writes bytes. */
static bool are_bytes(rq_bytes text) {
        if (text.size < 2 || text.size % 2 != 0 || memcmp(text.data, "\\x", 2) != 0)
                return false;
        size_t i = 2;
        while (i < text.size && rq_hex_digit(text.data[i]) >= 0)
                i++;
        return i == text.size;
}

static int bind_bytes(rows_load *l, sqlite3_stmt *stmt, int i, rq_bytes text) {
        const size_t size = text.size / 2 - 1;
        l->bytes.size = 0;
        if (rq_buf_reserve(&l->bytes, size + 1) < 0)
                return SQLITE_NOMEM;
        for (size_t at = 2; at < text.size; at += 2)
                l->bytes.data[l->bytes.size++] =
                        (uint8_t) (rq_hex_digit(text.data[at]) << 4 | rq_hex_digit(text.data[at + 1]));
        return sqlite3_bind_blob64(stmt, i + 1, l->bytes.data, size, SQLITE_TRANSIENT);
}

static int bind_literal(sqlite3_stmt *stmt, int i, rq_bytes text) {
        return sqlite3_bind_text64(stmt, i + 1, text.size > 0 ? (const char *) text.data : "", text.size,
                                   SQLITE_STATIC, SQLITE_UTF8);
}

/* Binds a text of CSV, which may be what another database has written for a value of the column's type: t and f of
 * PostgreSQL, TRUE of spreadsheets, and MySQL's 0000-00-00 for a date that isn't known. */
static int bind_text(rows_load *l, sqlite3_stmt *stmt, int i, rq_bytes text) {
        static const char no_date[] = "0000-00-00", no_time[] = " 00:00:00";
        const column_needs *needs = &l->table.needs[i];
        char number[CSV_NUMBER_BYTES];
        if (needs->decimal != '\0' && csv_number_read_padded(text, needs->decimal, number) &&
            (l->c->level >= SQL_RULES_0_5 || !csv_number_has_exponent(number)))
                return sqlite3_bind_text(stmt, i + 1, number, -1, SQLITE_TRANSIENT);
        if (rows_table_reads_boolean(&l->table, needs, text))
                return sqlite3_bind_int(stmt, i + 1, (text.data[0] | 0x20) == 't');
        if (l->table.is_untyped && needs->dates && text.size >= sizeof no_date - 1 &&
            memcmp(text.data, no_date, sizeof no_date - 1) == 0 &&
            (text.size == sizeof no_date - 1 ||
             (text.size >= sizeof no_date + sizeof no_time - 2 &&
              memcmp(text.data + sizeof no_date - 1, no_time, sizeof no_time - 1) == 0)))
                return sqlite3_bind_null(stmt, i + 1);
        if (l->table.is_untyped && needs->bytes && are_bytes(text))
                return bind_bytes(l, stmt, i, text);
        return bind_literal(stmt, i, text);
}

static int bind(rows_load *l, sqlite3_stmt *stmt, int i, rows_cursor *r) {
        const column_needs *needs = &l->table.needs[i];
        const rows_value v = rows_take_value(r);
        switch (v.tag) {
        case LOAD_ROWS_NULL:
                break;
        case LOAD_ROWS_EMPTY:
                return needs->empty_text ? bind_literal(stmt, i, v.text) : sqlite3_bind_null(stmt, i + 1);
        case LOAD_ROWS_NO_TEXT:
                return needs->numbers ? sqlite3_bind_null(stmt, i + 1) : bind_literal(stmt, i, v.text);
        case LOAD_ROWS_TEXT:
                return bind_text(l, stmt, i, v.text);
        case LOAD_ROWS_NUMBER:
                return bind_literal(stmt, i, needs->numbers ? v.number : v.text);
        case LOAD_ROWS_BLOB:
                return v.text.size > 0 ? sqlite3_bind_blob64(stmt, i + 1, v.text.data, v.text.size, SQLITE_STATIC)
                                       : sqlite3_bind_zeroblob(stmt, i + 1, 0);
        case LOAD_ROWS_INTEGER:
                return sqlite3_bind_int64(stmt, i + 1, v.integer);
        case LOAD_ROWS_REAL:
                return sqlite3_bind_double(stmt, i + 1, v.real);
        }
        return sqlite3_bind_null(stmt, i + 1);
}

/* False: the row that was just inserted has a wrong vector. The caller undoes it, or the whole load. */
static bool passes_guard(rows_load *l) {
        vector_guard *guard = &l->c->vectors;
        const int code = vector_guard_end(guard);
        if (code != SQLITE_OK && !load_is_trouble(l->problem, code))
                leave_out(l, guard->problem);
        return code == SQLITE_OK;
}

/* False: an R*Tree would store another value than the row has, so the row is left out. */
static bool fits_rtree(rows_load *l, rows_cursor row) {
        const char *needed = NULL;
        int code = SQLITE_OK;
        for (uint32_t i = 0; i < l->table.count && code == SQLITE_OK; i++)
                code = bind(l, l->table.echo, (int) i, &row);
        if (code == SQLITE_OK)
                code = sqlite3_step(l->table.echo);
        for (uint32_t i = 0; i < l->table.count && code == SQLITE_ROW && needed == NULL; i++) {
                char why[160];
                needed = rtree_value_problem(l->table.needs[i].role, l->table.echo, (int) i);
                if (needed == NULL)
                        continue;
                (void) snprintf(why, sizeof why, "column %.80s of an R*Tree needs %s", l->table.names[i], needed);
                leave_out(l, why);
        }
        (void) sqlite3_reset(l->table.echo);
        if (code != SQLITE_ROW)
                rows_table_fail(&l->table, code, sqlite3_errstr(code));
        return needed == NULL;
}

static bool is_rounded(const column_needs *needs, const rows_value *v, char number[static CSV_NUMBER_BYTES]) {
        constexpr int64_t exact_max = INT64_C(1) << 53;
        rq_bytes text = v->tag == LOAD_ROWS_NUMBER ? v->number : v->text;
        if (v->tag == LOAD_ROWS_INTEGER && needs->is_real && (v->integer > exact_max || v->integer < -exact_max))
                text = rq_bytes_of(number, (size_t) snprintf(number, CSV_NUMBER_BYTES, "%" PRId64, v->integer));
        else if (v->tag != LOAD_ROWS_TEXT && v->tag != LOAD_ROWS_NUMBER)
                return false;
        else if (v->tag == LOAD_ROWS_TEXT && needs->decimal != '\0' &&
                 csv_number_read_padded(text, needs->decimal, number))
                text = rq_bytes_text(number);
        if (!integer_text_is_rounded(text, needs->is_real))
                return false;
        if (text.data != (const uint8_t *) number)
                (void) snprintf(number, CSV_NUMBER_BYTES, "%.*s", (int) text.size, (const char *) text.data);
        return true;
}

/* False: a column would round one of the row's integers, so the row is left out. */
static bool keeps_integers(rows_load *l, rows_cursor row) {
        for (uint32_t i = 0; i < l->table.count; i++) {
                const column_needs *needs = &l->table.needs[i];
                const rows_value v = rows_take_value(&row);
                char number[CSV_NUMBER_BYTES], why[160];
                if (!needs->numbers || needs->is_computed || !is_rounded(needs, &v, number))
                        continue;
                const rq_bytes name = rq_bytes_of(l->table.names[i], strnlen(l->table.names[i], 24));
                (void) snprintf(why, sizeof why, "column %.*s would round the integer %.30s. Make the column TEXT, or "
                                "add .0 to accept that", (int) utf8_valid_prefix(name), l->table.names[i], number);
                leave_out(l, why);
                return false;
        }
        return true;
}

/* Returns false if the row has left something in the database that must not stay. */
static bool insert(rows_load *l, rows_cursor *r) {
        entry_context *c = l->c;
        const rows_cursor row = *r;
        int code = SQLITE_OK;
        bool keeps = true;
        const int64_t changes = sqlite3_total_changes64(c->db);
        char why[NUMBER_CENSUS_WHY_BYTES];
        if (l->census != NULL && l->table.skips && !l->table.is_rtree &&
            number_census_finds_text(&l->table, row, why)) {
                leave_out(l, why);
                return true;
        }
        if (l->refuses_rounding && !keeps_integers(l, row))
                return true;
        if (l->table.takes_defaults)
                rows_table_omit_missing(&l->table, *r);
        if ((l->table.is_rtree && !fits_rtree(l, *r)) || !load_goes_on(l->problem))
                return true;
        for (uint32_t i = 0; i < l->table.count && code == SQLITE_OK; i++) {
                code = bind(l, l->table.st.stmt, (int) i, r);
                if (code == SQLITE_RANGE && (l->table.needs[i].is_computed || l->table.needs[i].is_omitted))
                        code = SQLITE_OK; /* no parameter has its number */
        }
        if (r->is_broken) {
                load_refuse(l->problem, "the rows arrived damaged");
                return true;
        }
        if (code == SQLITE_OK) {
                vector_guard_begin(&c->vectors, l->has_vectors ? VECTOR_WATCH_ROWS : VECTOR_WATCH_NOTHING);
                c->functions.steps = 0; /* each row has the whole budget */
                writer_functions_begin_statement(&c->functions, l->table.st.stmt, l->table.st.uses_changes);
                code = sqlite3_step(l->table.st.stmt);
                writer_functions_end_statement(&c->functions);
        }
        if (code == SQLITE_DONE) {
                keeps = passes_guard(l);
                /* ON CONFLICT IGNORE drops the row. A view counts no change, but its triggers do. */
                l->outcome->loaded += keeps && (c->level < SQL_RULES_0_4 || sqlite3_total_changes64(c->db) != changes);
                if (keeps && l->census != NULL)
                        number_census_add(l->census, row, l->line, l->record);
                if (c->functions.rowid_max_used)
                        load_refuse(l->problem,
                                    "line %llu: rowid 9223372036854775807 needs a table with AUTOINCREMENT: ids after "
                                    "it would be random",
                                    (unsigned long long) l->line);
        } else {
                keeps = !vector_guard_cancel(&c->vectors) && c->level < SQL_RULES_0_5;
                code = sqlite3_extended_errcode(c->db);
                const bool exhausted = c->functions.budget_exhausted,
                           all_gone = sqlite3_get_autocommit(c->db) != 0; /* the rows before, too */
                if (!load_is_trouble(l->problem, exhausted ? SQLITE_INTERRUPT : code)) {
                        if (code == SQLITE_TOOBIG && c->functions.bytes.is_exceeded)
                                load_refuse(l->problem, "line %llu: %s", (unsigned long long) l->line,
                                            write_budget_text);
                        else if (all_gone || exhausted)
                                load_refuse(l->problem, "line %llu: %s", (unsigned long long) l->line,
                                            sqlite3_errmsg(c->db));
                        else
                                leave_out(l, sqlite3_errmsg(c->db));
                }
        }
        (void) sqlite3_reset(l->table.st.stmt);
        return keeps;
}

static bool run_own(rows_load *l, sqlite3_stmt *stmt) {
        (void) sqlite3_step(stmt);
        const int code = sqlite3_reset(stmt);
        if (code != SQLITE_OK)
                rows_table_fail(&l->table, code, sqlite3_errstr(code));
        return code == SQLITE_OK;
}

/* A row that breaks a constraint is never written. One with a wrong vector, or whose trigger fails, needs a savepoint
 * to be skipped. */
static void insert_in_savepoint(rows_load *l, rows_cursor *r) {
        if (!run_own(l, l->c->savepoint))
                return;
        const bool keeps = insert(l, r);
        if (load_goes_on(l->problem) && (keeps || run_own(l, l->c->rollback_to)))
                (void) run_own(l, l->c->release);
}

static void run_rows(rows_load *l) {
        uint8_t kind;
        rows_cursor r;
        rows_file_rewind(&l->file);
        l->has_vectors = vector_guard_is_needed(&l->c->vectors);
        const bool needs_savepoints = l->table.skips && (l->has_vectors || (l->c->level >= SQL_RULES_0_5 &&
                                                                            rows_table_has_triggers(&l->table)));
        while (load_goes_on(l->problem) && rows_file_next(&l->file, &kind, &r) && kind != LOAD_ROWS_TABLE) {
                l->line = rows_take(&r, 8);
                l->record++;
                if (kind == LOAD_ROWS_ROW && needs_savepoints) {
                        insert_in_savepoint(l, &r);
                } else if (kind == LOAD_ROWS_ROW) {
                        (void) insert(l, &r);
                } else {
                        char why[160];
                        (void) snprintf(why, sizeof why, "%.*s", (int) r.left, (const char *) r.at);
                        leave_out(l, why);
                }
        }
}

void rows_load_run(entry_context *c, int fd, load_problem *problem, rows_load_outcome *ret_outcome) {
        rows_load l = { .c = c, .problem = problem, .outcome = ret_outcome,
                        .file = { .io = c->io, .fd = fd, .problem = problem },
                        .table = { .c = c, .problem = problem } };
        *ret_outcome = (rows_load_outcome) {0};
        rows_table_open(&l.table, &l.file);
        l.refuses_rounding = c->rules.loads_refuse_wrong_data;
        if (load_goes_on(problem) && c->rules.loads_refuse_wrong_data && !l.table.keeps_text) {
                l.census = number_census_new(&l.table);
                if (l.census == NULL)
                        problem->error = RQ_ENOMEM;
        }
        if (load_goes_on(problem))
                run_rows(&l);
        if (l.census != NULL && load_goes_on(problem))
                number_census_judge(l.census);
        free(l.census);
        rows_table_done(&l.table);
        rq_buf_done(&l.file.text);
        rq_buf_done(&l.bytes);
        ret_outcome->hash = rq_hash_mix(rq_hash_mix(0, ret_outcome->loaded), ret_outcome->left_out_count);
}
