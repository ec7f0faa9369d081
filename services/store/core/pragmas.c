#include "core/pragmas.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/sql_pragma.h"
#include "core/sql_start.h"
#include "core/sql_text.h"
#include "feature_levels.h"

typedef enum pragma_rule {
        RULE_READS,  /* in any form */
        RULE_STORES, /* its value, in the file */
        RULE_TUNES,  /* speed, memory or disk, which are the node's business: a value is passed over */
        RULE_DOES,   /* likewise, and acts without a value, too */
        RULE_SETS,   /* for the request's own statements */
        RULE_OFF,    /* never on, */
        RULE_ON,     /* never off, */
        RULE_WORD,   /* or always this */
} pragma_rule;

/* Sorted. All of SQLite 3.53, but those for debugging SQLite itself, and of Windows and macOS: they are passed over, as
 * SQLite passes over every pragma that it doesn't know. */
static const struct {
        const char *name;
        pragma_of_first first;
        pragma_rule rule;
        request_setting setting;
        const char *answer; /* column of the row that setting it answers; of DOES: the query */
        const char *word;
        const char *instead;
        bool shows_data;    /* its result depends on rows */
        commit_check check;
} pragmas[] = {
        { "analysis_limit", .rule = RULE_TUNES, .answer = "analysis_limit" },
        { "application_id", .first = FIRST_STORES, .rule = RULE_STORES, .check = COMMIT_CHECKS_ROWS },
        { "auto_vacuum", .first = FIRST_READS, .rule = RULE_TUNES },
        { "automatic_index", .rule = RULE_TUNES },
        { "busy_timeout", .rule = RULE_TUNES, .answer = "timeout" },
        { "cache_size", .rule = RULE_TUNES },
        { "cache_spill", .rule = RULE_TUNES },
        { "case_sensitive_like", .rule = RULE_OFF, .instead = "use GLOB, or instr()" },
        { "cell_size_check", .rule = RULE_TUNES },
        { "checkpoint_fullfsync", .rule = RULE_TUNES },
        { "collation_list", .rule = RULE_READS },
        { "compile_options", .rule = RULE_READS },
        { "count_changes", .rule = RULE_OFF, .instead = "the answer has rows_affected" },
        { "data_version", .first = FIRST_READS, .rule = RULE_READS, .shows_data = true },
        { "database_list", .rule = RULE_READS },
        { "default_cache_size", .rule = RULE_TUNES },
        { "defer_foreign_keys", .rule = RULE_SETS, .setting = SETTING_DEFER_FOREIGN_KEYS },
        { "empty_result_callbacks", .rule = RULE_OFF, .instead = "an answer without rows has its columns, too" },
        { "encoding", .first = FIRST_READS, .rule = RULE_WORD, .word = "UTF-8", .instead = "all text here is UTF-8" },
        { "foreign_key_check", .first = FIRST_READS_NAMED, .rule = RULE_READS, .shows_data = true,
          .check = COMMIT_CHECKS_ROW_SET },
        { "foreign_key_list", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "foreign_keys", .first = FIRST_FOREIGN_KEYS, .rule = RULE_SETS, .setting = SETTING_FOREIGN_KEYS },
        { "freelist_count", .first = FIRST_READS, .rule = RULE_READS, .shows_data = true },
        { "full_column_names", .rule = RULE_OFF,
          .instead = "name columns by AS, or use the parameter 'qualify_columns'" },
        { "fullfsync", .rule = RULE_TUNES },
        { "function_list", .rule = RULE_READS },
        { "hard_heap_limit", .rule = RULE_TUNES, .answer = "hard_heap_limit" },
        { "ignore_check_constraints", .rule = RULE_SETS, .setting = SETTING_IGNORE_CHECK_CONSTRAINTS },
        { "incremental_vacuum", .rule = RULE_DOES },
        { "index_info", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "index_list", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "index_xinfo", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "integrity_check", .first = FIRST_READS_NAMED, .rule = RULE_READS, .shows_data = true },
        { "journal_mode", .first = FIRST_READS, .rule = RULE_WORD, .answer = "journal_mode", .word = "wal",
          .instead = "leave it out" },
        { "journal_size_limit", .rule = RULE_TUNES, .answer = "journal_size_limit" },
        { "legacy_alter_table", .rule = RULE_SETS, .setting = SETTING_LEGACY_ALTER_TABLE },
        { "locking_mode", .rule = RULE_WORD, .answer = "locking_mode", .word = "normal",
          .instead = "use a transaction" },
        { "max_page_count", .rule = RULE_READS, .instead = "" },
        { "mmap_size", .rule = RULE_TUNES, .answer = "mmap_size" },
        { "module_list", .rule = RULE_READS },
        { "optimize", .rule = RULE_DOES },
        { "page_count", .first = FIRST_READS, .rule = RULE_READS, .shows_data = true },
        { "page_size", .first = FIRST_READS, .rule = RULE_TUNES },
        { "pragma_list", .rule = RULE_READS },
        { "query_only", .rule = RULE_OFF, .instead = "send reads to /db/query" },
        { "quick_check", .first = FIRST_READS_NAMED, .rule = RULE_READS, .shows_data = true },
        { "read_uncommitted", .rule = RULE_TUNES },
        { "recursive_triggers", .rule = RULE_SETS, .setting = SETTING_RECURSIVE_TRIGGERS },
        { "reverse_unordered_selects", .rule = RULE_OFF, .instead = "use ORDER BY" },
        { "schema_version", .first = FIRST_READS, .rule = RULE_READS, .instead = "", .check = COMMIT_CHECKS_SCHEMA },
        { "secure_delete", .rule = RULE_OFF, .answer = "secure_delete",
          .instead = "`rqctl history forget` rids all nodes of what was deleted, and VACUUM the database file alone" },
        { "short_column_names", .rule = RULE_ON,
          .instead = "name columns by AS, or use the parameter 'qualify_columns'" },
        { "shrink_memory", .rule = RULE_DOES },
        { "soft_heap_limit", .rule = RULE_TUNES, .answer = "soft_heap_limit" },
        { "stats", .rule = RULE_READS, .shows_data = true },
        { "synchronous", .first = FIRST_READS, .rule = RULE_TUNES },
        { "table_info", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "table_list", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_SCHEMA },
        { "table_xinfo", .first = FIRST_READS_NAMED, .rule = RULE_READS, .check = COMMIT_CHECKS_ROWS },
        { "temp_store", .rule = RULE_TUNES },
        { "temp_store_directory", .rule = RULE_TUNES },
        { "threads", .rule = RULE_TUNES, .answer = "threads" },
        { "trusted_schema", .rule = RULE_TUNES },
        { "user_version", .first = FIRST_STORES, .rule = RULE_STORES, .check = COMMIT_CHECKS_ROWS },
        { "wal_autocheckpoint", .rule = RULE_TUNES, .answer = "wal_autocheckpoint" },
        { "wal_checkpoint", .rule = RULE_DOES, .answer = "SELECT 0 AS busy, 0 AS log, 0 AS checkpointed" },
        { "writable_schema", .rule = RULE_OFF, .instead = "use ALTER TABLE; for a dump with virtual tables, /db/load" },
};

