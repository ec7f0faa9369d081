#include "storage/past_db.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "disk/free_room.h"
#include "disk/lone_file.h"
#include "disk/vfs.h"
#include "sqlite/bundled_functions.h"
#include "sqlite/connection.h"
#include "sqlite/extensions.h"

struct past_db {
        sqlite3_vfs outer;  /* the first member. It is the inner one, but for the database and its journal */
        sqlite3_vfs *inner; /* for temporary files, the clock and the rest */
        char name[32];
        bool registered;
        vfs *own_vfs;       /* the inner one, if the connection may write */
        files *files;
        past *past;
        sqlite3 *db;
        rq_err failure;

        const files_io *io;
        uint32_t page_size, pages;
        uint32_t past_pages; /* so many of the first ones may still be the past's */
        int own_fd;          /* has pages at their own offsets */
        rq_buf own;          /* a bit for each page that is there */
        uint64_t own_bytes, own_bytes_max;
};

typedef struct past_file {
        sqlite3_file base;
        past_db *d;
} past_file;

static past_db *db_of(sqlite3_file *file) { return ((past_file *) file)->d; }

/* --- pages ------------------------------------------------------------------------------------ */

static bool is_own(const past_db *d, uint32_t page) {
        return page / 8 < d->own.size && (d->own.data[page / 8] & 1u << page % 8) != 0;
}

static rq_err read_part(past_db *d, uint64_t offset, uint8_t *data, size_t size) {
        const uint32_t page = (uint32_t) (offset / d->page_size) + 1;
        const uint8_t *content;
        size_t there;
        if (is_own(d, page)) {
                const rq_err r = files_io_read_at(d->io, d->own_fd, data, size, offset, &there);
                return r < 0 ? r : there < size ? RQ_EIO : RQ_OK;
        }
        if (page > d->past_pages) {
                memset(data, 0, size);
                return RQ_OK;
        }
        const rq_err r = past_read(d->past, page, &content);
        if (r >= 0)
                memcpy(data, content + offset % d->page_size, size);
        return r;
}

rq_err past_db_read(past_db *d, uint64_t offset, void *data, size_t size) {
        rq_err r = RQ_OK;
        for (size_t done = 0, part; r >= 0 && done < size; done += part) {
                part = d->page_size - (size_t) ((offset + done) % d->page_size);
                part = part < size - done ? part : size - done;
                r = read_part(d, offset + done, (uint8_t *) data + done, part);
        }
        if (r < 0 && d->failure >= 0)
                d->failure = r;
        return r;
}

/* It takes no room that the database or its history may need. */
static rq_err make_own(past_db *d, uint32_t page) {
        if (d->own_bytes + d->page_size > d->own_bytes_max)
                return RQ_ETOOBIG;
        if (!free_room_lets_branch_grow(d->own_fd, d->own_bytes, d->page_size))
                return RQ_ENOSPC;
        if (page / 8 >= d->own.size) {
                const size_t more = page / 8 + 1 - d->own.size;
                if (rq_buf_reserve(&d->own, more) < 0)
                        return RQ_ENOMEM;
                memset(d->own.data + d->own.size, 0, more);
                d->own.size += more;
        }
        d->own.data[page / 8] |= (uint8_t) (1u << page % 8);
        d->own_bytes += d->page_size;
        return RQ_OK;
}

/* --- the file ---------------------------------------------------------------------------------- */

static int file_read(sqlite3_file *file, void *data, int size, sqlite3_int64 offset) {
        past_db *d = db_of(file);
        const rq_err r = past_db_read(d, (uint64_t) offset, data, (size_t) size);
        if (r < 0)
                return r == RQ_ECORRUPT && damage_was_met(false) ? SQLITE_IOERR_DATA : SQLITE_IOERR_READ;
        return (uint64_t) offset + (uint64_t) size > past_db_bytes(d) ? SQLITE_IOERR_SHORT_READ : SQLITE_OK;
}

