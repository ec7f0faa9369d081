#include "disk/vfs.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/database_file.h"
#include "disk/free_room.h"
#include "disk/lone_file.h"
#include "disk/memory_file.h"
#include "disk/wal_frame.h"
#include "disk/wal_room.h"
#include "disk/wal_seal.h"
#include "log/log.h"
#include "sqlite/cpu_slots.h"

/* Milliseconds from SQLite's day 0 (Julian day) to 1970. */
#define UNIX_EPOCH_MS INT64_C(210866760000000)

typedef enum file_role { ROLE_DATABASE, ROLE_WAL, ROLE_TEMP } file_role;

/* SQLite knows connections, not threads. But whether a read may wait depends on the thread that
 * runs it. */
static _Thread_local bool hasty, delayed;
static _Thread_local uint32_t hasty_reads;

/* To be called before what may block. True: it must fail instead. */
static bool would_wait(void) {
        delayed |= hasty;
        return hasty;
}

struct vfs {
        sqlite3_vfs writer, reader;
        char writer_name[32], reader_name[32];
        sqlite3_vfs *base; /* for everything that isn't a file: sleep, randomness, extensions */
        const files_io *io;
        int folder_fd;
        live_files files; /* a view has its own WAL and frames, whose damage is not the database's */
        wal_index *index;
        pin_set *pins; /* NULL for a view, and without a database */
        atomic_uint_fast64_t clock_us;
        atomic_int failure;
        atomic_uint_fast64_t view_bytes_max;

        vfs *of;               /* for a view: the VFS that it is a view of; */
        pin pin;               /* the state that it sees; */
        atomic_uint_fast64_t own_bytes; /* the end of what was written to its own wal_fd */
        rq_log_limit failure_log; /* the writer's thread */
        wal_frame frame;          /* likewise */
        uint64_t wal_bytes;       /* likewise; UINT64_MAX: not known */
        struct { uint64_t bytes, written; bool is_met; } leave; /* likewise; vfs_leave_free() */
        bool registered;
        uint64_t temporary_bytes, temporary_bytes_max; /* of a branch; 0: they aren't counted */

        /* Locks of the database file, as in https://sqlite.org/lockingv3.html */
        pthread_mutex_t mutex;
        int shared_count;
        const struct vfs_file *reserved, *pending;
};

typedef struct vfs_file {
        sqlite3_file base;
        vfs *vfs;
        file_role role;
        int fd;
        bool writer;
        int lock;
        wal_index_user user;
        wal_index *own_index; /* of a reader's database file, once SQLite has mapped it; */
        pin pin;              /* and the state that its transaction sees */
        wal_seal seal; /* of a WAL */
        wal_room room; /* likewise */
        uint64_t bytes; /* its part of temporary_bytes */
} vfs_file;

/* Failures */

static const char *verb_of(int code) {
        switch (code) {
        case SQLITE_IOERR_READ:     return "read";
        case SQLITE_IOERR_WRITE:    return "write";
        case SQLITE_IOERR_TRUNCATE: return "cut";
        case SQLITE_IOERR_FSTAT:    return "look at";
        case SQLITE_CANTOPEN:       return "make";
        default:                    return "map";
        }
}

/* Logs a failure of the writer, since the error alone tells neither file nor reason. The write is
 * tried again and again, so there is only a line once in a while. */
static void tell(vfs_file *file, int errno_value, int code) {
        static const char *const files[] = { [ROLE_DATABASE] = DATABASE_FILE_NAME, [ROLE_WAL] = DATABASE_WAL_NAME,
                                             [ROLE_TEMP] = "a temporary file beside the database" };
        uint32_t suppressed;
        if (rq_log_allowed(&file->vfs->failure_log, &suppressed))
                rq_log_warning("The writer cannot %s %s: %s", verb_of(code), files[file->role], strerror(errno_value));
}

static int record(vfs_file *file, int errno_value, int code) {
        bool full = files_io_error(errno_value) == RQ_ENOSPC;
        int none = VFS_OK;
        if (file->writer && atomic_compare_exchange_strong(&file->vfs->failure, &none, full ? VFS_FULL : VFS_IO))
                tell(file, errno_value, code);
        return full && code == SQLITE_IOERR_WRITE ? SQLITE_FULL : code;
}

/* The errno of a write that failed just now. It is only for messages, and decides nothing. */
static int write_errno(rq_err r) { return r != RQ_ENOSPC ? EIO : errno == EFBIG || errno == EDQUOT ? errno : ENOSPC; }

/* Files */

