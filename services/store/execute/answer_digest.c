#include "execute/answer_digest.h"

#include <string.h>

#include "base/bytes.h"
#include "base/checksum.h"
#include "core/sql_text.h"
#include "execute/unit.h"

static uint64_t mix_bytes(uint64_t digest, const void *data, int size) {
        const uint8_t *bytes = data;
        size_t left = (size_t) size;
        digest = rq_hash_mix(digest, (uint64_t) left);
        for (; left >= 8; left -= 8, bytes += 8)
                digest = rq_hash_mix(digest, rq_get_u64(bytes));
        uint8_t rest[8] = {0};
        if (left > 0)
                memcpy(rest, bytes, left);
        return left > 0 ? rq_hash_mix(digest, rq_get_u64(rest)) : digest;
}

static uint64_t mix_row(uint64_t digest, sqlite3_stmt *stmt) {
        const int count = sqlite3_column_count(stmt);
        digest = rq_hash_mix(digest, (uint64_t) (unsigned) count);
        for (int i = 0; i < count; i++) {
                const int type = sqlite3_column_type(stmt, i);
                digest = rq_hash_mix(digest, (uint64_t) (unsigned) type);
                if (type == SQLITE_INTEGER) {
                        digest = rq_hash_mix(digest, (uint64_t) sqlite3_column_int64(stmt, i));
                } else if (type == SQLITE_FLOAT) {
                        const double real = sqlite3_column_double(stmt, i);
                        uint64_t bits;
                        memcpy(&bits, &real, sizeof bits);
                        digest = rq_hash_mix(digest, bits);
                } else if (type == SQLITE_TEXT || type == SQLITE_BLOB) {
                        const void *bytes = type == SQLITE_TEXT ? (const void *) sqlite3_column_text(stmt, i)
                                                                : sqlite3_column_blob(stmt, i);
                        digest = mix_bytes(digest, bytes, bytes != NULL ? sqlite3_column_bytes(stmt, i) : 0);
                }
        }
        return digest;
}

void answer_digest_row(request_run *r, const statement *st) {
        if (r->digests && st->check == COMMIT_CHECKS_ROWS)
                r->answers = mix_row(r->answers, st->stmt);
        else if (r->digests && st->check == COMMIT_CHECKS_ROW_SET)
                r->answers += mix_row(0, st->stmt);
}

/* Adds the rows in any order. These three return SQLite's code. */
static int add_row_set(request_run *r, sqlite3_stmt *stmt) {
        int code;
        while ((code = sqlite3_step(stmt)) == SQLITE_ROW)
                r->answers += mix_row(0, stmt);
        r->answers = rq_hash_mix(r->answers, (uint64_t) code);
        return code == SQLITE_DONE ? SQLITE_OK : sqlite3_extended_errcode(r->c->db);
}

static int add_schema(request_run *r) {
        /* The table of idempotency records may have been created since the transaction's snapshot. */
        static const char *const queries[] = {
                "SELECT type, name, sql FROM main.sqlite_schema WHERE tbl_name NOT BETWEEN 'sqlite_rq' AND 'sqlite_rr'",
                "PRAGMA main.user_version", "PRAGMA main.application_id",
        };
        int code = SQLITE_OK;
        statements_run_own(r->c->statements, true);
        for (size_t i = 0; i < sizeof queries / sizeof queries[0] && code == SQLITE_OK; i++) {
                sqlite3_stmt *stmt = NULL;
                code = sqlite3_prepare_v2(r->c->db, queries[i], -1, &stmt, NULL) ?: add_row_set(r, stmt);
                (void) sqlite3_finalize(stmt);
        }
        statements_run_own(r->c->statements, false);
        return code;
}

/* It is the client's statement, so it counts toward the step budget. */
static int add_rows_without_pages(request_run *r, const statement *st, parameter_cursor cursor) {
        entry_context *c = r->c;
        char unbound[PARAMETER_PROBLEM_BYTES] = "";
        sqlite3_stmt *stmt = NULL;
        int code = statements_prepare_without_pages(c->statements, st, &stmt);
        if (code == SQLITE_OK)
                r->error = parameters_bind(stmt, &cursor, c->rules, unbound);
        if (code == SQLITE_OK && r->error >= 0 && unbound[0] == '\0') {
                writer_functions_begin_statement(&c->functions, stmt, false);
                code = add_row_set(r, stmt);
                writer_functions_end_statement(&c->functions);
        }
        (void) sqlite3_finalize(stmt);
        /* A condition such as rootpage > 0 leaves no rows to check. */
        return code ?: sql_text_has_word(rq_bytes_text(sqlite3_sql(st->stmt)), "rootpage") ? add_schema(r) : SQLITE_OK;
}

bool answer_digest_sources(request_run *r, const statement *st, const parameter_cursor *cursor) {
        int code = SQLITE_OK;
        if (r->digests && st->check == COMMIT_CHECKS_SCHEMA)
                code = add_schema(r);
        else if (r->digests && st->check == COMMIT_CHECKS_WITHOUT_PAGES)
                code = add_rows_without_pages(r, st, *cursor);
        return (code == SQLITE_OK || !unit_blames_machine(r, code)) && r->error >= 0;
}

uint64_t answer_digest_outcome(uint64_t digest, int code, int64_t changes, int64_t last_id) {
        digest = rq_hash_mix(digest, (uint64_t) (uint32_t) code);
        digest = rq_hash_mix(digest, (uint64_t) changes);
        return rq_hash_mix(digest, (uint64_t) last_id);
}
