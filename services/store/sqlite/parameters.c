#include "sqlite/parameters.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/parameter_name.h"

enum { VARIABLES_MAX = 32766 }; /* as sqlite/connection.c limits them */
enum { LETTER_NAME_BYTES_MAX = 126 };

static int bind_value(sqlite3_stmt *stmt, int index, const Rq__Value *value) {
        /* SQLITE_STATIC: the request's bytes outlive the run, and the release of the statement
         * clears the bindings. */
        switch (value == NULL ? RQ__VALUE__KIND__NOT_SET : value->kind_case) {
        case RQ__VALUE__KIND_INTEGER:
                return sqlite3_bind_int64(stmt, index, value->integer);
        case RQ__VALUE__KIND_REAL:
                return sqlite3_bind_double(stmt, index, value->real);
        case RQ__VALUE__KIND_TEXT:
                return sqlite3_bind_text64(stmt, index, value->text.len > 0 ? (const char *) value->text.data : "",
                                           value->text.len, SQLITE_STATIC, SQLITE_UTF8);
        case RQ__VALUE__KIND_BLOB:
                if (value->blob.len == 0)
                        return sqlite3_bind_zeroblob(stmt, index, 0);
                return sqlite3_bind_blob64(stmt, index, value->blob.data, value->blob.len, SQLITE_STATIC);
        default:
                return sqlite3_bind_null(stmt, index);
        }
}

/* The binding of one statement. */
typedef struct binding {
        sqlite3_stmt *stmt;
        parameter_cursor *cursor;
        size_t wanted, named;  /* its parameters, and how many of them have got a value by name */
        uint8_t *is_named;     /* a bit for each */
        rq_buf key;            /* for look_up() */
        char *problem;
        int rc;                /* the first failure */
} binding;

static bool is_good(const binding *b) { return b->rc == SQLITE_OK && b->problem[0] == '\0'; }
static bool is_named(const binding *b, int index) { return (b->is_named[index / 8] & 1u << index % 8) != 0; }
static rq_bytes name_of(const Rq__Parameter *p) { return rq_bytes_of(p->name.data, p->name.len); }

/* The index of the parameter with this prefix and name; 0: there is none. */
static int look_up(binding *b, rq_bytes prefix, rq_bytes name) {
        b->key.size = 0;
        if (rq_buf_append_bytes(&b->key, prefix) < 0 || rq_buf_append_bytes(&b->key, name) < 0 ||
            rq_buf_append(&b->key, "", 1) < 0) {
                b->rc = SQLITE_NOMEM;
                return 0;
        }
        const char *key = (const char *) b->key.data;
        return strlen(key) + 1 == b->key.size ? sqlite3_bind_parameter_index(b->stmt, key) : 0;
}

static void bind_named(binding *b, int index, const Rq__Value *value) {
        if (index == 0 || !is_good(b))
                return;
        b->rc = bind_value(b->stmt, index, value);
        b->named += !is_named(b, index);
        b->is_named[index / 8] |= (uint8_t) (1u << index % 8);
}

/* Below SQL_RULES_0_7, a value's name has no prefix, and a long one is ignored. */
static void bind_letter_names(binding *b) {
        for (size_t i = 0; i < b->cursor->count && is_good(b); i++) {
                const Rq__Parameter *p = b->cursor->parameters[i];
                const rq_bytes name = name_of(p);
                if (name.size > 0 && !parameter_name_begins_with_letter(name))
                        (void) snprintf(b->problem, PARAMETER_PROBLEM_BYTES,
                                        "name \"%.*s\" does not begin with a letter",
                                        (int) (name.size > 100 ? 100 : name.size), (const char *) name.data);
                else if (name.size > 0 && name.size <= LETTER_NAME_BYTES_MAX)
                        for (const char *prefix = ":@$"; *prefix != '\0'; prefix++)
                                bind_named(b, look_up(b, rq_bytes_of(prefix, 1), name), p->value);
        }
}

/* Returns whether the statement has that parameter. It keeps a value that it has. */
static bool offer(binding *b, rq_bytes prefix, rq_bytes name, const Rq__Value *value) {
        const int index = look_up(b, prefix, name);
        if (!is_named(b, index))
                bind_named(b, index, value);
        return index != 0;
}

/* Next to $1, ?1 is a position, and may be meant for a value without a name. */
static void offer_with_any_prefix(binding *b, rq_bytes name, const Rq__Value *value) {
        bool is_found = false;
        for (const char *prefix = ":@$#"; *prefix != '\0'; prefix++)
                is_found |= offer(b, rq_bytes_of(prefix, 1), name, value);
        if (!is_found)
                (void) offer(b, rq_bytes_text("?"), name, value);
}

