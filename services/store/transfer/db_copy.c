#include "transfer/db_copy.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "database/regexp.h"
#include "disk/files_io.h"
#include "disk/image.h"
#include "disk/pin.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/cpu_slots.h"
#include "sqlite/extensions.h"
#include "sqlite/wipe.h"
#include "storage/past_db.h"

enum {
        PAGES_AT_A_TIME = 1024, /* pages between two looks at the flag */
        STEPS_TO_LOOK   = 1000,
        PIECE_BYTES     = 64 * 1024,
        REPLACE_CACHE_KIB = 2048,
};

#define COPY_MARK ".copy-"

/* A copy needs no journal, since a half-made one is thrown away. */
static const char pragmas_of_copy[] =
        "PRAGMA journal_mode=OFF; PRAGMA synchronous=OFF; PRAGMA cache_size=-1024; PRAGMA secure_delete=OFF;";

static void close_database(sqlite3 **db) {
        (void) sqlite3_close(*db);
        *db = NULL;
}

static void free_text(char **text) { free(*text); }
static void free_sql(char **sql) { sqlite3_free(*sql); }

static bool is_stopped(const atomic_bool *stop) {
        return stop != NULL && atomic_load_explicit(stop, memory_order_relaxed);
}

/* Makes a file beside the database. It has its name only until SQLite has opened it. */
static rq_err make_file(const char *database, char **ret_path, int *ret_fd) {
        char *path;
        if (database == NULL || asprintf(&path, "%s" COPY_MARK "XXXXXX", database) < 0)
                return RQ_ENOMEM;
        int fd = mkostemp(path, O_CLOEXEC);
        if (fd < 0) {
                int e = errno;
                free(path);
                return files_io_error(e);
        }
        *ret_path = path;
        *ret_fd = fd;
        return RQ_OK;
}

void db_copy_clean(const char *database_path) {
        RQ_CLEANUP(free_text) char *folder = strdup(database_path);
        char *slash = folder != NULL ? strrchr(folder, '/') : NULL;
        if (slash == NULL)
                return;
        *slash = '\0';
        const char *name = slash + 1;
        size_t size = strlen(name);
        DIR *dir = opendir(folder);
        if (dir == NULL)
                return;
        for (const struct dirent *entry; (entry = readdir(dir)) != NULL;)
                if (strncmp(entry->d_name, name, size) == 0 &&
                    strncmp(entry->d_name + size, COPY_MARK, strlen(COPY_MARK)) == 0)
                        (void) unlinkat(dirfd(dir), entry->d_name, 0);
        (void) closedir(dir);
}

static rq_err open_copy(const char *path, sqlite3 **ret_db) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        int code = sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX | SQLITE_OPEN_PRIVATECACHE,
                                   NULL);
        if (code == SQLITE_OK)
                rq_sqlite_wipe_deleted(db);
        if (code == SQLITE_OK)
                code = sqlite3_exec(db, pragmas_of_copy, NULL, NULL, NULL);
        if (code != SQLITE_OK)
                return connection_error(code);
        *ret_db = RQ_TAKE(db, NULL);
        return RQ_OK;
}

/* SQLite commits in the step that copies the last page. hook, if not NULL, is called before that step; page_count is
 * then the size of the source, or less. */
static rq_err copy_pages(sqlite3 *to, sqlite3 *from, const atomic_bool *stop, const db_copy_hook *hook,
                         int64_t page_count) {
        sqlite3_backup *backup = sqlite3_backup_init(to, "main", from, "main");
        if (backup == NULL)
                return connection_error(sqlite3_errcode(to));
        int code = SQLITE_OK;
        for (int64_t left = page_count; code == SQLITE_OK && !is_stopped(stop); left -= PAGES_AT_A_TIME) {
                if (hook != NULL && left <= PAGES_AT_A_TIME) {
                        hook->before_commit(hook->arg);
                        hook = NULL;
                }
                code = sqlite3_backup_step(backup, PAGES_AT_A_TIME);
        }
        int end = sqlite3_backup_finish(backup);
        if (code == SQLITE_OK)
                return RQ_ECANCELED;
        return connection_error(code != SQLITE_DONE ? code : end);
}

rq_err db_copy_set_journal(int fd, db_journal journal) {
        const uint8_t versions[2] = { (uint8_t) journal, (uint8_t) journal };
        struct stat st;
        if (fstat(fd, &st) < 0)
                return files_io_error(errno);
        if (st.st_size < DB_HEADER_BYTES)
                return RQ_OK; /* the database has no page */
        return files_io_write_at(&files_io_kernel, fd, versions, sizeof versions, DB_VERSIONS_AT);
}