static int file_write(sqlite3_file *file, const void *data, int size, sqlite3_int64 offset) {
        past_db *d = db_of(file);
        const uint32_t page = (uint32_t) ((uint64_t) offset / d->page_size) + 1;
        rq_err r = (uint32_t) size != d->page_size || (uint64_t) offset % d->page_size != 0 ? RQ_EIO : RQ_OK;
        if (r >= 0 && !is_own(d, page))
                r = make_own(d, page);
        if (r >= 0)
                r = files_io_write_at(d->io, d->own_fd, data, (size_t) size, (uint64_t) offset);
        if (r < 0) {
                d->failure = d->failure < 0 ? d->failure : r;
                return SQLITE_IOERR_WRITE;
        }
        d->pages = page > d->pages ? page : d->pages;
        return SQLITE_OK;
}

static int file_truncate(sqlite3_file *file, sqlite3_int64 size) {
        past_db *d = db_of(file);
        const uint32_t pages = (uint32_t) ((uint64_t) size / d->page_size);
        d->past_pages = pages < d->past_pages ? pages : d->past_pages;
        d->pages = pages;
        return SQLITE_OK;
}

static int file_size(sqlite3_file *file, sqlite3_int64 *ret_size) {
        *ret_size = (sqlite3_int64) past_db_bytes(db_of(file));
        return SQLITE_OK;
}

static int file_close(sqlite3_file *file) {
        (void) file;
        return SQLITE_OK;
}

static const sqlite3_io_methods methods = {
        .iVersion = 1,
        .xClose = file_close,
        .xRead = file_read,
        .xWrite = file_write,
        .xTruncate = file_truncate,
        .xSync = lone_file_ignore,
        .xFileSize = file_size,
        .xLock = lone_file_ignore,
        .xUnlock = lone_file_ignore,
        .xCheckReservedLock = lone_file_check_reserved,
        .xFileControl = lone_file_control,
        .xSectorSize = lone_file_sector_size,
        .xDeviceCharacteristics = lone_file_characteristics,
};

/* The journal is one more temporary file. */
static int vfs_open(sqlite3_vfs *outer, sqlite3_filename name, sqlite3_file *ret_file, int flags, int *ret_flags) {
        past_db *d = (past_db *) outer;
        ret_file->pMethods = NULL;
        if ((flags & SQLITE_OPEN_WAL) != 0)
                return SQLITE_CANTOPEN;
        if ((flags & SQLITE_OPEN_MAIN_JOURNAL) != 0)
                flags = (flags & ~SQLITE_OPEN_MAIN_JOURNAL) | SQLITE_OPEN_TEMP_JOURNAL;
        if ((flags & SQLITE_OPEN_MAIN_DB) == 0)
                return d->inner->xOpen(d->inner, name, ret_file, flags, ret_flags);
        *(past_file *) ret_file = (past_file) { .base.pMethods = &methods, .d = d };
        if (ret_flags != NULL)
                *ret_flags = flags;
        return SQLITE_OK;
}

static int vfs_delete(sqlite3_vfs *outer, const char *name, int sync_folder) {
        (void) outer;
        (void) name;
        (void) sync_folder;
        return SQLITE_OK;
}

static int vfs_access(sqlite3_vfs *outer, const char *name, int flags, int *ret_found) {
        (void) outer;
        (void) name;
        (void) flags;
        *ret_found = 0;
        return SQLITE_OK;
}

/* --- life --------------------------------------------------------------------------------------- */

static rq_err prepare_writing(past_db *d, const files *f) {
        d->own_fd = files_io_open_unnamed(d->io, files_folder_fd(f));
        const rq_err r =
                d->own_fd < 0 ? files_io_error(errno) : vfs_new(d->io, files_folder_fd(f), NULL, &d->own_vfs);
        if (r >= 0)
                vfs_limit_temporary(d->own_vfs, d->own_bytes_max);
        return r;
}

