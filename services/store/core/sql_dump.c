#include "core/sql_dump.h"

#include <strings.h>

#include "base/sql_pragma.h"
#include "base/sql_rollback.h"
#include "base/sql_split.h"
#include "core/sql_text.h"
#include "feature_levels.h"

static sql_token next(rq_bytes sql, size_t *at) { return sql_text_next_token(sql, at); }
static bool is_sign(sql_token t, char sign) { return t.kind == SQL_TOKEN_OTHER && t.text.data[0] == sign; }

static bool is_one_of(sql_token t, const char *const *words) {
        while (*words != NULL && !sql_token_is(t, *words))
                words++;
        return *words != NULL;
}

static rq_bytes after(rq_bytes sql, size_t at) { return rq_bytes_of(sql.data + at, sql.size - at); }

static dump_part judge_setting(rq_bytes name, bool is_off) {
        static const char *const settings[] = {
                "analysis_limit",     "auto_vacuum",        "automatic_index",      "busy_timeout",
                "cache_size",         "cache_spill",        "cell_size_check",      "checkpoint_fullfsync",
                "count_changes",      "default_cache_size", "defer_foreign_keys",   "empty_result_callbacks",
                "encoding",           "foreign_keys",       "full_column_names",    "fullfsync",
                "hard_heap_limit",    "incremental_vacuum", "journal_mode",         "journal_size_limit",
                "legacy_file_format", "locking_mode",       "max_page_count",       "mmap_size",
                "optimize",           "page_size",          "query_only",           "read_uncommitted",
                "secure_delete",      "short_column_names", "shrink_memory",        "soft_heap_limit",
                "synchronous",        "temp_store",         "temp_store_directory", "threads",
                "trusted_schema",     "wal_autocheckpoint", "wal_checkpoint",       NULL,
        };
        if (sql_word_is(name, "writable_schema"))
                return is_off ? DUMP_SCHEMA_WRITTEN : DUMP_SETTING;
        return is_one_of((sql_token) { SQL_TOKEN_WORD, name }, settings) ? DUMP_SETTING : DUMP_STATEMENT;
}

/* Versions up to 0.6 read only the first tokens. So they accept malformed pragmas, such as encoding=UTF-8. */
static dump_part judge_pragma_of_0_6(rq_bytes sql, size_t at) {
        static const char *const off[] = { "off", "0", "no", "false", "reset", NULL };
        sql_token name = next(sql, &at), sign = next(sql, &at);
        if (is_sign(sign, '.')) { /* main.page_size */
                name = next(sql, &at);
                sign = next(sql, &at);
        }
        return judge_setting(name.text, (is_sign(sign, '=') || is_sign(sign, '(')) && is_one_of(next(sql, &at), off));
}

static dump_part judge_pragma(rq_bytes sql, size_t at, bool is_current) {
        sql_pragma pragma;
        if (is_current && sql_pragma_read(sql, &pragma))
                return judge_setting(pragma.name,
                                     pragma.has_value && sql_pragma_boolean(pragma.value) != SQL_BOOLEAN_ON);
        return is_current && sql_hides_statement(after(sql, at)) ? DUMP_STATEMENT : judge_pragma_of_0_6(sql, at);
}

/* Versions up to 0.6 miss the TO after a transaction's name. */
static bool is_partial_rollback(rq_bytes sql, size_t at, bool is_current) {
        rq_bytes rest = after(sql, at);
        if (is_current)
                return sql_rollback_read(&rest) == SQL_ROLLBACK_IS_PARTIAL;
        const sql_token word = next(sql, &at);
        return sql_token_is(sql_token_is(word, "transaction") ? next(sql, &at) : word, "to");
}

static bool is_statistics(sql_token name) {
        return name.kind == SQL_TOKEN_WORD && name.text.size == 12 &&
               strncasecmp((const char *) name.text.data, "sqlite_stat", 11) == 0;
}

/* The name at `at`, without main. before it. */
static sql_token name_of(rq_bytes sql, size_t *at) {
        sql_token name = next(sql, at);
        size_t behind = *at;
        if (!sql_token_is(name, "main") || !is_sign(next(sql, &behind), '.'))
                return name;
        *at = behind;
        return next(sql, at);
}

static dump_part judge_create(rq_bytes sql, size_t at) {
        if (!sql_token_is(next(sql, &at), "table"))
                return DUMP_STATEMENT;
        size_t behind = at;
        if (sql_token_is(next(sql, &behind), "if") && sql_token_is(next(sql, &behind), "not") &&
            sql_token_is(next(sql, &behind), "exists"))
                at = behind;
        sql_token name = name_of(sql, &at);
        return sql_token_is(name, "sqlite_sequence") ? DUMP_SEQUENCE_TABLE
               : is_statistics(name)                 ? DUMP_STATISTICS_TABLE
                                                     : DUMP_STATEMENT;
}