static rq_err copy_plain(sqlite3 *from, const atomic_bool *stop, char **ret_path, int *ret_fd) {
        RQ_CLEANUP(close_database) sqlite3 *to = NULL;
        rq_err r = make_file(sqlite3_db_filename(from, "main"), ret_path, ret_fd);
        if (r >= 0)
                r = open_copy(*ret_path, &to);
        if (r >= 0)
                r = copy_pages(to, from, stop, NULL, 0);
        /* When it is closed, the copy gets the marks of the source, whose VFS shows it as in WAL
         * mode. */
        if (to != NULL) {
                (void) sqlite3_close(to);
                to = NULL;
        }
        return r >= 0 ? db_copy_set_journal(*ret_fd, DB_ROLLBACK) : r;
}

/* No trigger or foreign key of the user's may act on the deletion. */
static rq_err empty_table(sqlite3 *db, const char *table) {
        RQ_CLEANUP(free_sql) char *sql = sqlite3_mprintf("DELETE FROM main.\"%w\"", table);
        if (sql == NULL)
                return RQ_ENOMEM;
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_TRIGGER, 0, NULL);
        (void) sqlite3_db_config(db, SQLITE_DBCONFIG_ENABLE_FKEY, 0, NULL);
        int code = sqlite3_exec(db, "SELECT 1 FROM main.sqlite_schema LIMIT 1", NULL, NULL, NULL);
        if (code != SQLITE_OK)
                return connection_error(code);
        code = sqlite3_table_column_metadata(db, "main", table, NULL, NULL, NULL, NULL, NULL, NULL);
        if (code == SQLITE_ERROR)
                return RQ_OK;
        return connection_error(code == SQLITE_OK ? sqlite3_exec(db, sql, NULL, NULL, NULL) : code);
}

rq_err db_copy_to(sqlite3 *from, const char *path, const char *emptied, const atomic_bool *stop) {
        RQ_CLEANUP(close_database) sqlite3 *to = NULL;
        rq_err r = open_copy(path, &to);
        if (r >= 0)
                r = copy_pages(to, from, stop, NULL, 0);
        close_database(&to);
        if (r < 0)
                return r;
        /* The copy is marked as in WAL mode, like its source. */
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDWR | O_CLOEXEC);
        r = fd < 0 ? files_io_error(errno) : db_copy_set_journal(fd, DB_ROLLBACK);
        if (r >= 0)
                r = open_copy(path, &to);
        return r < 0 ? r : empty_table(to, emptied);
}

rq_err db_copy_out_without(sqlite3 *from, const char *emptied, const atomic_bool *stop, int *ret_fd) {
        RQ_CLEANUP(free_text) char *path = NULL;
        RQ_CLEANUP(rq_closep) int fd = -1;
        rq_err r = make_file(sqlite3_db_filename(from, "main"), &path, &fd);
        if (r < 0)
                return r;
        r = db_copy_to(from, path, emptied, stop);
        (void) unlink(path);
        if (r >= 0)
                *ret_fd = RQ_TAKE(fd, -1);
        return r;
}

/* --- into the database ---------------------------------------------------------- */

static int get_number(sqlite3 *db, const char *sql) {
        sqlite3_stmt *stmt = NULL;
        int value = -1;
        if (sqlite3_prepare_v2(db, sql, -1, &stmt, NULL) == SQLITE_OK && sqlite3_step(stmt) == SQLITE_ROW)
                value = sqlite3_column_int(stmt, 0);
        (void) sqlite3_finalize(stmt);
        return value;
}

/* Judges an error. If the content can be blamed for it, it is the same on all nodes, and becomes a
 * problem. Any other error is this machine's. */
static rq_err judge(rq_err r, sqlite3 *db, char problem[static DB_COPY_PROBLEM_BYTES]) {
        int code = sqlite3_errcode(db) & 0xff;
        if (r >= 0 || (code != SQLITE_CORRUPT && code != SQLITE_CONSTRAINT && code != SQLITE_ERROR &&
                       code != SQLITE_NOTADB && code != SQLITE_TOOBIG))
                return r;
        (void) snprintf(problem, DB_COPY_PROBLEM_BYTES, "damaged, or not readable for this version: %.150s",
                        sqlite3_errmsg(db));
        return RQ_OK;
}

/* Replaces the content by a file of the same page size. The cache is small, so that pages leave for
 * the WAL as they come. */
