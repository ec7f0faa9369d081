#include "core/sql_effect.h"

#include "base/sql_pragma.h"
#include "base/sql_scan.h"

static bool is_harmless_start(rq_bytes word, bool may_commit_earlier) {
        return sql_word_is(word, "select") || sql_word_is(word, "with") || sql_word_is(word, "values") ||
               (!may_commit_earlier && (sql_word_is(word, "begin") || sql_word_is(word, "commit") ||
                                        sql_word_is(word, "end") || sql_word_is(word, "rollback")));
}

/* Those that ORMs send when they connect. */
static bool is_harmless_pragma(rq_bytes sql) {
        static const char *const queries[] = { "table_info", "table_xinfo", "table_list", "index_list", "index_info",
                                               "index_xinfo", "foreign_key_list" };
        sql_pragma pragma;
        if (!sql_pragma_read(sql, &pragma))
                return false;
        for (size_t i = 0; i < sizeof queries / sizeof queries[0]; i++)
                if (sql_word_is(pragma.name, queries[i]))
                        return true;
        return sql_word_is(pragma.name, "foreign_keys") &&
               (!pragma.has_value || sql_pragma_boolean(pragma.value) == SQL_BOOLEAN_ON);
}

/* Any write after WITH has one of these reserved words. REPLACE is also a function. */
static bool is_of_write(rq_bytes word) {
        return sql_word_is(word, "into") || sql_word_is(word, "update") || sql_word_is(word, "delete");
}

/* In a parameter such as $name(...), SQLite does not treat quotes and comments as such. */
static bool is_tcl_parameter(rq_bytes sql, size_t at) {
        if (strchr("$@:#", sql.data[at]) == NULL)
                return false;
        const size_t end = sql_scan_skip_word(sql, at + 1);
        return end < sql.size && sql.data[end] == '(';
}

bool sql_writes_nothing(rq_bytes sql, bool may_commit_earlier) {
        bool is_start = true;
        for (size_t at = 0; (at = sql_scan_skip_space(sql, at)) < sql.size;) {
                const rq_bytes token = rq_bytes_of(sql.data + at, sql_scan(sql, at).end - at);
                const bool is_end = token.data[0] == ';';
                if (is_start ? !is_end && !is_harmless_start(token, may_commit_earlier) &&
                               !is_harmless_pragma(rq_bytes_of(token.data, sql.size - at))
                             : is_of_write(token) || is_tcl_parameter(sql, at))
                        return false;
                is_start = is_end;
                at += token.size;
        }
        return sql.size == 0 || memchr(sql.data, '\0', sql.size) == NULL;
}