enum { PRAGMA_COUNT = sizeof pragmas / sizeof pragmas[0] };

static size_t find(const char *name) {
        for (size_t i = 0; i < PRAGMA_COUNT; i++)
                if (strcasecmp(name, pragmas[i].name) == 0)
                        return i;
        return PRAGMA_COUNT;
}

bool pragma_is_known(const char *name) { return find(name) < PRAGMA_COUNT; }

bool pragma_shows_no_data(const char *name) {
        const size_t place = find(name);
        return place < PRAGMA_COUNT && !pragmas[place].shows_data && pragmas[place].rule != RULE_DOES;
}

pragma_of_first pragma_first(const char *name) {
        const size_t place = find(name);
        return place < PRAGMA_COUNT ? pragmas[place].first : FIRST_REFUSED;
}

commit_check pragma_commit_check(const char *name) {
        const size_t place = find(name);
        return place < PRAGMA_COUNT ? pragmas[place].check : COMMIT_CHECKS_NOTHING;
}

const char *pragma_of_setting(request_setting setting) {
        for (size_t i = 0; i < PRAGMA_COUNT; i++)
                if (pragmas[i].rule == RULE_SETS && pragmas[i].setting == setting)
                        return pragmas[i].name;
        return "";
}

/* Before version 0.7, -1 and 256 were on, and 0x1 was off. */
static bool is_on(const char *value, uint32_t level) {
        if (level >= SQL_RULES_0_7)
                return sql_pragma_boolean(rq_bytes_text(value)) == SQL_BOOLEAN_ON;
        return strcasecmp(value, "on") == 0 || strcasecmp(value, "yes") == 0 || strcasecmp(value, "true") == 0 ||
               atoi(value) != 0;
}

