#include "sqlite/statements.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "core/sql_3_40.h"
#include "core/sql_start.h"
#include "core/sql_text.h"
#include "core/sql_vector_index.h"
#include "record.h"
#include "sqlite/authorizer.h"
#include "sqlite/data_version.h"
#include "sqlite/extensions.h"
#include "sqlite/sqlite_memory.h"
#include "sqlite/sqlite_uses.h"
#include "sqlite/statement_cache.h"

enum {
        PIECE_BYTES          = 16 * 1024,
        /* The memory for preparing a statement, since views of views grow exponentially then. */
        PREPARE_BYTES_MAX    = 32 * 1024 * 1024,
        PREPARE_BYTES_FACTOR = 64, /* and so much more for each byte of its text */
        PREPARE_HIDE         = 0x40, /* a flag: packaging/sqlite/22-hidden-table.patch */
        PREPARE_CHECK_COPIES = 0x08, /* a flag: packaging/sqlite/36-copied-names.patch */
};

struct statements {
        sqlite3 *db;
        authorizer authorizer;
        statement_cache cache;
        bool own_tables;
        char problem[REFUSAL_BYTES];
        cached_statement *loose; /* a prepared statement that isn't cached; it is finalized at release */
        bool trusted_only;
        uint64_t schema_index, changed_index;
        cached_statement *last_trusted; /* since trusted_begin; NULL: the last one asked for wasn't trusted */
        rights rights;
        bool searches_vectors; /* the running statement of a restricted client names vector_top_k() */
        char denial[DENIAL_BYTES];
};

static const char client_data_name[] = "rq:statements";

rq_err statements_new(sqlite3 *db, statements_rules rules, const extensions *e, statements **ret) {
        statements *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->db = db;
        statement_cache_init(&s->cache);
        rq_err r = authorizer_init(&s->authorizer, db, rules, e);
        if (r >= 0 && (sqlite3_set_clientdata(db, client_data_name, s, NULL) != SQLITE_OK ||
                       data_version_install(db, &s->changed_index) != SQLITE_OK))
                r = RQ_ENOMEM;
        if (r < 0) {
                (void) statements_free(s);
                return r;
        }
        *ret = s;
        return RQ_OK;
}

statements *statements_free(statements *s) {
        if (s == NULL)
                return NULL;
        statement_cache_done(&s->cache);
        if (s->loose != NULL)
                cached_statement_free(&s->cache, s->loose);
        authorizer_done(&s->authorizer, s->db);
        (void) data_version_install(s->db, NULL);
        (void) sqlite3_set_clientdata(s->db, client_data_name, NULL, NULL);
        free(s);
        return NULL;
}

void statements_count_in(statements *s, statement_figures *figures) { s->cache.figures = figures; }

void statements_set_level(statements *s, uint32_t level) {
        if (s->authorizer.level != level)
                statements_forget(s); /* they were prepared by other rules */
        authorizer_set_level(&s->authorizer, s->db, level);
}

void statements_set_foreign_keys(statements *s, bool enforced) {
        if (s->authorizer.foreign_keys != enforced)
                statements_forget(s);
        s->authorizer.foreign_keys = enforced;
}

void statements_set_changed_index(statements *s, uint64_t index) { s->changed_index = index; }

void statements_hide_answers(statements *s, bool hides) { s->authorizer.hides_answers = hides; }

void statements_follow_level(statements *s, uint32_t level) {
        if (s->authorizer.followed_level == level)
                return;
        statements_forget(s);
        s->authorizer.followed_level = s->authorizer.recorder.level = level;
}

uint32_t statements_followed_level(const statements *s) { return s->authorizer.followed_level; }

void statements_note_settings(statements *s, bool has_settings) {
        statements_forget(s);
        s->authorizer.has_settings = has_settings;
}

void statements_allow_own_tables(statements *s, bool allowed) {
        statements_forget(s); /* they were prepared by other rules */
        s->own_tables = allowed;
}

void statements_forget(statements *s) { statement_cache_forget(&s->cache); }

