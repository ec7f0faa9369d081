#include "core/sql_ddl.h"

#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "base/cleanup.h"
#include "core/sql_start.h"
#include "core/sql_text.h"

typedef struct parser {
        rq_bytes sql;
        size_t at;
        bool out_of_memory;
} parser;

/* A quoted word is a name, never a keyword. */
static bool accept(parser *p, const char *keyword) {
        const size_t start = sql_scan_skip_blanks(p->sql, p->at);
        size_t end = start;
        const sql_token token = sql_text_next_token(p->sql, &end);
        const bool is_match = sql_scan_is_word((uint8_t) keyword[0])
                                      ? sql_token_is(token, keyword) && token.text.data == p->sql.data + start
                                      : token.kind != SQL_TOKEN_END && p->sql.data[start] == (uint8_t) keyword[0];
        if (is_match)
                p->at = end;
        return is_match;
}

char *sql_ddl_read_name(rq_bytes sql, size_t *at) {
        const size_t start = sql_scan_skip_blanks(sql, *at);
        const rq_bytes text = sql_text_next_token(sql, at).text;
        const bool has_escapes = text.size > 0 && text.data != sql.data + start && sql.data[start] != '[';
        char *name = calloc(text.size + 1, 1);
        for (size_t from = 0, to = 0; name != NULL && from < text.size; from++, to++) {
                name[to] = (char) text.data[from];
                from += has_escapes && text.data[from] == sql.data[start];
        }
        return name;
}

rq_err sql_ddl_mentions(rq_bytes sql, const char *name, bool *ret_found) {
        bool found = false;
        for (size_t at = 0, start = 0; !found && sql_text_next_token(sql, &at).kind != SQL_TOKEN_END; start = at) {
                char *word = sql_ddl_read_name(sql, &start);
                if (word == NULL)
                        return RQ_ENOMEM;
                found = strcasecmp(word, name) == 0;
                free(word);
        }
        *ret_found = found;
        return RQ_OK;
}

static uint64_t read_as_of(const parser *p) {
        const size_t start = sql_scan_skip_blanks(p->sql, p->at), size = strlen(SQL_DDL_AS_OF);
        uint64_t index = 0;
        if (p->sql.size - start < size || memcmp(p->sql.data + start, SQL_DDL_AS_OF, size) != 0)
                return 0;
        for (size_t at = start + size; at < p->sql.size && isdigit(p->sql.data[at]); at++)
                index = index * 10 + (uint64_t) (p->sql.data[at] - '0');
        return index;
}

static char *read_name(parser *p) {
        char *name = sql_ddl_read_name(p->sql, &p->at);
        p->out_of_memory |= name == NULL;
        return name;
}

/* [IF [NOT] EXISTS] [schema.]table */
static char *read_table(parser *p) {
        const size_t start = p->at;
        if (accept(p, "IF")) {
                (void) accept(p, "NOT");
                if (!accept(p, "EXISTS"))
                        p->at = start;
        }
        char *name = read_name(p);
        if (!accept(p, "."))
                return name;
        free(name);
        return read_name(p);
}

static sql_ddl_kind read_alteration(parser *p, sql_ddl *ddl) {
        const sql_ddl_kind kind = accept(p, "RENAME") ? DDL_RENAME_COLUMN
                                  : accept(p, "ADD")  ? DDL_ADD_COLUMN
                                  : accept(p, "DROP") ? DDL_DROP_COLUMN
                                                      : DDL_OTHER;
        if (kind == DDL_OTHER || accept(p, "CONSTRAINT") || accept(p, "CHECK"))
                return DDL_OTHER;
        if (kind == DDL_RENAME_COLUMN && accept(p, "TO")) {
                ddl->new_name = read_name(p);
                return DDL_RENAME_TABLE;
        }
        (void) accept(p, "COLUMN");
        ddl->column = read_name(p);
        if (kind == DDL_RENAME_COLUMN) {
                (void) accept(p, "TO");
                ddl->new_name = read_name(p);
        }
        return kind;
}

rq_err sql_ddl_read(rq_bytes sql, sql_ddl *ret_ddl) {
        parser p = { .sql = sql };
        *ret_ddl = (sql_ddl) {0};
        while (accept(&p, ";"))
                continue;
        ret_ddl->as_of = read_as_of(&p);
        const bool alters = accept(&p, "ALTER"), drops = !alters && accept(&p, "DROP"),
                   creates = !alters && !drops && accept(&p, "CREATE");
        (void) accept(&p, "VIRTUAL");
        if ((!alters && !drops && !creates) || !accept(&p, "TABLE"))
                return RQ_OK;
        ret_ddl->table = read_table(&p);
        ret_ddl->kind = creates ? DDL_CREATE_TABLE : drops ? DDL_DROP_TABLE : read_alteration(&p, ret_ddl);
        ret_ddl->columns_at = creates && accept(&p, "(") ? p.at : 0;
        return p.out_of_memory ? RQ_ENOMEM : RQ_OK;
}

/* The constraints of a table follow its columns, and begin with a reserved word. */
rq_err sql_ddl_next_column(rq_bytes sql, sql_ddl *ddl) {
        parser p = { .sql = sql, .at = RQ_TAKE(ddl->columns_at, 0) };
        if (p.at == 0 || accept(&p, "CONSTRAINT") || accept(&p, "PRIMARY") || accept(&p, "UNIQUE") ||
            accept(&p, "CHECK") || accept(&p, "FOREIGN"))
                return RQ_ENOENT;
        free(RQ_TAKE(ddl->column, read_name(&p)));
        for (int depth = 0; depth >= 0 && ddl->columns_at == 0;) {
                if (accept(&p, "("))
                        depth++;
                else if (accept(&p, ","))
                        ddl->columns_at = depth == 0 ? p.at : 0;
                else if (accept(&p, ")") || sql_text_next_token(sql, &p.at).kind == SQL_TOKEN_END)
                        depth--;
        }
        return p.out_of_memory ? RQ_ENOMEM : RQ_OK;
}

/* ON is a reserved word, so no name before the table can be mistaken for it. */
static bool skip_to_table(parser *p) {
        while (!accept(p, "ON"))
                if (sql_text_next_token(p->sql, &p->at).kind == SQL_TOKEN_END)
                        return false;
        return true;
}

rq_err sql_ddl_read_subject(rq_bytes sql, char **ret_name) {
        parser p = { .sql = sql_start(sql) };
        char *name = NULL;
        const bool creates = accept(&p, "CREATE"), is_ddl = creates || accept(&p, "ALTER") || accept(&p, "DROP");
        (void) (accept(&p, "VIRTUAL") || accept(&p, "UNIQUE"));
        const bool is_table = accept(&p, "TABLE");
        if (is_ddl && (is_table || accept(&p, "VIEW") || (creates && skip_to_table(&p))))
                name = read_table(&p);
        if (p.out_of_memory || (is_table && accept(&p, "AS"))) {
                free(name);
                name = NULL;
        }
        if (p.out_of_memory)
                return RQ_ENOMEM;
        *ret_name = name;
        return RQ_OK;
}

void sql_ddl_done(sql_ddl *ddl) {
        free(ddl->table);
        free(ddl->column);
        free(ddl->new_name);
        *ddl = (sql_ddl) {0};
}