/* Counts a temporary file of a branch up to this size. False: it may not grow so far, and that is recorded. */
static bool count_temporary(vfs_file *file, uint64_t bytes) {
        vfs *v = file->vfs;
        if (v->temporary_bytes_max == 0 || bytes <= file->bytes)
                return true;
        const uint64_t more = bytes - file->bytes;
        const bool is_too_much = v->temporary_bytes + more > v->temporary_bytes_max;
        if (is_too_much || !free_room_lets_branch_grow(file->fd, file->bytes, more)) {
                atomic_store(&v->failure, is_too_much ? VFS_TOO_MUCH : VFS_FULL);
                return false;
        }
        v->temporary_bytes += more;
        file->bytes = bytes;
        return true;
}

static void uncount_temporary(vfs_file *file, uint64_t bytes) {
        if (bytes >= file->bytes)
                return;
        file->vfs->temporary_bytes -= file->bytes - bytes;
        file->bytes = bytes;
}

static int file_close(sqlite3_file *base) {
        vfs_file *file = (vfs_file *) base;
        uncount_temporary(file, 0);
        if (file->role == ROLE_TEMP)
                (void) close(file->fd);
        return SQLITE_OK;
}

/* Lets SQLite see a database in WAL mode (database_file.h). It reads these bytes with page 1, or
 * with the header. */
static void show_wal_mode(uint8_t *data, size_t size, uint64_t offset) {
        if (offset <= DATABASE_MODE_OFFSET && offset + size >= DATABASE_MODE_OFFSET + DATABASE_MODE_BYTES)
                memset(data + (DATABASE_MODE_OFFSET - offset), DATABASE_MODE_WAL, DATABASE_MODE_BYTES);
}

/* The state that stands for this file. NULL: the file itself is read, as by the writer. A reader does that only for the
 * header, when it opens. */
static const pin *pin_of(const vfs_file *file) {
        const pin *p = file->vfs->of != NULL ? &file->vfs->pin : &file->pin;
        return file->role == ROLE_DATABASE && pin_is_held(p) ? p : NULL;
}

/* Finds the frame that an offset of the WAL is in. *ret_within: counted from the frame's header. */
static uint32_t frame_at(const vfs *v, uint64_t offset, size_t *ret_within) {
        const uint64_t frame_bytes = WAL_FRAME_HEADER_BYTES + v->files.page_size;
        *ret_within = (offset - WAL_HEADER_BYTES) % frame_bytes;
        return (uint32_t) ((offset - WAL_HEADER_BYTES) / frame_bytes + 1);
}

/* Reads a verified page: from the pin, if there is one. RQ_EAGAIN: without may_wait, that is not possible now. */
static rq_err read_page(const vfs_file *file, const page_place *at, bool may_wait, uint8_t *ret_page) {
        const live_files *files = &file->vfs->files;
        const pin *p = pin_of(file);
        if (may_wait)
                return p != NULL ? pin_read(p, at->offset, ret_page, files->page_size)
                                 : live_files_read(files, at, ret_page);
        const bool is_read = p != NULL ? pin_read_cached(p, at->page, ret_page)
                                       : live_files_read_cached(files, at, ret_page);
        return is_read ? RQ_OK : RQ_EAGAIN;
}

/* Another read may use the CPU while this one waits for the disk. */
static rq_err read_lending_cpu(const vfs_file *file, const page_place *at, uint8_t *ret_page) {
        if (hasty)
                return read_page(file, at, false, ret_page);
        if (!cpu_job_is_awaited())
                return read_page(file, at, true, ret_page);
        if (read_page(file, at, false, ret_page) >= 0)
                return RQ_OK;
        cpu_job_pause();
        const rq_err r = read_page(file, at, true, ret_page);
        cpu_job_resume();
        return r;
}

/* SQLite reads large values in parts of pages, but only a whole page can be verified. */
static rq_err read_in_page(const vfs_file *file, const page_place *at, size_t skipped, void *data, size_t size) {
        const uint32_t page_size = file->vfs->files.page_size;
        if (size == page_size && skipped == 0)
                return read_lending_cpu(file, at, data);
        if (skipped + size > page_size)
                return RQ_EINVAL;
        RQ_CLEANUP(rq_freep) uint8_t *whole = malloc(page_size);
        const rq_err r = whole == NULL ? RQ_ENOMEM : read_lending_cpu(file, at, whole);
        if (r >= 0)
                memcpy(data, whole + skipped, size);
        return r;
}