static rq_err replace(sqlite3 *to, const char *path, const db_copy_hook *hook) {
        RQ_CLEANUP(close_database) sqlite3 *from = NULL;
        rq_err r = open_copy(path, &from);
        if (r < 0)
                return r;
        int cache = connection_lower_cache(to, REPLACE_CACHE_KIB);
        r = copy_pages(to, from, NULL, hook, get_number(from, "PRAGMA page_count"));
        connection_set_cache(to, cache);
        return r;
}

/* Opens a copy with extensions. When rows are moved, indexes that use functions and collations of
 * extensions are computed anew. */
static rq_err open_with(const char *path, const extensions *e, bool bundled, sqlite3 **ret_db) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        rq_err r = open_copy(path, &db);
        if (r >= 0)
                r = extensions_load(e, db);
        if (r >= 0 && bundled)
                r = bundled_functions_install(db, e);
        if (r < 0)
                return r;
        *ret_db = RQ_TAKE(db, NULL);
        return RQ_OK;
}

static rq_err vacuum_file(const char *path, const extensions *e, sqlite3 *writer, int page_size,
                          const char *vacuumed_path, char problem[static DB_COPY_PROBLEM_BYTES]) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        RQ_CLEANUP(free_sql)
        char *sql = sqlite3_mprintf("PRAGMA page_size=%d; VACUUM INTO %Q", page_size, vacuumed_path);
        rq_err r = sql == NULL ? RQ_ENOMEM : open_with(path, e, bundled_functions_are_installed(writer), &db);
        if (r >= 0)
                r = connection_error(regexp_set_rules(db, regexp_rules_of(writer)));
        if (r < 0)
                return r;
        return judge(connection_error(sqlite3_exec(db, sql, NULL, NULL, NULL)), db, problem);
}

static int page_size_of(const char *path) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        return open_copy(path, &db) < 0 ? -1 : get_number(db, "PRAGMA page_size");
}

static void unlink_path(char **path) {
        if (*path != NULL)
                (void) unlink(*path);
        free_text(path);
}

/* Replaces the content by a file of any page size. SQLite keeps the page size of a database in WAL
 * mode, so the file is converted to that. */
static rq_err replace_in_its_pages(sqlite3 *to, const char *path, const extensions *e, bool vacuum,
                                   const db_copy_hook *hook, char problem[static DB_COPY_PROBLEM_BYTES]) {
        RQ_CLEANUP(unlink_path) char *other = NULL;
        RQ_CLEANUP(rq_closep) int fd = -1;
        int wanted = get_number(to, "PRAGMA page_size"), found = page_size_of(path);
        problem[0] = '\0';
        if (wanted <= 0 || found <= 0)
                return RQ_EIO;
        if (wanted == found && !vacuum)
                return replace(to, path, hook);
        rq_err r = make_file(sqlite3_db_filename(to, "main"), &other, &fd);
        if (r >= 0)
                r = vacuum_file(path, e, to, wanted, other, problem);
        return r < 0 || problem[0] != '\0' ? r : replace(to, other, hook);
}

rq_err db_copy_in(sqlite3 *to, const char *path, const extensions *e, const db_copy_hook *hook,
                  char ret_problem[static DB_COPY_PROBLEM_BYTES]) {
        return replace_in_its_pages(to, path, e, false, hook, ret_problem);
}

rq_err db_copy_vacuum(sqlite3 *writer, const extensions *e, const db_copy_hook *hook,
                      char ret_problem[static DB_COPY_PROBLEM_BYTES]) {
        RQ_CLEANUP(unlink_path) char *path = NULL;
        RQ_CLEANUP(rq_closep) int fd = -1;
        ret_problem[0] = '\0';
        rq_err r = copy_plain(writer, NULL, &path, &fd);
        return r < 0 ? r : replace_in_its_pages(writer, path, e, true, hook, ret_problem);
}

/* --- out of it ------------------------------------------------------------------ */

static int on_progress(void *arg) {
        cpu_job_yield(UINT64_MAX);
        return is_stopped(arg);
}

/* Vacuums a copy into another file. VACUUM makes a transaction of its own, and nobody could say
 * which index that saw. So the copy is made first. */
static rq_err vacuum_into(const char *path, const extensions *e, const char *vacuumed_path, const atomic_bool *stop) {
        RQ_CLEANUP(close_database) sqlite3 *db = NULL;
        RQ_CLEANUP(free_sql) char *sql = sqlite3_mprintf("VACUUM INTO %Q", vacuumed_path);
        rq_err r = sql == NULL ? RQ_ENOMEM : open_with(path, e, true, &db);
        if (r < 0)
                return r;
        sqlite3_progress_handler(db, STEPS_TO_LOOK, on_progress, (void *) (uintptr_t) stop);
        int code = sqlite3_exec(db, sql, NULL, NULL, NULL);
        return (code & 0xff) == SQLITE_INTERRUPT ? RQ_ECANCELED : connection_error(code);
}

