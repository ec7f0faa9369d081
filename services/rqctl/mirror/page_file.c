#include "mirror/page_file.h"

#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "database/page_hash.h"

enum { PATIENCE_MS = 10000, PROBLEM_BYTES = 512 };

#define PUT_SQL "INSERT INTO sqlite_dbpage(pgno, data, schema) VALUES (?1, ?2, 'm')"

struct page_file {
        char *path;
        char problem[PROBLEM_BYTES];
        uint32_t page_size, pages;
        uint32_t cookie;      /* of the file's schema */
        sqlite3 *db;
        sqlite3_stmt *get, *put, *put_and_cut, *version;
        int64_t seen_version; /* PRAGMA data_version, which others' writes change */
        bool is_durable;      /* commits are synced */
};

static bool fail(page_file *f, const char *why) {
        (void) snprintf(f->problem, sizeof f->problem, "%s", why);
        return false;
}

static bool fail_by_sqlite(page_file *f) {
        const int code = sqlite3_errcode(f->db) & 0xff;
        return fail(f, code == SQLITE_BUSY      ? "another program writes to it"
                       : code == SQLITE_NOTADB  ? "it is no SQLite file: delete it, and it is recreated"
                       : code == SQLITE_CORRUPT ? "it is damaged: delete it, and it is recreated"
                                                : sqlite3_errmsg(f->db));
}

static bool run(page_file *f, const char *sql) {
        return sqlite3_exec(f->db, sql, NULL, NULL, NULL) == SQLITE_OK || fail_by_sqlite(f);
}

static bool prepare(page_file *f, const char *sql, sqlite3_stmt **ret_stmt) {
        return sqlite3_prepare_v2(f->db, sql, -1, ret_stmt, NULL) == SQLITE_OK || fail_by_sqlite(f);
}

/* SQLite may leave the mode as it is, and say so. */
static bool use_wal(page_file *f) {
        sqlite3_stmt *stmt = NULL;
        const bool done = prepare(f, "PRAGMA m.journal_mode=WAL", &stmt) &&
                          (sqlite3_step(stmt) == SQLITE_ROW || fail_by_sqlite(f));
        const char *mode = done ? (const char *) sqlite3_column_text(stmt, 0) : NULL;
        const bool is_wal = mode != NULL && strcmp(mode, "wal") == 0;
        (void) sqlite3_finalize(stmt);
        return is_wal || (done && fail(f, "it can't be in WAL mode: is it on a network file system?"));
}

/* A name that begins with file: is no URI here. */
static bool attach(page_file *f) {
        RQ_CLEANUP(rq_freep) char *path = NULL;
        sqlite3_stmt *stmt = NULL;
        int keep_wal = 1;
        if (asprintf(&path, "%s%s", f->path[0] == '/' ? "" : "./", f->path) < 0)
                return fail(f, "out of memory");
        bool done = sqlite3_open_v2(":memory:", &f->db, SQLITE_OPEN_READWRITE, NULL) == SQLITE_OK &&
                    sqlite3_busy_timeout(f->db, PATIENCE_MS) == SQLITE_OK && prepare(f, "ATTACH ?1 AS m", &stmt) &&
                    sqlite3_bind_text(stmt, 1, path, -1, SQLITE_STATIC) == SQLITE_OK &&
                    sqlite3_step(stmt) == SQLITE_DONE;
        if (!done)
                (void) fail_by_sqlite(f);
        (void) sqlite3_finalize(stmt);
        /* Users who may only read can open the file as long as the files beside it are there. */
        return done && use_wal(f) && run(f, "PRAGMA m.synchronous=NORMAL") &&
               (sqlite3_file_control(f->db, "m", SQLITE_FCNTL_PERSIST_WAL, &keep_wal) == SQLITE_OK ||
                fail_by_sqlite(f));
}

static bool get_number(page_file *f, const char *sql, uint32_t *ret_number) {
        sqlite3_stmt *stmt = NULL;
        const bool done = prepare(f, sql, &stmt) && (sqlite3_step(stmt) == SQLITE_ROW || fail_by_sqlite(f));
        if (done)
                *ret_number = (uint32_t) sqlite3_column_int64(stmt, 0);
        (void) sqlite3_finalize(stmt);
        return done;
}

static bool get_version(page_file *f, int64_t *ret_version) {
        const bool done = sqlite3_step(f->version) == SQLITE_ROW || fail_by_sqlite(f);
        if (done)
                *ret_version = sqlite3_column_int64(f->version, 0);
        (void) sqlite3_reset(f->version);
        return done;
}

static unsigned vacuum_nothing(void *arg, const char *schema, unsigned pages, unsigned free_pages, unsigned page_size) {
        (void) arg;
        (void) schema;
        (void) pages;
        (void) free_pages;
        (void) page_size;
        return 0;
}

page_file *page_file_open(const char *path) {
        page_file *f = calloc(1, sizeof *f);
        if (f == NULL || (f->path = strdup(path)) == NULL) {
                free(f);
                return NULL;
        }
        (void) (attach(f) &&
                (sqlite3_autovacuum_pages(f->db, vacuum_nothing, NULL, NULL) == SQLITE_OK || fail_by_sqlite(f)) &&
                prepare(f, "SELECT data FROM sqlite_dbpage('m') WHERE pgno = ?1", &f->get) &&
                prepare(f, PUT_SQL, &f->put) && prepare(f, PUT_SQL ", (?3, NULL, 'm')", &f->put_and_cut) &&
                prepare(f, "PRAGMA m.data_version", &f->version) && run(f, "BEGIN") &&
                get_number(f, "PRAGMA m.page_count", &f->pages) && get_number(f, "PRAGMA m.page_size", &f->page_size) &&
                get_number(f, "PRAGMA m.schema_version", &f->cookie) && get_version(f, &f->seen_version));
        return f;
}

