#include "words.h"

#include <ctype.h>
#include <glob.h>
#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/sql_split.h"
#include "client/show/text.h"
#include "client/sql/node_sql.h"
#include "core/sql_context.h"
#include "interpreter/commands.h"

static const char *const of_sql[] = {
        "ALTER", "ANALYZE", "AND", "AS", "ASC", "BEGIN", "BETWEEN", "BY", "CASE", "CAST", "CHECK", "COLLATE", "COLUMN",
        "COMMIT", "CONCURRENT", "CONFLICT", "CONSTRAINT", "COUNT", "CREATE", "CROSS", "DEFAULT", "DELETE", "DESC",
        "DISTINCT", "DO", "DROP", "ELSE", "END", "EXCEPT", "EXCLUSIVE", "EXISTS", "EXPLAIN", "FILTER", "FOREIGN",
        "FROM", "GLOB", "GROUP", "HAVING", "IMMEDIATE", "IN", "INDEX", "INSERT", "INTERSECT", "INTO", "IS", "ISNULL",
        "JOIN", "KEY", "LEFT", "LIKE", "LIMIT", "NOT", "NOTHING", "NOTNULL", "NULL", "OFFSET", "ON", "OR", "ORDER",
        "OVER", "PARTITION", "PLAN", "PRAGMA", "PRIMARY", "QUERY", "RECURSIVE", "REFERENCES", "REINDEX", "RENAME",
        "REPLACE", "RETURNING", "ROLLBACK", "SELECT", "SET", "STRICT", "TABLE", "THEN", "TRIGGER", "UNION", "UNIQUE",
        "UPDATE", "USING", "VALUES", "VIEW", "VIRTUAL", "WHEN", "WHERE", "WINDOW", "WITH", "WITHOUT",
};

static const char *const functions[] = {
        "abs", "avg", "coalesce", "date", "datetime", "dense_rank", "first_value", "format", "group_concat", "hex",
        "ifnull", "iif", "instr", "json", "json_array", "json_each", "json_extract", "json_group_array",
        "json_group_object", "json_object", "julianday", "lag", "last_value", "lead", "length", "lower", "ltrim",
        "max", "min", "nullif", "printf", "quote", "random", "rank", "round", "row_number", "rtrim", "strftime",
        "substr", "sum", "time", "total", "trim", "typeof", "unixepoch", "upper",
};

static bool begins(const char *name, rq_bytes word) {
        return strncasecmp(name, (const char *) word.data, word.size) == 0;
}

static void add(rq_buf *words, const char *name) { (void) rq_buf_append(words, name, strlen(name) + 1); }

/* In the case in which it was begun. */
static void add_sql_word(rq_buf *words, const char *name, rq_bytes word) {
        char text[32];
        size_t i = 0;
        const bool small = word.size > 0 && islower(word.data[word.size - 1]);
        for (; name[i] != '\0'; i++)
                text[i] = (char) (small ? tolower((unsigned char) name[i]) : toupper((unsigned char) name[i]));
        text[i] = '\0';
        add(words, text);
}

/* A name that would have to be quoted, or would steer the terminal, isn't offered. */
static bool is_plain(rq_bytes name) {
        bool plain = name.size > 0 && !isdigit(name.data[0]);
        while (plain && name.size > 0) {
                uint32_t c;
                const size_t size = text_character(name, &c, &plain);
                plain = plain && (c >= 0x80 || isalnum((int) c) || c == '_');
                name = rq_bytes_of(name.data + size, name.size - size);
        }
        return plain;
}

enum { NAMES_S = 30, NAMES_WAIT_MS = 2000 }; /* how long names are good, and how long Tab may take */

enum { IS_TABLE = 1, IS_COLUMN = 2 }; /* the signs */

/* Asks the node after each change of the schema that was made here, and from time to time. */
static void learn_names(known_words *w) {
        static const char query[] =
                "SELECT m.name, c.name FROM sqlite_master m LEFT JOIN pragma_table_info(m.name) c WHERE m.type IN "
                "('table', 'view') AND m.name NOT LIKE 'sqlite~_%' ESCAPE '~' ORDER BY m.name, c.cid LIMIT 20000";
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        if (w->known && w->version == w->session->schema_version && time(NULL) - w->asked < NAMES_S)
                return;
        w->names.size = 0;
        w->known = true;
        w->version = w->session->schema_version;
        w->asked = time(NULL);
        const long limit = w->session->http.timeout_ms;
        w->session->http.timeout_ms = NAMES_WAIT_MS;
        const json_value *values = json_member(node_sql_read(w->session, rq_bytes_text(query), true, &answer, &tree),
                                               "values");
        w->session->http.timeout_ms = limit;
        rq_bytes table = {0};
        for (const json_value *row = values != NULL ? values->first : NULL; row != NULL; row = row->next) {
                const json_value *column = row->first != NULL ? row->first->next : NULL;
                if (column == NULL)
                        continue;
                if (!rq_bytes_equal(table, row->first->text))
                        (void) rq_buf_printf(&w->names, "%c%.*s%c", IS_TABLE, (int) row->first->text.size,
                                             (const char *) row->first->text.data, '\0');
                table = row->first->text;
                if (column->kind == JSON_STRING)
                        (void) rq_buf_printf(&w->names, "%c%.*s%c", IS_COLUMN, (int) column->text.size,
                                             (const char *) column->text.data, '\0');
        }
}

enum { OFFERED_MAX = 1000 };