/* For what is no page. *ret_size is less than size at the end of the file. */
static rq_err read_plain(const vfs_file *file, void *data, size_t size, uint64_t offset, size_t *ret_size) {
        const files_io *io = file->vfs->io;
        if (!hasty)
                return files_io_read_at(io, file->fd, data, size, offset, ret_size) < 0 ? RQ_EIO : RQ_OK;
        *ret_size = size;
        return io->pread_cached != NULL &&
                               io->pread_cached(io->context, file->fd, data, size, (off_t) offset) == (ssize_t) size
                       ? RQ_OK
                       : RQ_EAGAIN;
}

static rq_err read_database(const vfs_file *file, uint8_t *data, size_t size, uint64_t offset, size_t *ret_size) {
        const live_files *files = &file->vfs->files;
        const pin *p = pin_of(file);
        const page_place at = live_files_place(files, (uint32_t) (offset / files->page_size) + 1, 0);
        *ret_size = p != NULL && at.page > p->state.pages ? 0 : size;
        const rq_err r = read_in_page(file, &at, (size_t) (offset - at.offset), data, size);
        if (r >= 0)
                show_wal_mode(data, *ret_size, offset);
        return r;
}

/* SQLite reads a frame with its header to check or compute the WAL's own checksums. */
static rq_err read_wal(const vfs_file *file, uint8_t *data, size_t size, uint64_t offset, size_t *ret_size) {
        const live_files *files = &file->vfs->files;
        size_t within;
        if (offset < WAL_HEADER_BYTES)
                return read_plain(file, data, size, offset, ret_size);
        const uint32_t frame = frame_at(file->vfs, offset, &within);
        if (within >= WAL_FRAME_HEADER_BYTES) {
                const page_place at = live_files_place(files, frame_sums_get(files->frames, frame).page, frame);
                *ret_size = size;
                return read_in_page(file, &at, within - WAL_FRAME_HEADER_BYTES, data, size);
        }
        const rq_err r = read_plain(file, data, size, offset, ret_size);
        if (r < 0 || *ret_size != WAL_FRAME_HEADER_BYTES + files->page_size)
                return r;
        return live_files_verify_frame(files, frame, data);
}

static int record_damage(vfs_file *file) {
        if (file->writer)
                atomic_store(&file->vfs->failure, VFS_DAMAGED);
        return SQLITE_IOERR_DATA;
}

static int file_read(sqlite3_file *base, void *data, int size, sqlite3_int64 offset) {
        vfs_file *file = (vfs_file *) base;
        size_t done = 0;
        rq_err r;
        if (file->role == ROLE_WAL && file->writer)
                wal_frame_note_read(&file->vfs->frame, (uint64_t) offset);
        if (hasty && (delayed || hasty_reads-- == 0)) {
                r = RQ_EAGAIN;
        } else if (file->role == ROLE_DATABASE) {
                r = read_database(file, data, (size_t) size, (uint64_t) offset, &done);
        } else if (file->role == ROLE_TEMP) {
                r = read_plain(file, data, (size_t) size, (uint64_t) offset, &done);
        } else if (!hasty && file->writer && wal_seal_asked((size_t) size, (uint64_t) offset)) {
                r = wal_seal_sum(&file->seal, &file->vfs->files, (uint64_t) offset, data);
                if (r < 0 && (r != RQ_ECORRUPT || !damage_was_met(false)))
                        return record(file, write_errno(r), SQLITE_IOERR_WRITE);
                done = (size_t) size;
        } else {
                r = read_wal(file, data, (size_t) size, (uint64_t) offset, &done);
        }
        if (r < 0 && would_wait())
                return SQLITE_IOERR_READ;
        if (r == RQ_ECORRUPT && (file->role == ROLE_DATABASE || file->vfs->of == NULL))
                return record_damage(file);
        if (r < 0)
                return record(file, r == RQ_ENOMEM ? ENOMEM : EIO, SQLITE_IOERR_READ);
        if (done == (size_t) size)
                return SQLITE_OK;
        memset((char *) data + done, 0, (size_t) size - done);
        return SQLITE_IOERR_SHORT_READ;
}

static bool may_write(const vfs_file *file) {
        return file->role == ROLE_TEMP || (file->role == ROLE_WAL && file->writer);
}

/* SQLite writes the WAL's header, a frame's header, or a frame's whole page. */
static rq_err note_frame(vfs *v, const void *data, size_t size, uint64_t offset) {
        size_t within;
        if (offset < WAL_HEADER_BYTES)
                return RQ_OK;
        const uint32_t frame = frame_at(v, offset, &within);
        if (within == 0)
                return frame_sums_note_header(v->files.frames, frame, data);
        rq_assert(within == WAL_FRAME_HEADER_BYTES && size == v->files.page_size);
        frame_sums_note_page(v->files.frames, frame, data, v->files.page_size);
        return RQ_OK;
}