const char *page_file_problem(const page_file *f) { return f->problem; }
uint32_t page_file_page_size(const page_file *f) { return f->page_size; }
uint32_t page_file_pages(const page_file *f) { return f->pages; }

/* A page is missing only after another program has cut the file. */
bool page_file_read(page_file *f, uint32_t number, uint8_t *ret_page) {
        int code = SQLITE_DONE;
        if (number <= f->pages && (code = sqlite3_bind_int64(f->get, 1, number)) == SQLITE_OK)
                code = sqlite3_step(f->get);
        const void *data = code == SQLITE_ROW ? sqlite3_column_blob(f->get, 0) : NULL;
        if (data != NULL && (uint32_t) sqlite3_column_bytes(f->get, 0) == f->page_size)
                memcpy(ret_page, data, f->page_size);
        else
                memset(ret_page, 0, f->page_size);
        if (number == 1)
                page_blank_header(ret_page);
        const bool done = data != NULL || code == SQLITE_DONE || fail_by_sqlite(f);
        (void) sqlite3_reset(f->get);
        return done;
}

bool page_file_is_foreign(page_file *f) {
        int64_t version = f->seen_version;
        int has_moved = 0;
        (void) sqlite3_file_control(f->db, "m", SQLITE_FCNTL_HAS_MOVED, &has_moved);
        return has_moved != 0 || (get_version(f, &version) && version != f->seen_version);
}

bool page_file_begin(page_file *f, bool is_durable) {
        if (is_durable != f->is_durable &&
            !run(f, is_durable ? "PRAGMA m.synchronous=FULL" : "PRAGMA m.synchronous=NORMAL"))
                return false;
        f->is_durable = is_durable;
        return run(f, "BEGIN IMMEDIATE");
}

static bool put(page_file *f, sqlite3_stmt *stmt, uint32_t number, const uint8_t *page) {
        const bool done = (sqlite3_bind_int64(stmt, 1, number) == SQLITE_OK &&
                           sqlite3_bind_blob(stmt, 2, page, (int) f->page_size, SQLITE_STATIC) == SQLITE_OK &&
                           sqlite3_step(stmt) == SQLITE_DONE) || fail_by_sqlite(f);
        (void) sqlite3_reset(stmt);
        return done;
}

bool page_file_write(page_file *f, uint32_t number, const uint8_t *page) { return put(f, f->put, number, page); }

bool page_file_commit(page_file *f, uint8_t *first_page, bool has_new_schema, uint32_t pages) {
        rq_assert(first_page != NULL || (!has_new_schema && pages == f->pages));
        f->cookie += has_new_schema;
        if (first_page != NULL)
                page_fill_header(first_page, f->cookie);
        (void) sqlite3_bind_int64(f->put_and_cut, 3, (int64_t) pages + 1);
        if ((first_page != NULL && !put(f, pages < f->pages ? f->put_and_cut : f->put, 1, first_page)) ||
            !run(f, "COMMIT"))
                return false;
        if (has_new_schema)
                (void) sqlite3_db_release_memory(f->db);
        f->pages = pages;
        return true;
}

void page_file_rollback(page_file *f) {
        if (f->db != NULL && !sqlite3_get_autocommit(f->db))
                (void) sqlite3_exec(f->db, "ROLLBACK", NULL, NULL, NULL);
}

uint64_t page_file_wal_bytes(page_file *f, uint64_t large) {
        RQ_CLEANUP(rq_freep) char *path = NULL;
        struct stat st = {0};
        if (asprintf(&path, "%s-wal", f->path) < 0) {
                path = NULL;
                return 0;
        }
        if (stat(path, &st) < 0 || (uint64_t) st.st_size < large)
                return (uint64_t) st.st_size;
        /* Programs that read hold it up, and aren't waited for. */
        (void) sqlite3_busy_timeout(f->db, 0);
        (void) sqlite3_exec(f->db, "PRAGMA m.wal_checkpoint(TRUNCATE)", NULL, NULL, NULL);
        (void) sqlite3_busy_timeout(f->db, PATIENCE_MS);
        return stat(path, &st) < 0 ? 0 : (uint64_t) st.st_size;
}

char *page_file_strict_table(const char *path) {
        sqlite3 *db = NULL;
        sqlite3_stmt *stmt = NULL;
        char *name = NULL;
        if (sqlite3_open_v2(path, &db, SQLITE_OPEN_READONLY, NULL) == SQLITE_OK &&
            sqlite3_prepare_v2(db, "SELECT name FROM pragma_table_list WHERE schema = 'main' AND strict", -1, &stmt,
                               NULL) == SQLITE_OK &&
            sqlite3_step(stmt) == SQLITE_ROW)
                name = strdup((const char *) sqlite3_column_text(stmt, 0));
        (void) sqlite3_finalize(stmt);
        (void) sqlite3_close(db);
        return name;
}

void page_file_freep(page_file **f) {
        page_file *old = RQ_TAKE(*f, NULL);
        if (old == NULL)
                return;
        (void) sqlite3_finalize(old->get);
        (void) sqlite3_finalize(old->put);
        (void) sqlite3_finalize(old->put_and_cut);
        (void) sqlite3_finalize(old->version);
        (void) sqlite3_close(old->db);
        free(old->path);
        free(old);
}
