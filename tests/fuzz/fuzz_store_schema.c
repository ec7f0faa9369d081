/* The input as a statement of a migration or a dump, for the readers that look at it before or instead of SQLite.
 * Returned slices lie inside the text, and each loop over it advances. */
#include "base/cleanup.h"
#include "base/sql_pragma.h"
#include "core/pragmas.h"
#include "core/sql_3_40.h"
#include "core/sql_alter.h"
#include "core/sql_ddl.h"
#include "core/sql_dump.h"
#include "core/sql_expressions.h"
#include "core/sql_origin.h"
#include "core/sql_vector_index.h"
#include "fuzz.h"
#include "hints.h"
#include "record.h"

static void check_alter(rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        sql_alter alter;
        rq_bytes rest, definition;
        size_t body;
        if (sql_alter_find(sql, "a", &definition, &body))
                rq_assert(fuzz_is_inside(definition, sql) && body < sql.size);
        if (!sql_alter_read(sql, &alter, &rest))
                return;
        rq_assert(fuzz_is_inside(rest, sql) && rest.size < sql.size && fuzz_is_inside(alter.text, sql));
        const rq_bytes parts[] = { alter.schema, alter.table, alter.column, alter.new_name, alter.definition };
        for (size_t i = 0; i < sizeof parts / sizeof *parts; i++)
                rq_assert(fuzz_is_inside(parts[i], alter.text));
        rq_assert(sql_alter_name(alter.table, &name) == RQ_OK && sql_alter_name(alter.new_name, &name) == RQ_OK);
}

static void check_ddl(rq_bytes sql) {
        RQ_CLEANUP(sql_ddl_done) sql_ddl ddl = {0};
        char *subject;
        bool is_mentioned;
        rq_assert(sql_ddl_read(sql, &ddl) == RQ_OK && (ddl.kind == DDL_OTHER || ddl.table != NULL));
        for (size_t count = 0; ddl.columns_at != 0 && sql_ddl_next_column(sql, &ddl) == RQ_OK; count++)
                rq_assert(count < sql.size);
        rq_assert(sql_ddl_read_subject(sql, &subject) == RQ_OK && sql_ddl_mentions(sql, "t", &is_mentioned) == RQ_OK);
        free(subject);
}

static void check_dump(rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0}, create = {0};
        dump_table table = {0};
        if (sql_dump_judge(sql, RECORD_FEATURE_LEVEL, &table) != DUMP_VIRTUAL_TABLE)
                return;
        rq_assert(fuzz_is_inside(table.name, sql) && fuzz_is_inside(table.sql, sql));
        rq_assert(sql_dump_unquote(table.name, &name) == RQ_OK && sql_dump_unquote(table.sql, &create) == RQ_OK);
        (void) sql_dump_makes(rq_buf_bytes(&create), rq_buf_bytes(&name));
}

static void check_expressions(rq_bytes sql) {
        sql_expression expression;
        for (size_t at = 0, before = 0; sql_expressions_next_regexp(sql, &at, &expression); before = at)
                rq_assert(at > before && fuzz_is_inside(expression.text, sql));
        (void) sql_expressions_call(sql, "uuid4");
}

/* The schema gets the translated statement, in which the index must be found again. */
static void check_vector_index(rq_bytes sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf translated = {0};
        sql_vector_index index;
        const char *problem = NULL;
        rq_bytes rest;
        rq_err r = RQ_OK;
        if (sql_vector_index_find(sql, &index))
                rq_assert(fuzz_is_inside(index.column, sql) && fuzz_is_inside(index.condition, sql));
        if (!sql_vector_index_read(sql, &translated, &rest, &problem, &r))
                return;
        rq_assert(r == RQ_OK && fuzz_is_inside(rest, sql));
        rq_assert(problem != NULL || sql_vector_index_find(rq_buf_bytes(&translated), &index));
}

static void check_pragma(rq_bytes sql) {
        sql_pragma pragma;
        (void) pragmas_only(sql);
        (void) pragmas_refuse_request(sql, RECORD_FEATURE_LEVEL);
        if (!sql_pragma_read(sql, &pragma))
                return;
        char *name = fuzz_string(pragma.name), *value = pragma.has_value ? fuzz_string(pragma.value) : NULL;
        for (int reads = 0; reads < 2; reads++) {
                const pragma_verdict verdict = pragma_judge(name, value, reads, true, RECORD_FEATURE_LEVEL);
                rq_assert(verdict.act != PRAGMA_DENY || verdict.text[0] != '\0');
        }
        free(name);
        free(value);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        const rq_bytes sql = rq_bytes_of(data, size);
        check_alter(sql);
        check_ddl(sql);
        check_dump(sql);
        check_expressions(sql);
        check_vector_index(sql);
        check_pragma(sql);
        (void) sql_3_40_refuses(sql);
        (void) sql_origin_advice(sql, size > 0 ? data[size - 1] % size : 0);
        (void) hint_for_statement(sql, HINT_FOR_HTTP);
        return 0;
}
