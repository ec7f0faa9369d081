/* The kernel's calls that change what is in the store's folder, or make it durable, as one table.
 * Production has files_io_kernel. Crash tests have a table that counts, records and kills. The
 * functions behave like the system calls of the same name (negative with errno set), but are never
 * interrupted. */
#ifndef RQ_STORE_FILES_IO_H
#define RQ_STORE_FILES_IO_H

#include <stdint.h>
#include <sys/types.h>

#include "base/bytes.h"
#include "base/err.h"

typedef struct files_io {
        void *context;
        /* flags as for openat(2); new files get mode 0640. */
        int (*open)(void *context, int folder_fd, const char *name, int flags);
        ssize_t (*pread)(void *context, int fd, void *data, size_t size, off_t offset);
        /* Reads only what needs no disk. May be NULL: nothing can be read so. */
        ssize_t (*pread_cached)(void *context, int fd, void *data, size_t size, off_t offset);
        ssize_t (*pwrite)(void *context, int fd, const void *data, size_t size, off_t offset);
        int (*truncate)(void *context, int fd, off_t size);
        int (*sync)(void *context, int fd);        /* content and size of a file */
        int (*sync_folder)(void *context, int fd); /* names in a folder */
        /* Begins to write to the disk what this part of the file has. Promises nothing. May be NULL. */
        void (*write_out)(void *context, int fd, off_t offset, off_t size);
        /* Fails if the kernel couldn't write a part of the file to the disk. Writes nothing. May be NULL. */
        int (*written_out)(void *context, int fd);
        int (*rename)(void *context, int folder_fd, const char *from, const char *to);
} files_io;

extern const files_io files_io_kernel;

/* Read or write all of it, or fail. files_io_read_at: *ret_size is less than size at the end of the
 * file. Errors: RQ_ENOSPC, RQ_EIO, and what errno names. */
rq_err files_io_write_at(const files_io *io, int fd, const void *data, size_t size, uint64_t offset);
rq_err files_io_read_at(const files_io *io, int fd, void *data, size_t size, uint64_t offset, size_t *ret_size);

/* Gives the file a new content. It is written under new_name, synced and renamed, and the folder is
 * synced. Errors: RQ_ENOSPC: nothing was changed, and it may be tried again. RQ_EIO: nobody knows
 * what the disk has, and a later sync proves nothing. */
rq_err files_io_replace(const files_io *io, int folder_fd, const char *name, const char *new_name, rq_bytes content);

/* Makes a file for reading and writing that has no name, so that nothing is left of it however the
 * process ends. On a file system that doesn't know such files (some overlays) it has a name for a
 * moment. -1 with errno set. Any thread. */
int files_io_open_unnamed(const files_io *io, int folder_fd);

/* RQ_ENOSPC for a full disk, and for a quota or a limit on file sizes that is reached. Else as
 * rq_err_from_errno(). */
rq_err files_io_error(int errno_value);

/* For trouble of this machine while an entry is applied. RQ_ENOSPC, RQ_ENOMEM and RQ_EMFILE stay,
 * and anything else becomes RQ_EIO. Such trouble may pass, whatever it is: no descriptor is left, a
 * file system has become read-only, another program holds a file. So it is never a reason to stop
 * applying for good. */
rq_err files_io_may_pass(rq_err trouble);

#endif
