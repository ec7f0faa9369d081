#include "execute/kept_answers.h"

#include <string.h>

#include "base/checksum.h"
#include "sqlite/connection.h"

enum {
        PLACE_BITS    = 11,
        INDEX_BITS    = 21,          /* of the entry's index in a rowid; they cover about a millisecond */
        FORGET_COUNT  = 8,
        FORGET_BATCH  = 64,
        BATCH_LATE_US = 1000 * 1000, /* how long answers that end at a deadline may wait for a batch to fill */
};

_Static_assert(KEPT_ORDER_US == 2 << (INDEX_BITS - PLACE_BITS), "the order of rowids is that of ends so far apart");

/* The rowids put the answers that end first in front. By the rules of version 0.2 all are kept for the same time, and
 * the rowids are in the order of the log. Later ones are the time of the end, and some bits that tell answers of the
 * same microsecond apart: larger than all of the earlier kind. */
static const char make_table[] = "CREATE TABLE main." KEPT_ANSWERS_TABLE
                                 "(n INTEGER PRIMARY KEY, key BLOB UNIQUE, at INTEGER, answer BLOB)",
                  schema_sql[] = "SELECT name, sql FROM main.sqlite_schema",
                  find_sql[] = "SELECT answer FROM main." KEPT_ANSWERS_TABLE " WHERE key = ?1 AND at > ?2",
                  keep_sql[] =
                          "REPLACE INTO main." KEPT_ANSWERS_TABLE
                          "(n, key, at, answer) VALUES((SELECT coalesce(max(n), 0) + 1 FROM main." KEPT_ANSWERS_TABLE
                          "), ?1, ?2, ?3)",
                  taken_sql[] = "SELECT 1 FROM main." KEPT_ANSWERS_TABLE " WHERE n = ?1",
                  keep_at_sql[] = "REPLACE INTO main." KEPT_ANSWERS_TABLE "(n, key, at, answer) VALUES(?4, ?1, ?2, ?3)",
                  add_sql[] = "INSERT OR IGNORE INTO main." KEPT_ANSWERS_TABLE
                              "(n, key, at, answer) VALUES(?4, ?1, ?2, ?3)",
                  first_sql[] = "SELECT at FROM main." KEPT_ANSWERS_TABLE " ORDER BY n LIMIT 1",
                  forget_sql[] = "DELETE FROM main." KEPT_ANSWERS_TABLE
                                 " WHERE n <= coalesce((SELECT n FROM main." KEPT_ANSWERS_TABLE
                                 " ORDER BY n LIMIT 1 OFFSET ?2 - 1), 9223372036854775807) AND at <= ?1";

/* Prepares a statement at its first use. SQLite prepares it again when the schema has changed. */
static int prepare(sqlite3 *db, const char *sql, sqlite3_stmt **stmt) {
        return *stmt != NULL ? SQLITE_OK : sqlite3_prepare_v3(db, sql, -1, SQLITE_PREPARE_PERSISTENT, stmt, NULL);
}

static int release(sqlite3_stmt *stmt) {
        const int code = sqlite3_reset(stmt);
        (void) sqlite3_clear_bindings(stmt);
        return code;
}

static int finish(sqlite3_stmt *stmt) {
        (void) sqlite3_step(stmt);
        return release(stmt);
}

/* Makes the table. SQLite reserves names like this one, unless the schema may be written. */
static int make(sqlite3 *db) {
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 0, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 1, NULL);
        int code = sqlite3_exec(db, make_table, NULL, NULL, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_WRITABLE_SCHEMA, 0, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_DEFENSIVE, 1, NULL);
        return code;
}

/* Finds out whether the table is there, and whether another one names it. The schema is read to its end only if SQLite
 * had to prepare the statement again: else it hasn't changed. */