bool statements_take_skewed(statements *s) {
        const bool skewed = s->authorizer.skewed;
        s->authorizer.skewed = false;
        return skewed;
}

static bool is_writer(const statements *s) { return s->authorizer.rules == STATEMENTS_WRITER; }
static bool follows_0_7(const statements *s) { return s->authorizer.followed_level >= SQL_RULES_0_7; }

/* --- rights ----------------------------------------------------------------------- */

rq_bytes statements_rights(const statements *s) { return s->rights.encoded; }

void statements_set_rights(statements *s, rq_bytes encoded) {
        if (encoded.size == 0 && !s->rights.restricted)
                return;
        s->rights = encoded.size > 0 ? rights_decode(encoded) : (rights) {0};
        s->authorizer.restricted = s->rights.restricted;
        s->searches_vectors = false;
}

const char *statements_denial(statements *s, const char *table, unsigned privileges) {
        const rq_bytes name = table != NULL ? rq_bytes_text(table) : (rq_bytes) {0};
        return need_is_met(table != NULL ? &name : NULL, privileges, &s->rights, s->denial) ? NULL : s->denial;
}

const char *statements_denial_of_relaxing(statements *s) {
        if (statements_denial(s, NULL, PRIVILEGE_SCHEMA) == NULL)
                return NULL;
        const size_t size = strlen(s->denial);
        (void) snprintf(s->denial + size, sizeof s->denial - size,
                        ", which a write needs after a pragma such as foreign_keys=OFF has switched constraints off");
        return s->denial;
}

const char *statements_search_denial(sqlite3 *db, const char *table) {
        statements *s = sqlite3_get_clientdata(db, client_data_name);
        return s != NULL && s->searches_vectors ? statements_denial(s, table, PRIVILEGE_SELECT) : NULL;
}

/* Makes *ret a denial if the rights don't meet the needs. */
static bool is_denied(statements *s, const needs *n, statement *ret) {
        if (!s->rights.restricted || needs_are_met(n, &s->rights, s->denial))
                return false;
        *ret = (statement) { .problem = s->denial, .code = SQLITE_AUTH, .extended_code = SQLITE_AUTH, .denied = true };
        return true;
}

/* Whether preparing the text now would give the same needs and the same plan. Replicas cache different statements, and
 * SQLite would prepare an outdated one again only after the comparison. */
static bool fits_rights(const statements *s, const cached_statement *c) {
        if (!s->rights.restricted)
                return c->needs == NULL || !c->needs->has_barriers;
        return c->needs != NULL && c->schema_stamp == rq_sqlite_schema_stamp(s->db) &&
               c->needs->has_barriers == needs_want_barriers(c->needs, &s->rights);
}

/* --- preparing -------------------------------------------------------------------- */

__attribute__((format(printf, 4, 5)))
static void fail(statements *s, statement *ret, int code, const char *format, ...) {
        va_list args;
        va_start(args, format);
        (void) vsnprintf(s->problem, sizeof s->problem, format, args);
        va_end(args);
        ret->problem = s->problem;
        ret->code = code & 0xff;
        ret->extended_code = code;
}

static bool begins_with(rq_bytes sql, const char *keyword) {
        const rq_bytes word = sql_text_first_word(sql);
        return word.size == strlen(keyword) && strncasecmp((const char *) word.data, keyword, word.size) == 0;
}

/* Refuses statements that SQLite would refuse at run time. Its own words would be about its
 * transactions, which are not those of the client. */
static bool refused_by_name(statements *s, rq_bytes sql, statement *ret) {
        if (!begins_with(sql, "vacuum"))
                return false;
        if (is_denied(s, &(const needs) { .database = PRIVILEGE_SCHEMA }, ret))
                return true;
        fail(s, ret, SQLITE_AUTH, "%s",
             is_writer(s) ? "VACUUM INTO is not available: a client has no files, use /db/backup?vacuum"
                          : STATEMENTS_IN_QUERY);
        ret->is_write = !is_writer(s);
        return true;
}

/* Whether the text can be an INSERT. While our statement is prepared, virtual tables prepare
 * statements of their own, and the authorizer sees those, too. */