static int write_wal(vfs_file *file, const void *data, size_t size, uint64_t offset) {
        vfs *v = file->vfs;
        if (v->of == NULL && !wal_room_is_left(&file->room, v->files.database_fd, data, size, offset)) {
                wal_frame_drop(&v->frame);
                return record(file, ENOSPC, SQLITE_IOERR_WRITE);
        }
        const uint64_t bytes_max = v->of != NULL ? atomic_load(&v->of->view_bytes_max) : 0;
        if (bytes_max != 0 && offset + size > bytes_max && !free_room_lets_branch_grow(file->fd, offset, size)) {
                wal_frame_drop(&v->frame);
                atomic_store(&v->failure, VFS_TOO_MUCH);
                return SQLITE_IOERR_WRITE;
        }
        if (note_frame(v, data, size, offset) < 0) {
                wal_frame_drop(&v->frame);
                return record(file, ENOMEM, SQLITE_IOERR_WRITE);
        }
        const rq_err r = wal_frame_write(&v->frame, v->io, file->fd, data, size, offset);
        if (r < 0) {
                vfs_wal_resized(v);
                return record(file, write_errno(r), SQLITE_IOERR_WRITE);
        }
        if (offset + size > v->wal_bytes && !wal_frame_waits(&v->frame))
                v->wal_bytes = offset + size;
        wal_seal_wrote(&file->seal, size, offset);
        if (v->of != NULL && offset + size > atomic_load(&v->own_bytes))
                atomic_store(&v->own_bytes, offset + size);
        return SQLITE_OK;
}

/* Looks at the disk once for each MiB that is written. */
static bool must_leave_rest(const vfs_file *file, size_t size) {
        vfs *v = file->vfs;
        if (!file->writer || v->leave.bytes == 0 || (v->leave.written += size) < FREE_ROOM_TRIFLE_BYTES)
                return false;
        v->leave.written = 0;
        const bool must = free_room(file->fd) < v->leave.bytes + size;
        v->leave.is_met |= must;
        return must;
}

static int file_write(sqlite3_file *base, const void *data, int size, sqlite3_int64 offset) {
        vfs_file *file = (vfs_file *) base;
        if (!may_write(file))
                return record(file, EIO, SQLITE_IOERR_WRITE);
        if (would_wait())
                return SQLITE_IOERR_WRITE;
        if (must_leave_rest(file, (size_t) size)) {
                if (file->role == ROLE_WAL)
                        wal_frame_drop(&file->vfs->frame);
                return record(file, ENOSPC, SQLITE_IOERR_WRITE);
        }
        if (file->role == ROLE_WAL)
                return write_wal(file, data, (size_t) size, (uint64_t) offset);
        if (!count_temporary(file, (uint64_t) offset + (uint64_t) size))
                return SQLITE_FULL;
        const rq_err r = files_io_write_at(file->vfs->io, file->fd, data, (size_t) size, (uint64_t) offset);
        return r < 0 ? record(file, write_errno(r), SQLITE_IOERR_WRITE) : SQLITE_OK;
}

static int file_truncate(sqlite3_file *base, sqlite3_int64 size) {
        vfs_file *file = (vfs_file *) base;
        const files_io *io = file->vfs->io;
        if (!may_write(file))
                return record(file, EIO, SQLITE_IOERR_TRUNCATE);
        uncount_temporary(file, (uint64_t) size);
        if (file->role == ROLE_WAL)
                vfs_wal_resized(file->vfs);
        return io->truncate(io->context, file->fd, (off_t) size) < 0 ? record(file, errno, SQLITE_IOERR_TRUNCATE)
                                                                     : SQLITE_OK;
}

static int file_size(sqlite3_file *base, sqlite3_int64 *ret_size) {
        vfs_file *file = (vfs_file *) base;
        const pin *p = pin_of(file);
        struct stat st;
        if (p != NULL) {
                *ret_size = (sqlite3_int64) pin_bytes(p);
                return SQLITE_OK;
        }
        if (fstat(file->fd, &st) < 0)
                return record(file, errno, SQLITE_IOERR_FSTAT);
        *ret_size = st.st_size;
        return SQLITE_OK;
}

/* Locks of the database file. WAL mode needs no more than SHARED, but SQLite
 * asks for EXCLUSIVE when it would close the last connection or leave WAL. */