static int look_at_schema(kept_answers *k, sqlite3 *db) {
        int code = prepare(db, schema_sql, &k->schema);
        if (code != SQLITE_OK)
                return code;
        code = sqlite3_step(k->schema);
        if (sqlite3_stmt_status(k->schema, SQLITE_STMTSTATUS_REPREPARE, 1) == 0 && k->known)
                return release(k->schema);
        k->there = k->named = false;
        for (; code == SQLITE_ROW; code = sqlite3_step(k->schema)) {
                const char *name = (const char *) sqlite3_column_text(k->schema, 0),
                           *sql = (const char *) sqlite3_column_text(k->schema, 1);
                if (sqlite3_errcode(db) == SQLITE_NOMEM)
                        break;
                if (name != NULL && strcmp(name, KEPT_ANSWERS_TABLE) == 0)
                        k->there = true;
                else if (sql != NULL && strcasestr(sql, KEPT_ANSWERS_TABLE) != NULL)
                        k->named = true;
        }
        k->known = code == SQLITE_DONE;
        const int end = release(k->schema);
        return code == SQLITE_ROW ? SQLITE_NOMEM : end;
}

static int64_t oldest(uint64_t clock_us) {
        return clock_us > KEPT_ANSWER_US ? (int64_t) (clock_us - KEPT_ANSWER_US) : 0;
}

static int find(kept_answers *k, rq_bytes key, uint64_t clock_us, rq_buf *answer, bool *ret_found) {
        int code = SQLITE_OK;
        (void) sqlite3_bind_blob64(k->find, 1, key.data, key.size, SQLITE_STATIC);
        (void) sqlite3_bind_int64(k->find, 2, oldest(clock_us));
        if (sqlite3_step(k->find) == SQLITE_ROW) {
                const void *bytes = sqlite3_column_blob(k->find, 0);
                *ret_found = true;
                if (rq_buf_append(answer, bytes, (size_t) sqlite3_column_bytes(k->find, 0)) < 0)
                        code = SQLITE_NOMEM;
        }
        const int end = release(k->find);
        return code != SQLITE_OK ? code : end;
}

int kept_answers_find(kept_answers *k, sqlite3 *db, rq_bytes key, uint64_t clock_us, rq_buf *answer, bool *ret_found) {
        *ret_found = false;
        int code = k->there && k->find != NULL ? find(k, key, clock_us, answer, ret_found) : SQLITE_ERROR;
        if (code != SQLITE_ERROR) /* which it is if the table has gone */
                return code;
        code = look_at_schema(k, db);
        if (code != SQLITE_OK || !k->there)
                return code;
        code = prepare(db, find_sql, &k->find);
        return code != SQLITE_OK ? code : find(k, key, clock_us, answer, ret_found);
}

static int forget(kept_answers *k, sqlite3 *db, uint64_t clock_us, int count) {
        const int code = prepare(db, forget_sql, &k->forget);
        if (code != SQLITE_OK)
                return code;
        (void) sqlite3_bind_int64(k->forget, 1, oldest(clock_us));
        (void) sqlite3_bind_int(k->forget, 2, count);
        return finish(k->forget);
}

/* Removing many answers at once changes far fewer pages than removing one with each write. */
static int forget_if_due(kept_answers *k, sqlite3 *db, const kept_time *time) {
        int code = prepare(db, first_sql, &k->first);
        if (code != SQLITE_OK)
                return code;
        const int64_t due_at = oldest(time->clock_us) - (time->only_until ? BATCH_LATE_US : 0);
        const bool is_due = sqlite3_step(k->first) == SQLITE_ROW && sqlite3_column_int64(k->first, 0) <= due_at;
        code = sqlite3_reset(k->first);
        return code == SQLITE_OK && is_due ? forget(k, db, time->clock_us, FORGET_BATCH) : code;
}

/* The time that a key which is kept for KEPT_ANSWER_US, and ends when this one does, would have. */
static uint64_t time_of(const kept_time *time) {
        if (time->clock_us == KEPT_FOREVER)
                return KEPT_FOREVER;
        const uint64_t life_us = time->keep_s == 0 ? KEPT_ANSWER_US : time->keep_s * UINT64_C(1000000),
                       end_us = time->clock_us + life_us;
        return (time->only_until || time->until_us > end_us ? time->until_us : end_us) - KEPT_ANSWER_US;
}

static int64_t first_place(uint64_t at_us) {
        const int64_t most = INT64_MAX >> (PLACE_BITS + 1);
        return (at_us < (uint64_t) most ? (int64_t) at_us : most) << PLACE_BITS;
}