static rq_err register_vfs(past_db *d, const files *f) {
        const bool writes = d->own_vfs != NULL;
        d->inner = sqlite3_vfs_find(writes ? vfs_writer_name(d->own_vfs) : vfs_reader_name(files_vfs(f)));
        /* Not the whole struct: SQLite changes the link to the next VFS while others come and go. */
        const size_t methods_at = offsetof(sqlite3_vfs, pAppData);
        memcpy((char *) &d->outer + methods_at, (const char *) d->inner + methods_at, sizeof d->outer - methods_at);
        (void) snprintf(d->name, sizeof d->name, "rq-past-%p", (void *) d);
        d->outer.iVersion = d->inner->iVersion;
        d->outer.szOsFile = d->inner->szOsFile;
        d->outer.mxPathname = d->inner->mxPathname;
        d->outer.zName = d->name;
        d->outer.xOpen = vfs_open;
        d->outer.xDelete = vfs_delete;
        d->outer.xAccess = vfs_access;
        d->registered = sqlite3_vfs_register(&d->outer, 0) == SQLITE_OK;
        return d->registered ? RQ_OK : RQ_ENOMEM;
}

static rq_err connect(const past_db *d, connection_kind kind, sqlite3 **ret_db) {
        sqlite3 *db = NULL;
        rq_err r = connection_open(files_database_path(d->files), d->name, kind, &db);
        if (r >= 0)
                r = extensions_load(files_extensions(d->files), db);
        if (r >= 0 && kind == CONNECTION_READER)
                r = bundled_functions_install(db, files_extensions(d->files));
        if (r >= 0)
                r = files_share_regexp_rules(d->files, db);
        if (r >= 0)
                *ret_db = db;
        else
                (void) sqlite3_close(db);
        return r < 0 && d->failure < 0 ? d->failure : r;
}

rq_err past_db_open_reader(past_db *d, sqlite3 **ret_db) { return connect(d, CONNECTION_READER, ret_db); }

static void past_db_closep(past_db **d) { *d = past_db_close(*d); }

rq_err past_db_open(files *f, const history_moment *moment, uint64_t own_bytes_max, past_db **ret_db) {
        RQ_CLEANUP(past_db_closep) past_db *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        d->files = f;
        d->own_fd = -1;
        d->own_bytes_max = own_bytes_max;
        d->io = history_files(files_history(f))->io;
        rq_err r = past_open(files_history(f), moment, &d->past);
        if (r < 0)
                return r;
        d->page_size = past_page_size(d->past);
        d->pages = d->past_pages = past_commit(d->past)->pages;
        if (own_bytes_max > 0)
                r = prepare_writing(d, f);
        if (r >= 0)
                r = register_vfs(d, f);
        if (r >= 0 && own_bytes_max > 0)
                r = connect(d, CONNECTION_WRITER, &d->db);
        if (r >= 0)
                *ret_db = RQ_TAKE(d, NULL);
        return r;
}

past_db *past_db_close(past_db *d) {
        if (d == NULL)
                return NULL;
        (void) sqlite3_close(d->db);
        if (d->registered)
                (void) sqlite3_vfs_unregister(&d->outer);
        (void) vfs_free(d->own_vfs);
        (void) past_close(d->past);
        rq_closep(&d->own_fd);
        rq_buf_done(&d->own);
        free(d);
        return NULL;
}

sqlite3 *past_db_connection(const past_db *d) { return d->db; }
past *past_db_past(const past_db *d) { return d->past; }
uint64_t past_db_bytes(const past_db *d) { return (uint64_t) d->pages * d->page_size; }
uint64_t past_db_own_bytes(const past_db *d) { return d->own_bytes; }
void past_db_set_clock(past_db *d, uint64_t clock_us) { vfs_set_clock(d->own_vfs, clock_us); }

void past_db_limit(past_db *d, uint64_t own_bytes_max, uint64_t temporary_bytes_max) {
        d->own_bytes_max = own_bytes_max;
        vfs_limit_temporary(d->own_vfs, temporary_bytes_max);
}

rq_err past_db_failure(const past_db *d) {
        const vfs_failure other = d->own_vfs != NULL ? vfs_failed(d->own_vfs, false) : VFS_OK;
        return d->failure < 0          ? d->failure
               : other == VFS_FULL     ? RQ_ENOSPC
               : other == VFS_TOO_MUCH ? RQ_ETOOBIG
               : other == VFS_IO       ? RQ_EIO
                                       : RQ_OK;
}