static int take_lock(vfs *v, vfs_file *file, int level) {
        if (level == SQLITE_LOCK_SHARED) {
                if (v->pending != NULL)
                        return SQLITE_BUSY;
                v->shared_count++;
                file->lock = SQLITE_LOCK_SHARED;
                return SQLITE_OK;
        }
        if (v->reserved != NULL && v->reserved != file)
                return SQLITE_BUSY;
        v->reserved = file;
        if (level == SQLITE_LOCK_RESERVED) {
                file->lock = SQLITE_LOCK_RESERVED;
                return SQLITE_OK;
        }
        v->pending = file;
        file->lock = SQLITE_LOCK_PENDING;
        if (v->shared_count > 1)
                return SQLITE_BUSY;
        file->lock = SQLITE_LOCK_EXCLUSIVE;
        return SQLITE_OK;
}

static int file_lock(sqlite3_file *base, int level) {
        vfs_file *file = (vfs_file *) base;
        vfs *v = file->vfs;
        int r = SQLITE_OK;
        if (file->role != ROLE_DATABASE || file->lock >= level)
                return SQLITE_OK;
        (void) pthread_mutex_lock(&v->mutex);
        r = take_lock(v, file, level);
        (void) pthread_mutex_unlock(&v->mutex);
        return r;
}

static int file_unlock(sqlite3_file *base, int level) {
        vfs_file *file = (vfs_file *) base;
        vfs *v = file->vfs;
        if (file->role != ROLE_DATABASE || file->lock <= level)
                return SQLITE_OK;
        (void) pthread_mutex_lock(&v->mutex);
        if (v->reserved == file)
                v->reserved = NULL;
        if (v->pending == file)
                v->pending = NULL;
        if (level == SQLITE_LOCK_NONE)
                v->shared_count--;
        file->lock = level;
        (void) pthread_mutex_unlock(&v->mutex);
        return SQLITE_OK;
}

static int file_check_reserved(sqlite3_file *base, int *ret_reserved) {
        vfs *v = ((vfs_file *) base)->vfs;
        (void) pthread_mutex_lock(&v->mutex);
        *ret_reserved = v->reserved != NULL;
        (void) pthread_mutex_unlock(&v->mutex);
        return SQLITE_OK;
}

static int file_characteristics(sqlite3_file *base) {
        (void) base;
        /* Large values are read without their pages in between. */
        return SQLITE_IOCAP_POWERSAFE_OVERWRITE | SQLITE_IOCAP_SUBPAGE_READ;
}

/* The wal-index */

static wal_index *index_of(const vfs_file *file) { return file->writer ? file->vfs->index : file->own_index; }

static rq_err show_pin(wal_index *index, const pin *p) {
        return wal_index_set_empty(index, p->state.frames, p->state.pages, p->state.page_size);
}

/* The index has a valid header from the start, or SQLite would build it from the WAL. That header is of no state. */
static rq_err make_own_index(vfs_file *file) {
        rq_err r = wal_index_new(&file->own_index);
        if (r >= 0)
                r = wal_index_set_empty(file->own_index, UINT64_MAX, 0, 0);
        if (r < 0)
                file->own_index = wal_index_free(file->own_index);
        return r;
}

static int file_shm_map(sqlite3_file *base, int region, int bytes, int extend, void volatile **ret_memory) {
        vfs_file *file = (vfs_file *) base;
        if (index_of(file) == NULL && make_own_index(file) < 0)
                return SQLITE_NOMEM;
        int r = wal_index_map(index_of(file), region, bytes, extend, ret_memory);
        return r == SQLITE_OK ? r : record(file, ENOMEM, r);
}

/* A reader has a pin exactly while it has a read lock. SQLite reads the header, takes that lock, and compares the
 * header. If the pin is of another state than the one before, it finds a difference, and starts over. It also does so
 * after SQLITE_BUSY. */
static int follow_read_lock(vfs_file *file) {
        if (!wal_index_is_reading(&file->user)) {
                pin_release(&file->pin);
        } else if (!pin_is_held(&file->pin)) {
                if (pin_take(file->vfs->pins, &file->pin) < 0) {
                        wal_index_leave(file->own_index, &file->user);
                        return SQLITE_BUSY;
                }
                rq_assert(show_pin(file->own_index, &file->pin) == RQ_OK);
        }
        return SQLITE_OK;
}

static int file_shm_lock(sqlite3_file *base, int first, int count, int flags) {
        vfs_file *file = (vfs_file *) base;
        const int r = wal_index_lock(index_of(file), &file->user, first, count, flags);
        return r != SQLITE_OK || file->writer ? r : follow_read_lock(file);
}

static void file_shm_barrier(sqlite3_file *base) {
        const vfs_file *file = (vfs_file *) base;
        rq_assert(!file->writer || !wal_frame_waits(&file->vfs->frame)); /* a commit becomes visible here */
        wal_index_barrier(index_of(file));
}