/* The first free rowid from the end's time on. */
static int find_place(kept_answers *k, sqlite3 *db, rq_bytes key, uint64_t at_us, int64_t *ret_place) {
        const int64_t own = rq_crc32c(0, key.data, key.size) & ((1 << PLACE_BITS) - 1);
        int code = prepare(db, taken_sql, &k->taken);
        for (*ret_place = first_place(at_us) + own; code == SQLITE_OK; ++*ret_place) {
                (void) sqlite3_bind_int64(k->taken, 1, *ret_place);
                const bool taken = sqlite3_step(k->taken) == SQLITE_ROW;
                code = release(k->taken);
                if (!taken)
                        break;
        }
        return code;
}

/* place: negative for the statement that has none. */
static int put(sqlite3_stmt *stmt, int64_t place, rq_bytes key, uint64_t at_us, rq_bytes answer) {
        (void) sqlite3_bind_blob64(stmt, 1, key.data, key.size, SQLITE_STATIC);
        (void) sqlite3_bind_int64(stmt, 2, (int64_t) at_us);
        if (answer.size > 0)
                (void) sqlite3_bind_blob64(stmt, 3, answer.data, answer.size, SQLITE_STATIC);
        if (place >= 0)
                (void) sqlite3_bind_int64(stmt, 4, place);
        return finish(stmt);
}

static int replace(kept_answers *k, sqlite3 *db, rq_bytes key, const kept_time *time, rq_bytes answer) {
        const uint64_t at_us = time_of(time);
        sqlite3_stmt **stmt = time->by_end ? &k->keep_at : &k->keep;
        int64_t place = -1;
        int code = time->by_end ? find_place(k, db, key, at_us, &place) : SQLITE_OK;
        if (code == SQLITE_OK)
                code = prepare(db, time->by_end ? keep_at_sql : keep_sql, stmt);
        return code != SQLITE_OK ? code : put(*stmt, place, key, at_us, answer);
}

/* Many answers may have the same deadline. The entry's index gives them different, rising rowids without a search. */
static int add(kept_answers *k, sqlite3 *db, rq_bytes key, const kept_time *time, rq_bytes answer) {
        const uint64_t at_us = time_of(time);
        const int64_t mask = (1 << INDEX_BITS) - 1,
                      place = (first_place(at_us) | mask) + 1 + ((int64_t) time->index & mask);
        int code = prepare(db, add_sql, &k->add);
        if (code == SQLITE_OK)
                code = put(k->add, place, key, at_us, answer);
        return code != SQLITE_OK || sqlite3_changes(db) > 0 ? code : replace(k, db, key, time, answer);
}

static int keep(kept_answers *k, sqlite3 *db, rq_bytes key, const kept_time *time, rq_bytes answer) {
        int code = SQLITE_OK;
        if (!k->there)
                code = make(db);
        else if (time->index != 0)
                code = forget_if_due(k, db, time);
        else if (time->clock_us != KEPT_FOREVER)
                code = forget(k, db, time->clock_us, FORGET_COUNT);
        return code != SQLITE_OK ? code : (time->index != 0 ? add : replace)(k, db, key, time, answer);
}

/* A client's table may refer to this one, and must not be able to make it fail. So foreign keys are off meanwhile, if
 * any table names it. Only then, because SQLite prepares all statements again after such a switch. */
int kept_answers_keep(kept_answers *k, sqlite3 *db, rq_bytes key, const kept_time *time, rq_bytes answer) {
        int enforced = 0, code = look_at_schema(k, db);
        if (code != SQLITE_OK)
                return code;
        if (!k->named)
                return keep(k, db, key, time, answer);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, -1, &enforced);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, 0, NULL);
        code = keep(k, db, key, time, answer);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, enforced, NULL);
        return code;
}

uint64_t kept_answers_estimate_bytes(sqlite3 *db) {
        const int kib = connection_get_number(db, "SELECT min(total(2 * length(key) + ifnull(length(answer), 0) + 48) "
                                                  "/ 512, 2e9) FROM main." KEPT_ANSWERS_TABLE);
        return kib > 0 ? (uint64_t) kib * 1024 : 0;
}

void kept_answers_done(kept_answers *k) {
        sqlite3_stmt *all[] = { k->schema, k->find, k->forget, k->taken, k->keep, k->keep_at, k->first, k->add };
        for (size_t i = 0; i < sizeof all / sizeof all[0]; i++)
                (void) sqlite3_finalize(all[i]);
        *k = (kept_answers) {0};
}
