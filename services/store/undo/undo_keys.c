#include "undo/undo_keys.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "base/keyed_hash.h"

enum { KNOWN_VIOLATIONS_MAX = 1000 * 1000 }; /* decides the outcome of log entries */

static bool is_one_of(const char *name, const char *const *tables, size_t count) {
        for (size_t i = 0; i < count; i++)
                if (strcasecmp(tables[i], name) == 0)
                        return true;
        return false;
}

/* Prepares a query for the foreign key columns of the row with a given rowid. *ret_stmt stays NULL if the rowid is
 * hidden by a column. */
static int prepare_lookup(sqlite3 *db, const char *table, sqlite3_stmt **ret_stmt) {
        static const char query[] =
                "SELECT printf('SELECT %s FROM main.\"%w\" WHERE _rowid_ = ?', (SELECT group_concat(printf('\"%w\"', "
                "\"from\")) FROM pragma_foreign_key_list(?1, 'main')), ?1) WHERE NOT EXISTS (SELECT 1 FROM "
                "pragma_table_xinfo(?1, 'main') WHERE name = '_rowid_' COLLATE NOCASE)";
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, query, -1, &stmt, NULL);
        if (code == SQLITE_OK)
                code = sqlite3_bind_text(stmt, 1, table, -1, SQLITE_STATIC);
        if (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW) {
                const char *sql = (const char *) sqlite3_column_text(stmt, 0);
                code = sql != NULL ? sqlite3_prepare_v2(db, sql, -1, ret_stmt, NULL) : SQLITE_NOMEM;
        }
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

/* Each value's hash is the key for the next one. */
static void hash_columns(sqlite3_stmt *stmt, rq_hash128 *hash) {
        for (int i = 0; i < sqlite3_column_count(stmt); i++) {
                const int type = sqlite3_column_type(stmt, i);
                const rq_hash_key key = { hash->low ^ (uint64_t) type, hash->high };
                const double real = type == SQLITE_FLOAT ? sqlite3_column_double(stmt, i) : 0;
                const void *data = type == SQLITE_FLOAT ? &real : sqlite3_column_blob(stmt, i);
                const size_t size = type == SQLITE_FLOAT ? sizeof real : (size_t) sqlite3_column_bytes(stmt, i);
                *hash = rq_keyed_hash(&key, data != NULL ? rq_bytes_of(data, size) : rq_bytes_text(""));
        }
}

/* Identifies the current row of foreign_key_check by its table, rowid, key and values. Returns SQLITE_ROW, SQLITE_DONE
 * if the row cannot be identified, or an error. */
static int identify(sqlite3_stmt *violation, const char *table, sqlite3_stmt **lookup, rq_hash128 *ret_hash) {
        if (sqlite3_column_type(violation, 1) == SQLITE_NULL)
                return SQLITE_DONE;
        int code = *lookup == NULL ? prepare_lookup(sqlite3_db_handle(violation), table, lookup) : SQLITE_OK;
        if (code != SQLITE_OK || *lookup == NULL)
                return code != SQLITE_OK ? code : SQLITE_DONE;
        code = sqlite3_bind_int64(*lookup, 1, sqlite3_column_int64(violation, 1));
        if (code == SQLITE_OK && (code = sqlite3_step(*lookup)) == SQLITE_ROW) {
                *ret_hash = (rq_hash128) {0};
                hash_columns(violation, ret_hash);
                hash_columns(*lookup, ret_hash);
        }
        (void) sqlite3_reset(*lookup);
        return code;
}

static int compare_hashes(const void *a, const void *b) { return memcmp(a, b, sizeof(rq_hash128)); }

/* Either `found` or `problem` is set. */
typedef struct scan {
        rq_buf *found;
        const rq_buf *known;
        char *problem;
        size_t size;
        bool is_over;
} scan;

static int record(scan *s, sqlite3_stmt *violation, const char *table, sqlite3_stmt **lookup) {
        rq_hash128 hash;
        const int code = identify(violation, table, lookup, &hash);
        if (code == SQLITE_ROW && rq_buf_append(s->found, &hash, sizeof hash) < 0)
                return SQLITE_NOMEM;
        s->is_over = s->found->size / sizeof hash == KNOWN_VIOLATIONS_MAX;
        return code;
}