/* Many tables have a column of the same name. */
static void add_once(rq_buf *words, const char *name, rq_bytes word) {
        size_t count = 0;
        if (!begins(name, word) || !is_plain(rq_bytes_text(name)))
                return;
        for (size_t at = 0; at < words->size; at += strlen((const char *) words->data + at) + 1, count++)
                if (strcasecmp((const char *) words->data + at, name) == 0)
                        return;
        if (count < OFFERED_MAX)
                add(words, name);
}

static bool is_same(rq_bytes a, const char *b) {
        return a.size == strlen(b) && strncasecmp((const char *) a.data, b, a.size) == 0;
}

/* Whether the statement names the table, and by the name of owner, if that isn't empty. */
static bool is_named(const sql_context *c, rq_bytes owner, const char *table) {
        if (is_same(owner, table))
                return true;
        for (size_t i = 0; i < c->table_count; i++)
                if (is_same(c->tables[i].name, table) && (owner.size == 0 || (owner.size == c->tables[i].other.size &&
                    strncasecmp((const char *) owner.data, (const char *) c->tables[i].other.data, owner.size) == 0)))
                        return true;
        return false;
}

/* Columns of the tables that c names, or of all if it is NULL. Returns whether there is such a table. */
static bool add_columns(const known_words *w, const sql_context *c, rq_bytes word, rq_buf *to) {
        bool named = false, any = false;
        for (size_t at = 0; at < w->names.size; at += strlen((const char *) w->names.data + at) + 1) {
                const char *name = (const char *) w->names.data + at;
                if (name[0] == IS_TABLE)
                        named = c == NULL || is_named(c, c->owner, name + 1);
                else if (named)
                        add_once(to, name + 1, word);
                any |= named;
        }
        return any;
}

static void add_tables(known_words *w, rq_bytes word, rq_buf *to) {
        learn_names(w);
        for (size_t at = 0; at < w->names.size; at += strlen((const char *) w->names.data + at) + 1)
                if (w->names.data[at] == IS_TABLE)
                        add_once(to, (const char *) w->names.data + at + 1, word);
}

static void add_files(rq_bytes word, rq_buf *to) {
        RQ_CLEANUP(rq_freep) char *pattern = NULL;
        glob_t found = {0};
        if (asprintf(&pattern, "%.*s*", (int) word.size, (const char *) word.data) < 0)
                return;
        if (glob(pattern, GLOB_MARK, NULL, &found) == 0)
                for (size_t i = 0; i < found.gl_pathc; i++)
                        add(to, found.gl_pathv[i]);
        globfree(&found);
}

/* number: which word of the command it is. */
static void add_choices(known_words *w, const char *choices, size_t number, rq_bytes word, rq_buf *to) {
        const char *second = strstr(choices, " TABLE");
        if (strncmp(choices, "FILE", 4) == 0 && (second == NULL || number < 2)) {
                add_files(word, to);
                return;
        }
        if (second != NULL || strcmp(choices, "TABLE") == 0) {
                add_tables(w, word, to);
                return;
        }
        for (size_t size; *choices != '\0'; choices += size + (choices[size] == ' ')) {
                size = strcspn(choices, " ");
                if (size >= word.size && begins(choices, word) && rq_buf_append(to, choices, size) == RQ_OK)
                        (void) rq_buf_append(to, "", 1);
        }
}

static void complete_command(known_words *w, rq_bytes before, rq_bytes word, rq_buf *to) {
        char name[32];
        size_t number = 0;
        if (before.size == word.size) {
                command_add_names(to, word);
                return;
        }
        (void) snprintf(name, sizeof name, "%.*s", (int) before.size, (const char *) before.data);
        name[strcspn(name, " \t")] = '\0';
        const command *c = command_named(name);
        for (size_t i = 1; i <= before.size - word.size; i++)
                number += isspace(before.data[i - 1]) && (i == before.size || !isspace(before.data[i]));
        if (c != NULL && c->choices != NULL)
                add_choices(w, c->choices, number, word, to);
}

static void complete_sql(known_words *w, const sql_context *c, rq_bytes word, rq_buf *to) {
        if (c->is_text)
                return;
        learn_names(w);
        if (c->owner.size > 0) {
                (void) add_columns(w, c, word, to);
                return;
        }
        for (size_t i = 0; word.size > 0 && !c->wants_table && i < sizeof of_sql / sizeof of_sql[0]; i++)
                if (begins(of_sql[i], word))
                        add_sql_word(to, of_sql[i], word);
        for (size_t i = 0; word.size > 0 && !c->wants_table && i < sizeof functions / sizeof functions[0]; i++)
                if (begins(functions[i], word))
                        add_sql_word(to, functions[i], word);
        const bool names_known = !c->wants_table && add_columns(w, c, word, to);
        add_tables(w, word, to);
        if (!c->wants_table && !names_known)
                (void) add_columns(w, NULL, word, to);
}

void words_complete(void *arg, rq_bytes line, size_t cursor, rq_bytes word, rq_buf *ret_words) {
        known_words *w = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (w->begun != NULL && rq_buf_append_bytes(&text, rq_buf_bytes(w->begun)) < 0)
                return;
        sql_split scan = {0};
        const bool has_begun = sql_split_next(&scan, rq_buf_bytes(&text)) == 0 && sql_split_is_open(&scan);
        if (!has_begun && line.size > 0 && (line.data[0] == '.' || line.data[0] == '\\')) {
                complete_command(w, rq_bytes_of(line.data, cursor), word, ret_words);
                return;
        }
        if (rq_buf_append_bytes(&text, line) < 0)
                return;
        const sql_context c = sql_context_at(rq_buf_bytes(&text), text.size - line.size + cursor - word.size);
        complete_sql(w, &c, word, ret_words);
}

void words_done(known_words *w) { rq_buf_done(&w->names); }