rq_err db_copy_out(sqlite3 *from, const extensions *e, bool vacuumed, const atomic_bool *stop, int *ret_fd) {
        RQ_CLEANUP(unlink_path) char *path = NULL, *vacuumed_path = NULL;
        RQ_CLEANUP(rq_closep) int fd = -1, vacuumed_fd = -1;
        rq_err r = copy_plain(from, stop, &path, &fd);
        if (r >= 0 && vacuumed) {
                r = make_file(sqlite3_db_filename(from, "main"), &vacuumed_path, &vacuumed_fd);
                if (r >= 0)
                        r = vacuum_into(path, e, vacuumed_path, stop);
                if (r >= 0)
                        r = db_copy_set_journal(vacuumed_fd, DB_ROLLBACK);
        }
        if (r < 0)
                return r;
        *ret_fd = vacuumed ? RQ_TAKE(vacuumed_fd, -1) : RQ_TAKE(fd, -1);
        return RQ_OK;
}

/* A database that never had a table names no encoding. In WAL mode it then looks like a file whose content is all in a
 * WAL that is missing, and a load refuses such a file. So the copy names UTF-8. */
static void mark_journal(uint8_t *piece, size_t size, uint64_t at, db_journal journal) {
        enum { ENCODING_LOW_BYTE_AT = 59, ENCODING_UTF8 = 1 };
        if (at != 0 || size < DB_HEADER_BYTES)
                return;
        piece[DB_VERSIONS_AT] = piece[DB_VERSIONS_AT + 1] = (uint8_t) journal;
        if (journal == DB_WAL && piece[ENCODING_LOW_BYTE_AT] == 0)
                piece[ENCODING_LOW_BYTE_AT] = ENCODING_UTF8;
}

typedef struct source {
        int fd;       /* if it is none of these */
        image *image;
        past_db *past;
        const pin *pin;
        uint64_t bytes;
} source;

static rq_err read_source(const source *from, uint64_t at, void *data, size_t size, size_t *ret_size) {
        *ret_size = from->bytes - at < size ? (size_t) (from->bytes - at) : size;
        if (from->past != NULL)
                return past_db_read(from->past, at, data, *ret_size);
        if (from->pin != NULL)
                return pin_read(from->pin, at, data, *ret_size);
        if (from->image == NULL)
                return files_io_read_at(&files_io_kernel, from->fd, data, size, at, ret_size);
        rq_err r = image_read(from->image, at, data, size, ret_size);
        if (r >= 0)
                image_release(from->image, at + *ret_size);
        return r;
}

static rq_err send_source(const source *from, db_journal journal, const db_copy_taker *taker) {
        RQ_CLEANUP(rq_freep) uint8_t *own = taker->room == NULL ? malloc(PIECE_BYTES) : NULL;
        size_t size;
        if (taker->room == NULL && own == NULL)
                return RQ_ENOMEM;
        for (uint64_t at = 0; at < from->bytes; at += size) {
                size_t room = PIECE_BYTES;
                uint8_t *piece = taker->room != NULL ? taker->room(taker->arg, &room) : own;
                if (piece == NULL)
                        return RQ_ECANCELED;
                rq_err r = read_source(from, at, piece, room, &size);
                if (r < 0 || size == 0)
                        return r < 0 ? r : RQ_EIO;
                mark_journal(piece, size, at, journal);
                if (!taker->send(taker->arg, rq_bytes_of(piece, size)))
                        return RQ_ECANCELED;
        }
        return RQ_OK;
}

rq_err db_copy_send_file(int fd, db_journal journal, const db_copy_taker *taker) {
        struct stat st;
        if (fstat(fd, &st) < 0)
                return files_io_error(errno);
        return send_source(&(source) { .fd = fd, .bytes = (uint64_t) st.st_size }, journal, taker);
}

rq_err db_copy_send_image(image *from, db_journal journal, const db_copy_taker *taker) {
        return send_source(&(source) { .fd = -1, .image = from, .bytes = image_facts_of(from)->bytes }, journal, taker);
}

rq_err db_copy_send_pin(const pin *from, db_journal journal, const db_copy_taker *taker) {
        return send_source(&(source) { .fd = -1, .pin = from, .bytes = pin_bytes(from) }, journal, taker);
}

rq_err db_copy_send_past(past_db *from, db_journal journal, const db_copy_taker *taker) {
        return send_source(&(source) { .fd = -1, .past = from, .bytes = past_db_bytes(from) }, journal, taker);
}