static int judge(scan *s, sqlite3_stmt *violation, const char *table, sqlite3_stmt **lookup) {
        rq_hash128 hash;
        const int code = s->known != NULL && s->known->size > 0 ? identify(violation, table, lookup, &hash)
                                                                : SQLITE_DONE;
        if (code == SQLITE_ROW ? bsearch(&hash, s->known->data, s->known->size / sizeof hash, sizeof hash,
                                         compare_hashes) != NULL
                               : code != SQLITE_DONE)
                return code;
        const char *row = (const char *) sqlite3_column_text(violation, 1),
                   *parent = (const char *) sqlite3_column_text(violation, 2);
        (void) snprintf(s->problem, s->size,
                        "a foreign key would be violated: a row of %.100s%s%s%s would have no parent in %.100s",
                        table, row != NULL ? " (rowid " : "", row != NULL ? row : "", row != NULL ? ")" : "",
                        parent != NULL ? parent : "?");
        s->is_over = true;
        return SQLITE_DONE;
}

static int scan_table(sqlite3 *db, const char *table, scan *s) {
        sqlite3_stmt *stmt = NULL, *lookup = NULL;
        char *sql = sqlite3_mprintf("PRAGMA main.foreign_key_check(%Q)", table);
        int code = sql != NULL ? sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) : SQLITE_NOMEM;
        sqlite3_free(sql);
        if (code == SQLITE_ERROR && s->found != NULL) /* a malformed key matters only if its tables are written */
                return SQLITE_OK;
        if (code == SQLITE_OK)
                code = sqlite3_step(stmt);
        while (code == SQLITE_ROW) {
                code = s->found != NULL ? record(s, stmt, table, &lookup) : judge(s, stmt, table, &lookup);
                if (code == SQLITE_ROW)
                        code = s->is_over ? SQLITE_DONE : sqlite3_step(stmt);
        }
        (void) sqlite3_finalize(lookup);
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE ? SQLITE_OK : code;
}

static int scan_tables(sqlite3 *db, const char *const *tables, size_t count, scan *s) {
        static const char query[] = "SELECT DISTINCT s.name, k.\"table\" FROM main.sqlite_schema s, "
                                    "pragma_foreign_key_list(s.name) k WHERE s.type = 'table' ORDER BY 1, 2";
        RQ_CLEANUP(rq_buf_done) rq_buf checked = {0};
        sqlite3_stmt *stmt = NULL;
        int code = sqlite3_prepare_v2(db, query, -1, &stmt, NULL);
        while (code == SQLITE_OK && (code = sqlite3_step(stmt)) == SQLITE_ROW && !s->is_over) {
                const char *child = (const char *) sqlite3_column_text(stmt, 0),
                           *parent = (const char *) sqlite3_column_text(stmt, 1);
                code = child == NULL || parent == NULL ? SQLITE_NOMEM : SQLITE_OK;
                const bool is_next = code == SQLITE_OK &&
                                     (checked.size == 0 || strcmp((const char *) checked.data, child) != 0);
                if (!is_next || (!is_one_of(child, tables, count) && !is_one_of(parent, tables, count)))
                        continue;
                checked.size = 0;
                if (rq_buf_append(&checked, child, strlen(child) + 1) < 0)
                        code = SQLITE_NOMEM;
                else
                        code = scan_table(db, child, s);
        }
        (void) sqlite3_finalize(stmt);
        return code == SQLITE_DONE || code == SQLITE_ROW ? SQLITE_OK : code;
}

int undo_keys_survey(sqlite3 *db, const char *const *tables, size_t count, rq_buf *known) {
        const int code = scan_tables(db, tables, count, &(scan) { .found = known });
        if (known->size > 0)
                qsort(known->data, known->size / sizeof(rq_hash128), sizeof(rq_hash128), compare_hashes);
        return code;
}

int undo_keys_check(sqlite3 *db, const char *const *tables, size_t count, const rq_buf *known, char *ret_problem,
                    size_t size) {
        ret_problem[0] = '\0';
        return scan_tables(db, tables, count, &(scan) { .known = known, .problem = ret_problem, .size = size });
}