static int file_shm_unmap(sqlite3_file *base, int delete) {
        vfs_file *file = (vfs_file *) base;
        (void) delete;
        if (index_of(file) != NULL)
                wal_index_leave(index_of(file), &file->user);
        pin_release(&file->pin);
        file->own_index = wal_index_free(file->own_index);
        return SQLITE_OK;
}

static const sqlite3_io_methods methods = {
        .iVersion = 2,
        .xClose = file_close,
        .xRead = file_read,
        .xWrite = file_write,
        .xTruncate = file_truncate,
        .xSync = lone_file_ignore,
        .xFileSize = file_size,
        .xLock = file_lock,
        .xUnlock = file_unlock,
        .xCheckReservedLock = file_check_reserved,
        .xFileControl = lone_file_control,
        .xSectorSize = lone_file_sector_size,
        .xDeviceCharacteristics = file_characteristics,
        .xShmMap = file_shm_map,
        .xShmLock = file_shm_lock,
        .xShmBarrier = file_shm_barrier,
        .xShmUnmap = file_shm_unmap,
};

/* Names */

static bool is_database(const char *name) {
        size_t length = strlen(name), own = strlen(DATABASE_FILE_NAME);
        if (length < own || strcmp(name + length - own, DATABASE_FILE_NAME) != 0)
                return false;
        return length == own || name[length - own - 1] == '/';
}

_Static_assert(sizeof(memory_file) <= sizeof(vfs_file), "SQLite sets aside as much for either");

static int vfs_open(sqlite3_vfs *base, sqlite3_filename name, sqlite3_file *ret_file, int flags, int *ret_flags) {
        vfs *v = base->pAppData;
        vfs_file *file = (vfs_file *) ret_file;

        memset(file, 0, sizeof *file);
        file->vfs = v;
        file->writer = base == &v->writer;
        if (flags & SQLITE_OPEN_MAIN_DB && name != NULL && is_database(name)) {
                file->role = ROLE_DATABASE;
                file->fd = v->files.database_fd;
        } else if (flags & SQLITE_OPEN_WAL) {
                file->role = ROLE_WAL;
                file->fd = v->files.wal_fd;
                /* If SQLite can't write the WAL, it refuses a checkpoint by a reader. */
                if (!file->writer)
                        flags = (flags & ~(SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE)) | SQLITE_OPEN_READONLY;
        } else if (flags & (SQLITE_OPEN_TEMP_DB | SQLITE_OPEN_TRANSIENT_DB | SQLITE_OPEN_TEMP_JOURNAL |
                            SQLITE_OPEN_SUBJOURNAL)) {
                if (!file->writer) {
                        if (ret_flags != NULL)
                                *ret_flags = flags;
                        memory_file_open((memory_file *) ret_file);
                        return SQLITE_OK;
                }
                if (would_wait())
                        return SQLITE_IOERR_WRITE;
                file->role = ROLE_TEMP;
                file->fd = files_io_open_unnamed(v->io, v->folder_fd);
                if (file->fd < 0)
                        return record(file, errno, SQLITE_CANTOPEN);
        } else {
                /* It is a rollback journal, or another database. Neither exists here. */
                return SQLITE_CANTOPEN;
        }
        if (ret_flags != NULL)
                *ret_flags = flags;
        file->base.pMethods = &methods;
        return SQLITE_OK;
}

/* Nothing is deleted through SQLite. It would delete the WAL of an empty database, or when it
 * leaves WAL mode. Neither can happen here. */
static int vfs_delete(sqlite3_vfs *base, const char *name, int sync_folder) {
        (void) base;
        (void) name;
        (void) sync_folder;
        return SQLITE_IOERR_DELETE;
}

static int vfs_access(sqlite3_vfs *base, const char *name, int flags, int *ret_found) {
        size_t length = strlen(name);
        (void) base;
        (void) flags;
        /* The WAL is always there. A journal that another program has left isn't ours. */
        *ret_found = is_database(name) || (length > 4 && strcmp(name + length - 4, "-wal") == 0);
        return SQLITE_OK;
}

static int vfs_full_path(sqlite3_vfs *base, const char *name, int size, char *ret_path) {
        (void) base;
        if (strlen(name) >= (size_t) size)
                return SQLITE_CANTOPEN;
        memcpy(ret_path, name, strlen(name) + 1);
        return SQLITE_OK;
}

/* Clock, and what the default VFS does */

static int entry_time_ms(sqlite3_vfs *base, sqlite3_int64 *ret_ms) {
        vfs *v = base->pAppData;
        *ret_ms = UNIX_EPOCH_MS + (sqlite3_int64) (atomic_load(&v->clock_us) / 1000);
        return SQLITE_OK;
}