/* The parameter $a takes the value named "$a", or else "a", or else ":a" and the like. Of equals, the last counts. */
static void bind_names(binding *b) {
        enum { SAME_NAME, NO_PREFIX, OTHER_PREFIX, MATCH_COUNT };
        for (int match = 0; match < MATCH_COUNT; match++) {
                for (size_t i = b->cursor->count; i-- > 0 && b->named < b->wanted && is_good(b);) {
                        const Rq__Parameter *p = b->cursor->parameters[i];
                        const rq_bytes name = name_of(p), bare = parameter_name_bare(name);
                        if (match == SAME_NAME && bare.size < name.size)
                                (void) offer(b, (rq_bytes) {0}, name, p->value);
                        else if (match == NO_PREFIX && name.size > 0)
                                offer_with_any_prefix(b, name, p->value);
                        else if (match == OTHER_PREFIX && bare.size < name.size)
                                offer_with_any_prefix(b, bare, p->value);
                }
        }
}

static void say_not_enough(binding *b, size_t got) {
        (void) snprintf(b->problem, PARAMETER_PROBLEM_BYTES, "not enough args to execute query: want %zu got %zu",
                        b->wanted, got);
}

/* Binds by the rules of version 0.1: a name that is missing is NULL, if there are enough values. */
static void bind_by_old_rules(binding *b) {
        parameter_cursor *cursor = b->cursor;
        if (cursor->count - cursor->at < b->wanted) {
                say_not_enough(b, cursor->count - cursor->at);
                return;
        }
        for (size_t i = 0; i < b->wanted && is_good(b); i++) {
                const Rq__Parameter *p = cursor->parameters[cursor->at + i];
                if (p->name.len == 0)
                        b->rc = bind_value(b->stmt, (int) i + 1, p->value);
        }
        bind_letter_names(b);
        cursor->at += b->wanted;
}

/* The next parameter without a name; NULL: there is none left. */
static const Rq__Parameter *next_without_name(parameter_cursor *cursor) {
        while (cursor->at < cursor->count && cursor->parameters[cursor->at]->name.len > 0)
                cursor->at++;
        return cursor->at < cursor->count ? cursor->parameters[cursor->at++] : NULL;
}

/* Gives the values without a name to the parameters that are left. */
static void bind_positions(binding *b) {
        const size_t got = b->cursor->count - b->cursor->at;
        for (int i = 1; i <= (int) b->wanted && is_good(b); i++) {
                if (is_named(b, i))
                        continue;
                const Rq__Parameter *p = next_without_name(b->cursor);
                const char *name = p == NULL ? sqlite3_bind_parameter_name(b->stmt, i) : NULL;
                if (p != NULL)
                        b->rc = bind_value(b->stmt, i, p->value);
                else if (name != NULL && name[0] != '?')
                        (void) snprintf(b->problem, PARAMETER_PROBLEM_BYTES, "the parameter %.200s has no value", name);
                else
                        say_not_enough(b, got);
        }
}

static void check_surplus(binding *b) {
        size_t left = 0;
        while (next_without_name(b->cursor) != NULL)
                left++;
        if (left > 0)
                (void) snprintf(b->problem, PARAMETER_PROBLEM_BYTES,
                                "too many values: the SQL has no parameter for the last %zu. Write one ? for each. "
                                "To send several statements, list each by itself: [\"SQL\", \"SQL\"]", left);
}

rq_err parameters_bind(sqlite3_stmt *stmt, parameter_cursor *cursor, sql_rules rules,
                       char problem[static PARAMETER_PROBLEM_BYTES]) {
        uint8_t bits[VARIABLES_MAX / 8 + 1];
        binding b = { .stmt = stmt, .cursor = cursor, .wanted = (size_t) sqlite3_bind_parameter_count(stmt),
                      .is_named = bits, .problem = problem };
        rq_assert(b.wanted <= VARIABLES_MAX);
        problem[0] = '\0';
        memset(bits, 0, b.wanted / 8 + 1);
        if (!rules.values_span_statements) {
                bind_by_old_rules(&b);
        } else {
                (rules.binds_all_names ? bind_names : bind_letter_names)(&b);
                bind_positions(&b);
                if (cursor->is_last && cursor->at < cursor->count && is_good(&b) && rules.surplus_values_fail)
                        check_surplus(&b);
        }
        rq_buf_done(&b.key);
        if (b.rc == SQLITE_NOMEM)
                return RQ_ENOMEM;
        if (b.rc != SQLITE_OK && problem[0] == '\0')
                (void) snprintf(problem, PARAMETER_PROBLEM_BYTES, "%s", sqlite3_errstr(b.rc));
        return RQ_OK;
}