/* UTF8 is UTF-8. */
static bool is_word(const char *value, const char *word) {
        return strcasecmp(value, word) == 0 || (strcmp(word, "UTF-8") == 0 && strcasecmp(value, "UTF8") == 0);
}

static pragma_verdict pass_word(size_t i) {
        pragma_verdict v = { .act = PRAGMA_PASS };
        if (pragmas[i].answer != NULL)
                (void) snprintf(v.text, sizeof v.text, "SELECT '%s' AS %s", pragmas[i].word, pragmas[i].answer);
        return v;
}

static pragma_verdict pass_number(size_t i, const char *value) {
        pragma_verdict v = { .act = PRAGMA_PASS };
        if (pragmas[i].answer != NULL)
                (void) snprintf(v.text, sizeof v.text, "SELECT %lld AS %s", strtoll(value, NULL, 10),
                                pragmas[i].answer);
        return v;
}

static pragma_verdict deny(size_t i, const char *value) {
        pragma_verdict v = { .act = PRAGMA_DENY };
        (void) snprintf(v.text, sizeof v.text, "PRAGMA %s=%.20s is not available: %s", pragmas[i].name, value,
                        pragmas[i].instead);
        return v;
}

/* A read can defer foreign keys, and choose the database's own enforcement. Its session remembers both. */
static pragma_verdict set(size_t i, const char *value, bool on, bool reads, bool foreign_keys) {
        pragma_verdict v = { .act = PRAGMA_SET, .setting = pragmas[i].setting, .on = on };
        if (!reads || v.setting == SETTING_DEFER_FOREIGN_KEYS ||
            (v.setting == SETTING_FOREIGN_KEYS && on == foreign_keys))
                return v;
        if (v.setting != SETTING_FOREIGN_KEYS && !on)
                return (pragma_verdict) { .act = PRAGMA_PASS };
        v.act = PRAGMA_DENY;
        (void) snprintf(v.text, sizeof v.text,
                        "PRAGMA %s=%.20s holds until its request ends, and changes no read: send it to /db/execute, in "
                        "one request with the statements that it is for, or use the parameter 'session'",
                        pragmas[i].name, value);
        return v;
}

pragma_verdict pragma_judge(const char *name, const char *value, bool reads, bool foreign_keys, uint32_t level) {
        const size_t i = find(name);
        if (i == PRAGMA_COUNT)
                return (pragma_verdict) { .act = PRAGMA_PASS };
        if (pragmas[i].rule == RULE_DOES) {
                pragma_verdict v = { .act = PRAGMA_PASS };
                (void) snprintf(v.text, sizeof v.text, "%s", pragmas[i].answer != NULL ? pragmas[i].answer : "");
                return v;
        }
        if (value == NULL)
                return (pragma_verdict) { .act = PRAGMA_RUN };
        switch (pragmas[i].rule) {
        case RULE_READS:
                if (pragmas[i].instead == NULL)
                        return (pragma_verdict) { .act = PRAGMA_RUN };
                pragma_verdict v = { .act = PRAGMA_DENY };
                (void) snprintf(v.text, sizeof v.text, "PRAGMA %s can't be set, only read", pragmas[i].name);
                return v;
        case RULE_STORES:
                return (pragma_verdict) { .act = reads ? PRAGMA_DENY : PRAGMA_RUN, .is_write = true,
                                         .text = "attempt to change database via query operation" };
        case RULE_SETS:
                return set(i, value, is_on(value, level), reads, foreign_keys);
        case RULE_OFF:
                return is_on(value, level) ? deny(i, value) : pass_number(i, "0");
        case RULE_ON:
                return is_on(value, level) ? (pragma_verdict) { .act = PRAGMA_PASS } : deny(i, value);
        case RULE_WORD:
                return is_word(value, pragmas[i].word) ? pass_word(i) : deny(i, value);
        case RULE_TUNES:
        case RULE_DOES:
                break;
        }
        return pass_number(i, value);
}