static int entry_time(sqlite3_vfs *base, double *ret_days) {
        sqlite3_int64 ms = 0;
        (void) entry_time_ms(base, &ms);
        *ret_days = (double) ms / 86400000.0;
        return SQLITE_OK;
}

static sqlite3_vfs *base_of(sqlite3_vfs *v) {
        return ((vfs *) v->pAppData)->base;
}

static int real_time_ms(sqlite3_vfs *v, sqlite3_int64 *ret_ms) {
        return base_of(v)->xCurrentTimeInt64(base_of(v), ret_ms);
}

static int real_time(sqlite3_vfs *v, double *ret_days) {
        return base_of(v)->xCurrentTime(base_of(v), ret_days);
}

static void *library_open(sqlite3_vfs *v, const char *path) {
        return base_of(v)->xDlOpen(base_of(v), path);
}

static void library_error(sqlite3_vfs *v, int size, char *ret_text) {
        base_of(v)->xDlError(base_of(v), size, ret_text);
}

static void (*library_symbol(sqlite3_vfs *v, void *library, const char *name))(void) {
        return base_of(v)->xDlSym(base_of(v), library, name);
}

static void library_close(sqlite3_vfs *v, void *library) {
        base_of(v)->xDlClose(base_of(v), library);
}

static int randomness(sqlite3_vfs *v, int size, char *ret_bytes) {
        return base_of(v)->xRandomness(base_of(v), size, ret_bytes);
}

static int sleep_us(sqlite3_vfs *v, int us) {
        return would_wait() ? us : base_of(v)->xSleep(base_of(v), us);
}

static int last_error(sqlite3_vfs *v, int size, char *ret_text) {
        return base_of(v)->xGetLastError(base_of(v), size, ret_text);
}

static sqlite3_vfs vfs_methods(vfs *v, const char *name) {
        return (sqlite3_vfs) {
                .iVersion = 2,
                .szOsFile = sizeof(vfs_file),
                .mxPathname = v->base->mxPathname,
                .zName = name,
                .pAppData = v,
                .xOpen = vfs_open,
                .xDelete = vfs_delete,
                .xAccess = vfs_access,
                .xFullPathname = vfs_full_path,
                .xDlOpen = library_open,
                .xDlError = library_error,
                .xDlSym = library_symbol,
                .xDlClose = library_close,
                .xRandomness = randomness,
                .xSleep = sleep_us,
                .xCurrentTime = real_time,
                .xCurrentTimeInt64 = real_time_ms,
                .xGetLastError = last_error,
        };
}

/* The whole interface */

static rq_err make_vfs(const files_io *io, int folder_fd, const live_files *files, vfs **ret_vfs) {
        vfs *v = calloc(1, sizeof *v);
        if (v == NULL)
                return RQ_ENOMEM;
        rq_assert(pthread_mutex_init(&v->mutex, NULL) == 0);
        v->io = io;
        v->failure_log = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        v->folder_fd = folder_fd;
        v->files = files != NULL ? *files : (live_files) { .database_fd = -1, .wal_fd = -1 };
        v->wal_bytes = UINT64_MAX;
        v->base = sqlite3_vfs_find(NULL);
        if (v->base == NULL || wal_index_new(&v->index) < 0) {
                vfs_free(v);
                return RQ_ENOMEM;
        }
        /* SQLite finds a VFS by its name, and one process may have several of ours. */
        (void) snprintf(v->writer_name, sizeof v->writer_name, "rq-writer-%p", (void *) v);
        (void) snprintf(v->reader_name, sizeof v->reader_name, "rq-reader-%p", (void *) v);
        v->writer = vfs_methods(v, v->writer_name);
        v->writer.xCurrentTime = entry_time;
        v->writer.xCurrentTimeInt64 = entry_time_ms;
        v->reader = vfs_methods(v, v->reader_name);
        v->registered = true;
        if (sqlite3_vfs_register(&v->writer, 0) != SQLITE_OK || sqlite3_vfs_register(&v->reader, 0) != SQLITE_OK) {
                vfs_free(v);
                return RQ_ENOMEM;
        }
        *ret_vfs = v;
        return RQ_OK;
}

/* Each read after a write would update the inode. This fails for another owner's file, which only costs time. */
static void skip_access_times(int fd) {
        if (fd >= 0)
                (void) fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NOATIME);
}

rq_err vfs_new(const files_io *io, int folder_fd, const live_files *files, vfs **ret_vfs) {
        vfs *v;
        rq_err r = make_vfs(io, folder_fd, files, &v);
        if (r < 0)
                return r;
        skip_access_times(v->files.wal_fd);
        r = files != NULL ? pin_set_new(files, folder_fd, v->index, &v->pins) : RQ_OK;
        if (r < 0)
                vfs_free(v);
        else
                *ret_vfs = v;
        return r;
}