static bool may_insert(rq_bytes sql) {
        return begins_with(sql, "insert") || begins_with(sql, "replace") || begins_with(sql, "with");
}

/* The text behind the statement. To SQLite a NUL ends the text, and what is behind it would never
 * be consumed. */
static rq_bytes rest_behind(rq_bytes sql, size_t consumed) {
        if (consumed >= sql.size || sql.data[consumed] == '\0')
                return (rq_bytes) {0};
        return rq_bytes_of(sql.data + consumed, sql.size - consumed);
}

static unsigned prepare_flags(const statements *s) {
        const uint32_t level = s->authorizer.followed_level;
        return SQLITE_PREPARE_PERSISTENT | (level < SQL_RULES_0_5 ? 0 : PREPARE_HIDE) |
               (level < SQL_RULES_0_7 ? 0 : PREPARE_CHECK_COPIES);
}

/* Prepares the first statement of a long text. SQLite copies the whole text that it is given, and
 * the statement may be a small part of it. So SQLite gets pieces, which grow until one holds the
 * statement's end. */
static int prepare_piecewise(statements *s, rq_bytes sql, sqlite3_stmt **ret_stmt, size_t *ret_consumed) {
        /* This reads the schema, if it isn't in memory, and so not at the expense of the statement. If it fails, so
         * does the statement. */
        (void) sqlite3_table_column_metadata(s->db, "main", "sqlite_schema", NULL, NULL, NULL, NULL, NULL, NULL);
        const unsigned flags = prepare_flags(s);
        for (size_t size = PIECE_BYTES;; size *= 4) {
                bool whole = size >= sql.size;
                size_t given = whole ? sql.size : size;
                sqlite3_stmt *stmt = NULL;
                const char *tail = (const char *) sql.data;
                authorizer_begin(&s->authorizer);
                sqlite_memory_limit(PREPARE_BYTES_MAX + PREPARE_BYTES_FACTOR * (uint64_t) given);
                int rc = sqlite3_prepare_v3(s->db, (const char *) sql.data, (int) given, flags, &stmt, &tail);
                sqlite_memory_limit(0);
                authorizer_end(&s->authorizer);
                size_t consumed = (size_t) (tail - (const char *) sql.data);
                if (whole || (rc == SQLITE_OK && stmt != NULL && consumed < given)) {
                        *ret_stmt = stmt;
                        *ret_consumed = consumed;
                        return rc;
                }
                (void) sqlite3_finalize(stmt);
        }
}

/* Prepares what stands for a PRAGMA that was ignored. SQLite itself may prepare a statement anew,
 * past our rules, and would then carry the PRAGMA out. */
static int prepare_instead(const statements *s, sqlite3_stmt **stmt) {
        const char *instead = s->authorizer.seen.instead;
        if (instead[0] == '\0' || sqlite3_stmt_isexplain(*stmt) != 0)
                return SQLITE_OK;
        (void) sqlite3_finalize(*stmt);
        return sqlite3_prepare_v3(s->db, instead, -1, SQLITE_PREPARE_PERSISTENT, stmt, NULL);
}

/* The authorizer can't tell a client's PRAGMA data_version from that of a full-text table. */
static int prepare_data_version(statements *s, rq_bytes sql, sqlite3_stmt **stmt) {
        if (!s->authorizer.seen.asks_pragma || !begins_with(sql, "pragma") || !data_version_is_asked(*stmt))
                return SQLITE_OK;
        s->authorizer.seen.asks_data_version = true;
        (void) sqlite3_finalize(*stmt);
        return data_version_prepare(s->db, s->changed_index, stmt);
}

/* Prepares a statement again if one of its errors could reveal a row that a view leaves out. */
static int prepare_with_barriers(statements *s, rq_bytes sql, sqlite3_stmt **stmt, size_t *ret_consumed) {
        needs_recorder *recorder = &s->authorizer.recorder;
        if (!needs_want_barriers(&recorder->seen, &s->rights))
                return SQLITE_OK;
        (void) sqlite3_finalize(*stmt);
        recorder->with_barriers = true;
        return prepare_piecewise(s, sql, stmt, ret_consumed);
}

