/* A buffered body: in memory up to 1 MiB, and in an unlinked file above. All spools share one budget. */
#ifndef RQ_PROXY_SPOOL_H
#define RQ_PROXY_SPOOL_H

#include "base/bytes.h"

enum {
        SPOOL_FREE_BYTES       = 64 * 1024, /* not charged, so that large bodies never keep small ones out */
        SPOOL_MEMORY_BYTES_MAX = 1024 * 1024,
        SPOOL_BYTES_MAX        = 64 * 1024 * 1024,
        SPOOL_BUDGET_BYTES     = 256 * 1024 * 1024,
};

typedef struct spool_budget {
        const char *directory; /* of the files; borrowed */
        size_t used_bytes;
} spool_budget;

/* Initialize with { .budget = ... }. */
typedef struct spool {
        spool_budget *budget;
        rq_buf memory;
        uint8_t *map;          /* of the file; NULL: the bytes are in memory */
        int fd;
        size_t size;
} spool;

/* Errors (nothing changed): RQ_ETOOBIG (SPOOL_BYTES_MAX), RQ_EFULL (the budget), RQ_ENOMEM, or those of a file. */
rq_err spool_append(spool *s, rq_bytes bytes);

/* Valid until the next change. */
rq_bytes spool_bytes(const spool *s);

/* Moves the bytes to a new spool, and leaves this one empty. */
spool spool_take(spool *s);

/* Frees the bytes. The spool is empty and usable afterwards. */
void spool_done(spool *s);

/* Creates a file without a name. Errors: those of open(). */
rq_err spool_open_file(const char *directory, int *ret_fd);

#endif