rq_err vfs_new_view(vfs *of, vfs **ret_view) {
        live_files files = of->files;
        vfs *view;
        files.damage = NULL;
        files.frames = NULL;
        files.wal_fd = files_io_open_unnamed(of->io, of->folder_fd);
        if (files.wal_fd < 0)
                return files_io_error(errno);
        rq_err r = frame_sums_new(&files.frames);
        if (r >= 0)
                r = make_vfs(of->io, of->folder_fd, &files, &view);
        if (r < 0) {
                (void) frame_sums_free(files.frames);
                (void) close(files.wal_fd);
                return r;
        }
        view->of = of;
        *ret_view = view;
        return RQ_OK;
}

rq_err vfs_view_begin(vfs *view) {
        /* The writer may have lost its processor during a commit. */
        enum { TRIES = 2000, AT_ONCE = 16, PAUSE_US = 100 };
        rq_err r = RQ_EAGAIN;
        for (int i = 0; i < TRIES && r == RQ_EAGAIN; i++) {
                if (i > AT_ONCE)
                        (void) usleep(PAUSE_US);
                r = pin_take(view->of->pins, &view->pin);
        }
        if (r >= 0)
                r = show_pin(view->index, &view->pin);
        if (r < 0) {
                pin_release(&view->pin);
                return r;
        }
        (void) vfs_failed(view, true);
        return RQ_OK;
}

void vfs_view_end(vfs *view) {
        pin_release(&view->pin);
        if (vfs_view_bytes(view) > 0)
                (void) view->io->truncate(view->io->context, view->files.wal_fd, 0);
        atomic_store(&view->own_bytes, 0);
}

uint64_t vfs_view_bytes(const vfs *view) { return atomic_load(&view->own_bytes); }

vfs *vfs_free(vfs *v) {
        if (v == NULL)
                return NULL;
        if (v->of != NULL) {
                vfs_view_end(v);
                (void) close(v->files.wal_fd);
                (void) frame_sums_free(v->files.frames);
        }
        if (v->registered) {
                (void) sqlite3_vfs_unregister(&v->writer);
                (void) sqlite3_vfs_unregister(&v->reader);
        }
        pin_set_free(v->pins);
        wal_index_free(v->index);
        wal_frame_done(&v->frame);
        (void) pthread_mutex_destroy(&v->mutex);
        free(v);
        return NULL;
}

const char *vfs_writer_name(const vfs *v) {
        return v->writer_name;
}

const char *vfs_reader_name(const vfs *v) {
        return v->reader_name;
}

void vfs_set_clock(vfs *v, uint64_t clock_us) {
        atomic_store(&v->clock_us, clock_us);
}

bool vfs_wal_exceeds(vfs *v, uint64_t bytes) {
        struct stat st;
        if (v->wal_bytes == UINT64_MAX && fstat(v->files.wal_fd, &st) == 0)
                v->wal_bytes = (uint64_t) st.st_size;
        return v->wal_bytes > bytes;
}

void vfs_wal_resized(vfs *v) { v->wal_bytes = UINT64_MAX; }

void vfs_limit_temporary(vfs *v, uint64_t bytes_max) { v->temporary_bytes_max = bytes_max; }

void vfs_limit_views(vfs *v, uint64_t bytes_max) { atomic_store(&v->view_bytes_max, bytes_max); }

void vfs_leave_free(vfs *v, uint64_t bytes) {
        v->leave.bytes = bytes;
        v->leave.written = v->leave.is_met = 0;
}

bool vfs_has_left_free(const vfs *v) { return v->leave.is_met; }

vfs_failure vfs_failed(vfs *v, bool clear) {
        return (vfs_failure) (clear ? atomic_exchange(&v->failure, VFS_OK) : atomic_load(&v->failure));
}

void vfs_hasty_begin(uint32_t reads) {
        hasty = true;
        delayed = false;
        hasty_reads = reads;
}

bool vfs_hasty_end(void) {
        hasty = false;
        return delayed;
}

wal_index *vfs_wal_index(vfs *v) {
        return v->index;
}

pin_set *vfs_pins(vfs *v) {
        return v->pins;
}

const pin *vfs_pin_of(sqlite3 *reader) {
        sqlite3_file *file = NULL;
        if (sqlite3_file_control(reader, "main", SQLITE_FCNTL_FILE_POINTER, &file) != SQLITE_OK || file == NULL ||
            file->pMethods != &methods)
                return NULL;
        return pin_of((const vfs_file *) file);
}