/* Whether a writer's statement may show each node's page numbers. It must only show rows, and call no function that
 * could fail because of their values. */
static bool may_show_pages(const statements *s, sqlite3_stmt *stmt) {
        const statement_traits *seen = &s->authorizer.seen;
        return seen->reads_page && !seen->calls && is_writer(s) && sqlite3_stmt_readonly(stmt) != 0;
}

static int prepare_with_pages(statements *s, rq_bytes sql, sqlite3_stmt **stmt, size_t *ret_consumed) {
        if (!may_show_pages(s, *stmt))
                return SQLITE_OK;
        (void) sqlite3_finalize(*stmt);
        s->authorizer.shows_pages = true;
        int rc = prepare_piecewise(s, sql, stmt, ret_consumed);
        s->authorizer.shows_pages = false;
        return rc;
}

/* Tells why a statement couldn't be prepared. memory_failures: how many there had been before. */
static rq_err explain_failure(statements *s, rq_bytes sql, int code, uint64_t memory_failures, statement *ret) {
        const authorizer *a = &s->authorizer;
        /* If the system has refused no memory, it is the statement's own outcome. */
        if (code == SQLITE_NOMEM && sqlite_memory_failures() != memory_failures)
                return RQ_ENOMEM;
        if (a->refused && is_denied(s, &a->recorder.seen, ret))
                return RQ_OK;
        /* SQLite authorizes a pragma before it reads the next token, which may be a syntax error. */
        const bool is_malformed = code == SQLITE_ERROR && !is_writer(s) && begins_with(sql, "pragma") &&
                                  sqlite3_error_offset(s->db) >= 0;
        if (code == SQLITE_NOMEM)
                fail(s, ret, SQLITE_NOMEM, "statement too complex: preparing it takes too much memory");
        else if (a->refused && !is_malformed)
                fail(s, ret, a->missing ? SQLITE_ERROR : code, "%s", a->refusal);
        else {
                const int offset = sqlite3_error_offset(s->db);
                fail(s, ret, sqlite3_extended_errcode(s->db), "%s", sqlite3_errmsg(s->db));
                ret->place = offset >= 0 && (size_t) offset <= sql.size ? sql.data + offset : NULL;
        }
        ret->is_write = a->is_write;
        ret->needs_local = a->needs_local && s->authorizer.followed_level >= SQL_RULES_0_6;
        ret->needs_view = a->needs_view;
        return RQ_OK;
}

/* Refuses what only the whole statement shows. */
static bool refused_as_whole(statements *s, rq_bytes sql, statement *ret) {
        const statement_traits *seen = &s->authorizer.seen;
        if (!is_writer(s))
                return false;
        if (seen->writes_statistics && !seen->ddl && !s->own_tables) {
                fail(s, ret, SQLITE_AUTH, "statistics can't be written: run ANALYZE");
                return true;
        }
        const char *newer = s->authorizer.level < SQL_RULES_0_2 ? sql_3_40_refuses(sql) : NULL;
        if (newer != NULL)
                fail(s, ret, SQLITE_ERROR,
                     "%s is not available in a write until all nodes of the cluster have version 0.2", newer);
        return newer != NULL;
}

/* Of the statement that was just prepared. A virtual table may have asked for pragmas of its own meanwhile. */
static commit_check check_of(const statements *s, rq_bytes sql, sqlite3_stmt *stmt) {
        const statement_traits *seen = &s->authorizer.seen;
        const bool is_local = s->authorizer.allows_local;
        if (sqlite3_stmt_isexplain(stmt) != 0)
                return COMMIT_CHECKS_NOTHING;
        if (!follows_0_7(s))
                return is_local || seen->reads_page || seen->asks_pragma ? COMMIT_CHECKS_NOTHING : COMMIT_CHECKS_ROWS;
        if (seen->asks_pragma && begins_with(sql, "pragma"))
                return seen->check;
        if (is_local)
                return seen->reads_schema ? COMMIT_CHECKS_SCHEMA : COMMIT_CHECKS_NOTHING;
        return may_show_pages(s, stmt) ? COMMIT_CHECKS_WITHOUT_PAGES : COMMIT_CHECKS_ROWS;
}

