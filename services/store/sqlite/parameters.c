#include "sqlite/parameters.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "record.h"

enum { VARIABLES_MAX = 32766 }; /* as sqlite/connection.c limits them */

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

static bool begins_with_letter(rq_bytes name) {
        uint8_t c = name.data[0];
        return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c >= 0x80;
}

static void mark(uint8_t *bound, int index) { bound[index / 8] |= (uint8_t) (1u << index % 8); }
static bool is_marked(const uint8_t *bound, int index) { return (bound[index / 8] & 1u << index % 8) != 0; }

static int bind_named(sqlite3_stmt *stmt, rq_bytes name, const Rq__Value *value, uint8_t *bound,
                      char problem[static PARAMETER_PROBLEM_BYTES]) {
        char prefixed[PARAMETER_PROBLEM_BYTES / 2];
        if (!begins_with_letter(name)) {
                (void) snprintf(problem, PARAMETER_PROBLEM_BYTES, "name \"%.*s\" does not begin with a letter",
                                (int) (name.size > 100 ? 100 : name.size), (const char *) name.data);
                return SQLITE_OK;
        }
        if (name.size + 2 > sizeof prefixed || memchr(name.data, '\0', name.size) != NULL)
                return SQLITE_OK; /* no statement has a parameter of this name, so it is ignored, as unknown ones are */
        memcpy(prefixed + 1, name.data, name.size);
        prefixed[name.size + 1] = '\0';
        for (const char *prefix = ":@$"; *prefix != '\0'; prefix++) {
                prefixed[0] = *prefix;
                int index = sqlite3_bind_parameter_index(stmt, prefixed);
                int rc = index > 0 ? bind_value(stmt, index, value) : SQLITE_OK;
                if (rc != SQLITE_OK)
                        return rc;
                if (index > 0)
                        mark(bound, index);
        }
        return SQLITE_OK;
}

static rq_bytes name_of(const Rq__Parameter *p) { return rq_bytes_of(p->name.data, p->name.len); }

/* Binds the parameters with a name, which are for the whole text. */
static int bind_names(sqlite3_stmt *stmt, const parameter_cursor *cursor, uint8_t *bound,
                      char problem[static PARAMETER_PROBLEM_BYTES]) {
        int rc = SQLITE_OK;
        for (size_t i = 0; i < cursor->count && rc == SQLITE_OK && problem[0] == '\0'; i++)
                if (cursor->parameters[i]->name.len > 0)
                        rc = bind_named(stmt, name_of(cursor->parameters[i]), cursor->parameters[i]->value, bound,
                                        problem);
        return rc;
}

static void say_not_enough(size_t wanted, size_t got, char problem[static PARAMETER_PROBLEM_BYTES]) {
        (void) snprintf(problem, PARAMETER_PROBLEM_BYTES, "not enough args to execute query: want %zu got %zu", wanted,
                        got);
}

/* Binds by the rules of version 0.1: a name that is missing is NULL, if there are enough values. */
static int bind_by_old_rules(sqlite3_stmt *stmt, parameter_cursor *cursor, size_t wanted, uint8_t *bound,
                             char problem[static PARAMETER_PROBLEM_BYTES]) {
        size_t got = cursor->count - cursor->at;
        if (got < wanted) {
                say_not_enough(wanted, got, problem);
                return SQLITE_OK;
        }
        int rc = SQLITE_OK;
        for (size_t i = 0; i < wanted && rc == SQLITE_OK; i++) {
                const Rq__Parameter *p = cursor->parameters[cursor->at + i];
                if (p->name.len == 0)
                        rc = bind_value(stmt, (int) i + 1, p->value);
        }
        if (rc == SQLITE_OK)
                rc = bind_names(stmt, cursor, bound, problem);
        cursor->at += wanted;
        return rc;
}

/* The next parameter without a name; NULL: there is none left. */
static const Rq__Parameter *next_without_name(parameter_cursor *cursor) {
        while (cursor->at < cursor->count && cursor->parameters[cursor->at]->name.len > 0)
                cursor->at++;
        return cursor->at < cursor->count ? cursor->parameters[cursor->at++] : NULL;
}

static int bind(sqlite3_stmt *stmt, parameter_cursor *cursor, size_t wanted, uint8_t *bound,
                char problem[static PARAMETER_PROBLEM_BYTES]) {
        const size_t got = cursor->count - cursor->at;
        int rc = bind_names(stmt, cursor, bound, problem);
        for (int i = 1; i <= (int) wanted && rc == SQLITE_OK && problem[0] == '\0'; i++) {
                if (is_marked(bound, i))
                        continue;
                const Rq__Parameter *p = next_without_name(cursor);
                const char *name = sqlite3_bind_parameter_name(stmt, i);
                if (p != NULL)
                        rc = bind_value(stmt, i, p->value);
                else if (name != NULL && name[0] != '?')
                        (void) snprintf(problem, PARAMETER_PROBLEM_BYTES, "the parameter %.200s has no value", name);
                else
                        say_not_enough(wanted, got, problem);
        }
        return rc;
}

rq_err parameters_bind(sqlite3_stmt *stmt, parameter_cursor *cursor, uint32_t level,
                       char problem[static PARAMETER_PROBLEM_BYTES]) {
        uint8_t bound[VARIABLES_MAX / 8 + 1];
        size_t wanted = (size_t) sqlite3_bind_parameter_count(stmt);
        rq_assert(wanted <= VARIABLES_MAX);
        problem[0] = '\0';
        memset(bound, 0, wanted / 8 + 1);
        int rc = level < SQL_RULES_0_2 ? bind_by_old_rules(stmt, cursor, wanted, bound, problem)
                                     : bind(stmt, cursor, wanted, bound, problem);
        if (rc == SQLITE_NOMEM)
                return RQ_ENOMEM;
        if (rc != SQLITE_OK && problem[0] == '\0')
                (void) snprintf(problem, PARAMETER_PROBLEM_BYTES, "%s", sqlite3_errstr(rc));
        return RQ_OK;
}
