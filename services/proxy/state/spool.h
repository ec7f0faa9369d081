/* A buffered body: in memory up to 1 MiB, and in an unlinked file above. All spools share one budget. */
#ifndef RQ_PROXY_SPOOL_H
#define RQ_PROXY_SPOOL_H

#include "base/bytes.h"
#include "server/budget.h"

enum {
        SPOOL_MEMORY_BYTES_MAX = 1024 * 1024,
        SPOOL_BYTES_MAX        = 64 * 1024 * 1024,
};

typedef struct spool_budget {
        const char *directory; /* of the files; borrowed */
        client_budget memory;  /* for everything that the proxy holds. Files count, because they may be on tmpfs */
        size_t large_bytes;    /* in spools of more than 64 KiB */
} spool_budget;

/* Initialize with { .budget = ..., .owner = ... }. */
typedef struct spool {
        spool_budget *budget;
        uint64_t owner;
        rq_buf memory;
        uint8_t *map;          /* of the file; NULL: the bytes are in memory */
        int fd;
        size_t size;
        quota_hold hold;
} spool;

/* Errors (nothing changed): RQ_ETOOBIG (SPOOL_BYTES_MAX), RQ_EFULL (the budget), RQ_ENOMEM, or those of a file. */
rq_err spool_append(spool *s, rq_bytes bytes);

/* Appends in memory, even beyond the limits: for bytes that have arrived already. The spool must have no file.
 * Errors: RQ_ENOMEM. */
rq_err spool_force(spool *s, rq_bytes bytes);

/* Raises the charge to this size, ahead of spool_force(). False: the budget does not allow it. */
bool spool_reserve(spool *s, size_t size);

/* Replaces the content without a copy, even beyond the limits. */
void spool_adopt(spool *s, rq_buf *take_bytes);

/* Valid until the next change. */
rq_bytes spool_bytes(const spool *s);

/* Both move the bytes to a new spool, and leave this one empty. With spool_take(), an unused reservation ends. */
spool spool_move(spool *s);
spool spool_take(spool *s);

/* Frees the bytes. The spool is empty and usable afterwards. */
void spool_done(spool *s);

/* Creates a file without a name. Errors: those of open(). */
rq_err spool_open_file(const char *directory, int *ret_fd);

#endif