/* Takes stmt over, and keeps it for the next time if that is possible. consumed: how much of sql it has. */
static rq_err take_prepared(statements *s, rq_bytes sql, size_t consumed, sqlite3_stmt *stmt, cached_statement **ret) {
        const statement_traits *seen = &s->authorizer.seen;
        /* EXPLAIN doesn't look at the schema when it runs: its answer would be about the schema
         * with which it was prepared. */
        bool remember = sql.size <= CACHED_TEXT_MAX && sqlite3_stmt_isexplain(stmt) == 0;
        if (seen->reads_page && sqlite3_stmt_readonly(stmt) != 0)
                remember = false; /* if SQLite itself prepared it anew, it would show no page numbers */
        if (seen->skews && s->authorizer.level >= SQL_RULES_0_3)
                remember = false; /* the authorizer must hear of each run */
        if (s->authorizer.allows_local)
                remember = false; /* the next caller may not allow it */
        if (seen->asks_data_version)
                remember = false; /* it has the value as a literal */
        if (seen->reads_answers)
                remember = false; /* the next client may lack the permission */
        cached_statement *c = cached_statement_new(sql, remember, stmt);
        if (c == NULL) {
                (void) sqlite3_finalize(stmt);
                return RQ_ENOMEM;
        }
        if (s->rights.restricted && (c->needs = needs_copy(&s->authorizer.recorder.seen)) == NULL) {
                cached_statement_free(&s->cache, c);
                return RQ_ENOMEM;
        }
        c->schema_stamp = rq_sqlite_schema_stamp(s->db);
        c->consumed = consumed;
        c->traits = *seen;
        c->traits.check = check_of(s, sql, stmt);
        if (sqlite3_stmt_isexplain(stmt) != 0 && !follows_0_7(s)) /* in SQLite, preparing the pragma sets it */
                c->traits.setting = SETTING_NONE;
        c->traits.inserts = seen->inserts && may_insert(sql);
        c->traits.is_void = !seen->ddl && !seen->changes && sqlite3_stmt_readonly(stmt) == 0 &&
                            (begins_with(sql, "drop") || begins_with(sql, "create"));
        c->figure = statement_figure_take(s->cache.figures, rq_bytes_of(sql.data, consumed),
                                          is_writer(s) && sqlite3_stmt_readonly(stmt) == 0);
        if (remember)
                statement_cache_keep(&s->cache, c);
        *ret = c;
        return RQ_OK;
}

static rq_err prepare_text(statements *s, rq_bytes sql, statement *ret, cached_statement **ret_cached,
                           rq_bytes *ret_rest) {
        sqlite3_stmt *stmt = NULL;
        size_t consumed = 0;
        uint64_t failures = sqlite_memory_failures();
        if (sql.size > INT32_MAX) {
                fail(s, ret, SQLITE_TOOBIG, "statement too long");
                return RQ_OK;
        }
        if (refused_by_name(s, sql, ret))
                return RQ_OK;
        s->authorizer.recorder.with_barriers = false;
        int rc = prepare_piecewise(s, sql, &stmt, &consumed);
        if (rc == SQLITE_OK && stmt != NULL)
                rc = prepare_with_barriers(s, sql, &stmt, &consumed);
        if (rc == SQLITE_OK && stmt != NULL)
                rc = prepare_with_pages(s, sql, &stmt, &consumed);
        if (rc == SQLITE_OK && stmt != NULL)
                rc = prepare_instead(s, &stmt);
        if (rc == SQLITE_OK && stmt != NULL)
                rc = prepare_data_version(s, sql, &stmt);
        if (s->rights.restricted && s->authorizer.recorder.out_of_memory) {
                (void) sqlite3_finalize(stmt);
                return RQ_ENOMEM;
        }
        if (rc != SQLITE_OK)
                return explain_failure(s, sql, rc, failures, ret);
        if (stmt != NULL) {
                statement_traits *seen = &s->authorizer.seen;
                /* ANALYZE sqlite_schema reads statistics anew, but the authorizer hears of no ANALYZE. */
                if (s->authorizer.level >= SQL_RULES_0_2 && begins_with(sql, "analyze"))
                        seen->analyzes = seen->ddl = true;
                if (refused_as_whole(s, rq_bytes_of(sql.data, consumed), ret)) {
                        (void) sqlite3_finalize(stmt);
                        return RQ_OK;
                }
        }
        *ret_rest = rest_behind(sql, consumed);
        return stmt != NULL ? take_prepared(s, sql, consumed, stmt, ret_cached) : RQ_OK;
}

