#include "mirror/page_file.h"

#include <errno.h>
#include <sqlite3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "client/io/new_file.h"

enum { PATIENCE_MS = 10000, PROBLEM_BYTES = 512, WAL_MODE = 2 };

struct page_file {
        char *path;
        char problem[PROBLEM_BYTES];
        uint32_t page_size, pages;      /* pages: that the file has now */
        uint32_t written;
        new_file made;                  /* of a new one */
        bool is_new;
        sqlite3 *db;                    /* of one that is there */
        sqlite3_stmt *get, *put, *version;
        int64_t seen_version;           /* PRAGMA data_version, which others' writes change */
        uint8_t *first;                 /* page 1, which is written last */
        bool has_first;
        bool compares;                  /* page_file_sums() has read it: */
        uint64_t first_sum;             /* of the old page 1 */
        rq_hash_key key;
        uint32_t cookie;                /* of the file's schema */
        uint32_t others_cookie;         /* of the schema that it was made from */
};

static bool fail(page_file *f, const char *why) {
        (void) snprintf(f->problem, sizeof f->problem, "%s", why);
        return false;
}

static bool fail_by_sqlite(page_file *f) {
        const int code = sqlite3_errcode(f->db) & 0xff;
        return fail(f, code == SQLITE_BUSY     ? "another program writes to it"
                       : code == SQLITE_NOTADB ? "it is no SQLite file: delete it, and it is made anew"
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

static bool open_old(page_file *f) {
        return attach(f) &&
               (sqlite3_autovacuum_pages(f->db, vacuum_nothing, NULL, NULL) == SQLITE_OK || fail_by_sqlite(f)) &&
               get_number(f, "PRAGMA m.page_size", &f->page_size) &&
               prepare(f, "SELECT pgno, data FROM sqlite_dbpage('m')", &f->get) &&
               prepare(f, "INSERT INTO sqlite_dbpage(pgno, data, schema) VALUES (?1, ?2, 'm')", &f->put) &&
               prepare(f, "PRAGMA m.data_version", &f->version) && run(f, "BEGIN IMMEDIATE") &&
               get_version(f, &f->seen_version);
}

static bool open_new(page_file *f) {
        f->is_new = true;
        return new_file_open(&f->made, f->path) || fail(f, strerror(errno));
}

page_file *page_file_open(const char *path) {
        struct stat st;
        page_file *f = calloc(1, sizeof *f);
        if (f == NULL || (f->path = strdup(path)) == NULL) {
                free(f);
                return NULL;
        }
        const bool is_there = stat(path, &st) == 0;
        if (is_there && !S_ISREG(st.st_mode))
                (void) fail(f, "it is no file");
        else
                (void) (is_there && st.st_size > 0 ? open_old(f) : open_new(f));
        return f;
}

const char *page_file_problem(const page_file *f) { return f->problem; }
uint32_t page_file_page_size(const page_file *f) { return f->page_size; }

static uint32_t cookie_of(const uint8_t *page) {
        uint32_t cookie = 0;
        for (size_t i = 0; i < 4; i++)
                cookie = cookie << 8 | page[PAGE_COOKIE_AT + i];
        return cookie;
}

bool page_file_sums(page_file *f, const rq_hash_key *key, rq_buf *sums) {
        uint8_t page[PAGE_SIZE_MAX], sum[PAGE_SUM_BYTES];
        int code = SQLITE_DONE;
        while (f->get != NULL && (code = sqlite3_step(f->get)) == SQLITE_ROW) {
                const uint32_t number = (uint32_t) sqlite3_column_int64(f->get, 0);
                const void *data = sqlite3_column_blob(f->get, 1);
                if (data == NULL || (uint32_t) sqlite3_column_bytes(f->get, 1) != f->page_size ||
                    number != f->pages + 1)
                        return fail(f, "its pages can't be read");
                f->pages = number;
                memcpy(page, data, f->page_size);
                const uint64_t value = page_sum(key, number, page, f->page_size);
                if (number == 1) {
                        f->compares = true;
                        f->key = *key;
                        f->first_sum = value;
                        f->cookie = cookie_of(page);
                }
                rq_put_u64(sum, value);
                if (number <= PAGE_SUMS_MAX && rq_buf_append(sums, sum, sizeof sum) < 0)
                        return fail(f, "out of memory");
        }
        if (f->get != NULL)
                (void) sqlite3_reset(f->get);
        return code == SQLITE_DONE || fail_by_sqlite(f);
}

static bool write_page(page_file *f, uint32_t number, const uint8_t *page) {
        const int bound = page != NULL ? sqlite3_bind_blob(f->put, 2, page, (int) f->page_size, SQLITE_STATIC)
                                       : sqlite3_bind_null(f->put, 2);
        const bool done = sqlite3_bind_int64(f->put, 1, number) == SQLITE_OK && bound == SQLITE_OK &&
                          sqlite3_step(f->put) == SQLITE_DONE;
        if (!done)
                (void) fail_by_sqlite(f);
        (void) sqlite3_reset(f->put);
        return done;
}

bool page_file_put(page_file *f, uint32_t number, const uint8_t *page, uint32_t page_size) {
        f->page_size = page_size;
        if (f->is_new) {
                f->written++;
                return rq_write_whole_at(fileno(f->made.file), rq_bytes_of(page, page_size),
                                         (uint64_t) (number - 1) * page_size) == RQ_OK ||
                       fail(f, strerror(errno));
        }
        if (number > 1) {
                f->written++;
                return write_page(f, number, page);
        }
        if (f->first == NULL && (f->first = malloc(page_size)) == NULL)
                return fail(f, "out of memory");
        memcpy(f->first, page, page_size);
        f->has_first = true;
        return true;
}

/* So that the files beside it are there. */
static bool open_once(page_file *f) {
        uint32_t tables;
        return attach(f) && get_number(f, "SELECT count(*) FROM m.sqlite_schema", &tables);
}

/* Deletes the files that a deleted database has left beside its place. SQLite would take them for this one's. */
static void delete_beside(const page_file *f) {
        static const char *const ends[] = { "-wal", "-shm", "-journal" };
        for (size_t i = 0; i < sizeof ends / sizeof ends[0]; i++) {
                RQ_CLEANUP(rq_freep) char *path = NULL;
                if (asprintf(&path, "%s%s", f->path, ends[i]) >= 0)
                        (void) unlink(path);
        }
}

static bool complete_new(page_file *f, uint32_t pages) {
        static const uint8_t marks[] = { WAL_MODE, WAL_MODE };
        const int fd = fileno(f->made.file);
        if (rq_write_whole_at(fd, rq_bytes_of(marks, sizeof marks), PAGE_VERSIONS_AT) < 0 ||
            ftruncate(fd, (off_t) pages * f->page_size) < 0)
                return fail(f, strerror(errno));
        delete_beside(f);
        f->is_new = false;
        return (new_file_close(&f->made, true) || fail(f, strerror(errno))) && open_once(f);
}

/* A comparison may have found another database, whose schema has the same cookie. */
static bool write_first(page_file *f) {
        const uint32_t others = cookie_of(f->first);
        if (f->compares || others != f->others_cookie)
                f->cookie++;
        f->others_cookie = others;
        for (size_t i = 0; i < 4; i++)
                f->first[PAGE_COOKIE_AT + i] = (uint8_t) (f->cookie >> (24 - 8 * i));
        f->first[PAGE_VERSIONS_AT] = f->first[PAGE_VERSIONS_AT + 1] = WAL_MODE;
        return write_page(f, 1, f->first);
}

static bool complete_old(page_file *f, uint32_t pages) {
        if (f->compares && !f->has_first)
                return fail(f, "the node has sent no first page");
        if (f->compares && page_sum(&f->key, 1, f->first, f->page_size) == f->first_sum && f->written == 0 &&
            pages == f->pages) {
                f->others_cookie = cookie_of(f->first);
                f->has_first = false;
        }
        f->written += f->has_first;
        return (!f->has_first || write_first(f)) && (pages >= f->pages || write_page(f, pages + 1, NULL)) &&
               run(f, f->written > 0 ? "COMMIT" : "ROLLBACK");
}

bool page_file_complete(page_file *f, uint32_t pages, uint32_t *ret_changed) {
        const bool done = f->is_new ? complete_new(f, pages) : complete_old(f, pages);
        f->pages = pages;
        f->compares = f->has_first = false;
        *ret_changed = f->written;
        return done;
}

bool page_file_go_on(page_file *f, bool *ret_foreign) {
        int64_t version = 0;
        f->written = 0;
        if (!run(f, "BEGIN IMMEDIATE") || !get_version(f, &version))
                return false;
        *ret_foreign = version != f->seen_version;
        return true;
}

void page_file_undo(page_file *f) {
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
        if (stat(path, &st) < 0 || (uint64_t) st.st_size < large || f->db == NULL)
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
        if (old->is_new && old->made.file != NULL)
                (void) new_file_close(&old->made, false);
        (void) sqlite3_finalize(old->get);
        (void) sqlite3_finalize(old->put);
        (void) sqlite3_finalize(old->version);
        (void) sqlite3_close(old->db); /* an open transaction is undone */
        free(old->first);
        free(old->path);
        free(old);
}