/* [(type,name,tbl_name,rootpage,sql)] VALUES('table','n','n',0,'CREATE VIRTUAL TABLE …') */
static bool is_virtual_table(rq_bytes sql, size_t at, dump_table *ret_table) {
        static const char *const columns[] = { "type", "name", "tbl_name", "rootpage", "sql" };
        static const char beginning[] = "CREATE VIRTUAL TABLE ";
        sql_token t = next(sql, &at), values[5];
        for (size_t i = 0; i < 5 && is_sign(t, '('); i++) {
                if (!sql_token_is(next(sql, &at), columns[i]) || !is_sign(next(sql, &at), i < 4 ? ',' : ')'))
                        return false;
                if (i == 4)
                        t = next(sql, &at);
        }
        if (!sql_token_is(t, "values") || !is_sign(next(sql, &at), '('))
                return false;
        for (size_t i = 0; i < 5; i++) {
                values[i] = next(sql, &at);
                if (values[i].kind != SQL_TOKEN_WORD || !is_sign(next(sql, &at), i < 4 ? ',' : ')'))
                        return false;
        }
        t = next(sql, &at);
        *ret_table = (dump_table) { .name = values[1].text, .sql = values[4].text };
        return (t.kind == SQL_TOKEN_SEMICOLON || t.kind == SQL_TOKEN_END) && sql_token_is(values[0], "table") &&
               sql_token_is(values[3], "0") && rq_bytes_equal(values[1].text, values[2].text) &&
               values[4].text.size > sizeof beginning &&
               strncasecmp((const char *) values[4].text.data, beginning, sizeof beginning - 1) == 0;
}

/* INSERT [OR …] INTO, REPLACE INTO, DELETE FROM */
static dump_part judge_change(rq_bytes sql, size_t at, bool is_delete, dump_table *ret_table) {
        sql_token t = next(sql, &at);
        if (sql_token_is(t, "or")) {
                (void) next(sql, &at);
                t = next(sql, &at);
        }
        if (!sql_token_is(t, is_delete ? "from" : "into"))
                return DUMP_STATEMENT;
        t = name_of(sql, &at);
        if (sql_token_is(t, "sqlite_sequence"))
                return DUMP_SEQUENCE;
        if (is_statistics(t)) {
                ret_table->name = t.text;
                return DUMP_STATISTICS;
        }
        bool is_schema = !is_delete && (sql_token_is(t, "sqlite_schema") || sql_token_is(t, "sqlite_master"));
        return is_schema && is_virtual_table(sql, at, ret_table) ? DUMP_VIRTUAL_TABLE : DUMP_STATEMENT;
}

dump_part sql_dump_judge(rq_bytes statement, uint32_t level, dump_table *ret_table) {
        const bool is_current = level >= SQL_RULES_0_7;
        size_t at = 0;
        sql_token word = next(statement, &at);
        if (sql_token_is(word, "insert") || sql_token_is(word, "replace"))
                return judge_change(statement, at, false, ret_table);
        if (sql_token_is(word, "delete"))
                return judge_change(statement, at, true, ret_table);
        if (sql_token_is(word, "create"))
                return judge_create(statement, at);
        if (sql_token_is(word, "pragma"))
                return judge_pragma(statement, at, is_current);
        if (sql_token_is(word, "rollback"))
                return is_partial_rollback(statement, at, is_current) ? DUMP_STATEMENT : DUMP_ROLLBACK;
        const bool begins = sql_token_is(word, "begin"),
                   ends = sql_token_is(word, "commit") || sql_token_is(word, "end");
        if ((!begins && !ends) || (is_current && sql_hides_statement(after(statement, at))))
                return DUMP_STATEMENT;
        return begins ? DUMP_BEGIN : DUMP_COMMIT;
}

bool sql_dump_makes(rq_bytes create_virtual_table, rq_bytes name) {
        size_t at = 0, same = 0;
        for (int i = 0; i < 3; i++) /* CREATE VIRTUAL TABLE */
                (void) next(create_virtual_table, &at);
        sql_token made = next(create_virtual_table, &at);
        if (made.kind != SQL_TOKEN_WORD)
                return false;
        uint8_t quote = made.text.data[-1]; /* before a name without quotes this is a blank */
        for (size_t i = 0; i < made.text.size; i++, same++) {
                if (same == name.size || made.text.data[i] != name.data[same])
                        return false;
                i += made.text.data[i] == quote;
        }
        return same == name.size;
}

rq_err sql_dump_unquote(rq_bytes quoted, rq_buf *out) {
        while (quoted.size > 0) {
                const uint8_t *at = memchr(quoted.data, '\'', quoted.size);
                size_t n = at != NULL ? (size_t) (at - quoted.data) + 1 : quoted.size,
                       skipped = at != NULL && n < quoted.size;
                rq_err r = rq_buf_append(out, quoted.data, n);
                if (r < 0)
                        return r;
                quoted = rq_bytes_of(quoted.data + n + skipped, quoted.size - n - skipped);
        }
        return RQ_OK;
}