/* BEGIN CONCURRENT and an index of vectors are prepared as statements that every SQLite knows. */
static rq_err prepare_new(statements *s, rq_bytes sql, statement *ret, cached_statement **ret_cached,
                          rq_bytes *ret_rest) {
        RQ_CLEANUP(rq_buf_done) rq_buf instead = {0};
        const char *problem;
        rq_bytes nothing;
        rq_err r;
        if (s->authorizer.level >= SQL_RULES_0_6 && sql_text_is_begin_concurrent(sql, ret_rest)) {
                r = prepare_text(s, rq_bytes_text("BEGIN"), ret, ret_cached, &nothing);
                ret->place = NULL;
                return r;
        }
        if (!is_writer(s) || s->authorizer.level < SQL_RULES_0_3 ||
            !sql_vector_index_read(sql, &instead, ret_rest, &problem, &r))
                return prepare_text(s, sql, ret, ret_cached, ret_rest);
        if (r >= 0 && problem != NULL)
                fail(s, ret, SQLITE_ERROR, "%s", problem);
        else if (r >= 0)
                r = prepare_text(s, rq_buf_bytes(&instead), ret, ret_cached, &nothing);
        ret->place = NULL; /* the client has sent another text */
        ret->makes_vector_index = true;
        return r;
}

/* What a caller is told of a prepared statement. Borrowed from c. */
static statement describe(const cached_statement *c) {
        const statement_traits *traits = &c->traits;
        const bool explains = sqlite3_stmt_isexplain(c->stmt) != 0;
        statement st = { .stmt = c->stmt, .figure = c->figure, .savepoint = traits->savepoint,
                         .control = explains ? CONTROL_NONE : traits->control, .setting = traits->setting,
                         .setting_on = traits->setting_on };
        /* For EXPLAIN, SQLite answers as for the statement behind it. It counts control and questions
         * for the journal mode as writes. */
        st.readonly = sqlite3_stmt_readonly(c->stmt) != 0 || explains || st.control != CONTROL_NONE ||
                      traits->asks_journal_mode;
        st.brief = !traits->lengthy && st.control == CONTROL_NONE;
        st.check = traits->check;
        st.calls = traits->calls;
        st.uses_changes = traits->uses_changes;
        st.writes_temporary = traits->writes_temporary && !st.readonly;
        st.makes_temporary = traits->makes_temporary && !st.readonly;
        st.is_void = traits->is_void;
        st.finds_tables = traits->finds_tables;
        st.analyzes = traits->analyzes;
        st.sets_header = traits->sets_header;
        st.changes_schema = traits->ddl;
        st.changes_rows = traits->changes && !traits->ddl && !st.readonly;
        st.inserts = traits->inserts && !traits->ddl;
        return st;
}