/* --- in a text ------------------------------------------------------------------- */

static bool is_sign(sql_token t, uint8_t sign) { return t.kind == SQL_TOKEN_OTHER && t.text.data[0] == sign; }

static bool is_nonzero_hex(rq_bytes value) {
        if (value.size < 2 || strncasecmp((const char *) value.data, "0x", 2) != 0)
                return false;
        size_t at = 2;
        while (at < value.size && value.data[at] == '0')
                at++;
        return at < value.size;
}

/* Below SQL_RULES_0_7. at: after PRAGMA. */
static bool was_disallowed(rq_bytes sql, size_t at, uint32_t level) {
        sql_token name = sql_text_next_token(sql, &at);
        sql_token next = sql_text_next_token(sql, &at);
        if (is_sign(next, '.')) {
                name = sql_text_next_token(sql, &at);
                next = sql_text_next_token(sql, &at);
        }
        if (!is_sign(next, '=') && !is_sign(next, '('))
                return false;
        char value[16] = "";
        next = sql_text_next_token(sql, &at);
        if (next.text.size > 0 && next.text.size < sizeof value)
                memcpy(value, next.text.data, next.text.size);
        if (sql_token_is(name, "journal_mode"))
                return strcasecmp(value, "wal") != 0;
        if (is_sign(next, '+'))
                next = sql_text_next_token(sql, &at);
        return sql_token_is(name, "query_only") &&
               (is_on(value, level) || (level >= SQL_RULES_0_6 && is_nonzero_hex(next.text)));
}

static bool is_disallowed(rq_bytes sql) {
        sql_pragma pragma;
        return sql_pragma_read(sql, &pragma) && sql_pragma_is_disallowed(&pragma);
}

/* Behind the semicolon that ends the statement; no trigger's. */
static rq_bytes behind(rq_bytes sql) {
        size_t at = 0;
        sql_token t;
        do
                t = sql_text_next_token(sql, &at);
        while (t.kind == SQL_TOKEN_WORD || t.kind == SQL_TOKEN_OTHER);
        return t.kind == SQL_TOKEN_END ? (rq_bytes) {0} : rq_bytes_of(sql.data + at, sql.size - at);
}

static bool mentions_pragma(rq_bytes sql) {
        for (size_t i = 0; i + 6 <= sql.size; i++)
                if ((sql.data[i] | 0x20) == 'p' && strncasecmp((const char *) sql.data + i, "pragma", 6) == 0)
                        return true;
        return false;
}

bool pragmas_refuse_request(rq_bytes sql, uint32_t level) {
        if (!mentions_pragma(sql))
                return false; /* nearly every text ends here */
        for (rq_bytes rest = sql_start(sql); rest.size > 0 && rest.data[0] != '\0'; rest = sql_start(rest)) {
                size_t at = 0;
                sql_token word = sql_text_next_token(rest, &at);
                while (sql_token_is(word, "explain") || sql_token_is(word, "query") || sql_token_is(word, "plan"))
                        word = sql_text_next_token(rest, &at);
                if (sql_token_is(word, "pragma") &&
                    (level < SQL_RULES_0_7
                             ? was_disallowed(rest, at, level)
                             : is_disallowed(rq_bytes_of(word.text.data, word.text.size + rest.size - at))))
                        return true;
                rest = behind(rest);
        }
        return false;
}

bool pragmas_only(rq_bytes sql) {
        for (rq_bytes rest = sql_start(sql); rest.size > 0 && rest.data[0] != '\0'; rest = sql_start(rest)) {
                size_t at = 0;
                if (!sql_token_is(sql_text_next_token(rest, &at), "pragma"))
                        return false;
                rest = behind(rest);
        }
        return true;
}