rq_err statements_prepare(statements *s, rq_bytes sql, statement *ret, rq_bytes *ret_rest) {
        statement st = {0};
        rq_bytes rest = {0};
        rq_assert(s->loose == NULL);
        if (s->authorizer.level >= SQL_RULES_0_2)
                sql = sql_start(sql);

        cached_statement *c = statement_cache_find(&s->cache, sql);
        const bool fits = c != NULL && fits_rights(s, c);
        if (s->trusted_only) {
                s->last_trusted = fits && cached_statement_is_trusted(c, s->schema_index) ? c : NULL;
                if (s->last_trusted == NULL)
                        return RQ_EAGAIN;
        }
        if (fits) {
                rest = rest_behind(sql, c->consumed);
        } else {
                if (c != NULL)
                        cached_statement_free(&s->cache, RQ_TAKE(c, NULL));
                rq_err r = prepare_new(s, sql, &st, &c, &rest);
                if (r < 0)
                        return r;
        }
        if (c != NULL && is_denied(s, c->needs, &st)) {
                if (!c->listed)
                        cached_statement_free(&s->cache, c);
                rest = (rq_bytes) {0};
        } else if (c != NULL) {
                s->searches_vectors = s->rights.restricted && c->needs->searches_vectors;
                s->authorizer.running_has_barriers = c->needs != NULL && c->needs->has_barriers;
                c->busy = true;
                if (!c->listed)
                        s->loose = c;
                const bool makes_vector_index = st.makes_vector_index;
                st = describe(c);
                s->authorizer.running = true;
                s->authorizer.running_reads_answers = c->traits.reads_answers;
                st.makes_vector_index = makes_vector_index;
        }
        *ret = st;
        *ret_rest = rest;
        return RQ_OK;
}

rq_err statements_prepare_local(statements *s, rq_bytes sql, statement *ret, rq_bytes *ret_rest) {
        s->authorizer.allows_local = true;
        const rq_err r = statements_prepare(s, sql, ret, ret_rest);
        if (r < 0 || ret->stmt == NULL) {
                s->authorizer.allows_local = false;
                return r;
        }
        rq_assert(s->loose != NULL);
        ret->reads_rows = s->loose->traits.reads_rows;
        ret->may_flush = s->loose->traits.may_flush;
        ret->is_private = s->loose->traits.is_private;
        return RQ_OK;
}

int statements_prepare_without_pages(statements *s, const statement *st, sqlite3_stmt **ret) {
        rq_assert(st->check == COMMIT_CHECKS_WITHOUT_PAGES && !s->authorizer.shows_pages);
        return sqlite3_prepare_v3(s->db, sqlite3_sql(st->stmt), -1, prepare_flags(s), ret, NULL);
}

void statements_release(statements *s, statement *st) {
        if (st->stmt == NULL)
                return;
        s->authorizer.running = false;
        if (s->loose != NULL && s->loose->stmt == st->stmt) {
                cached_statement_free(&s->cache, s->loose);
                s->loose = NULL;
                s->authorizer.allows_local = false;
        } else {
                cached_statement *c = statement_cache_of(&s->cache, st->stmt);
                (void) sqlite3_reset(st->stmt);
                (void) sqlite3_clear_bindings(st->stmt);
                if (c != NULL)
                        c->busy = false;
        }
        st->stmt = NULL;
}

void statements_run_own(statements *s, bool is_own) { s->authorizer.running = !is_own; }

/* --- trust ------------------------------------------------------------------------ */

void statements_ran(statements *s, const statement *st, uint64_t took_us, uint64_t index) {
        cached_statement *c = st->brief ? statement_cache_of(&s->cache, st->stmt) : NULL;
        if (c != NULL)
                cached_statement_ran(c, took_us, index);
}

void statements_trusted_begin(statements *s, uint64_t schema_index) {
        s->trusted_only = true;
        s->schema_index = schema_index;
        s->last_trusted = NULL;
}

void statements_trusted_end(statements *s, bool failed) {
        if (s->last_trusted != NULL)
                cached_statement_was_trusted(s->last_trusted, failed);
        s->trusted_only = false;
        s->last_trusted = NULL;
}

bool statements_is_trusted(statements *s, rq_bytes sql, uint64_t schema_index) {
        const cached_statement *c = statement_cache_find(&s->cache, sql);
        return c != NULL && cached_statement_is_trusted(c, schema_index);
}

/* --- looks at the text -------------------------------------------------------------- */

bool statements_pragma_disallowed(const statements *s, rq_bytes sql) {
        return s->authorizer.level < SQL_RULES_0_2 ? sql_text_pragma_disallowed(sql)
                                                   : pragmas_refuse_request(sql, s->authorizer.followed_level);
}

bool statements_blank(rq_bytes sql) { return sql_text_blank(sql_start(sql)); }
