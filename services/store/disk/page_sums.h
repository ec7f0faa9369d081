/* The checksum, last change and hash of each page of a database file: the file *sums*, and a cache of it that is filled
 * on demand (docs/internals/storage.md#checksums; format: docs/internals/disk-format-store.md#sums).
 *
 * Most checkpoints don't write that file. The sums that have changed since its last sync are stored in *state*, which
 * a checkpoint syncs anyway. *state* also has a random id, which is part of each block's checksum. So a block that is
 * damaged, or left from another database file, yields unknown sums, never wrong ones (hazard 40).
 *
 * Thread-safe. */
#ifndef RQ_STORE_PAGE_SUMS_H
#define RQ_STORE_PAGE_SUMS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "disk/database_file.h"
#include "disk/files_io.h"

#define SUMS_FILE_NAME "sums"
#define SUMS_SWAP_NAME "sums.swap"

typedef uint32_t page_crc;

/* No content has this sum. A page that has it is not verified. */
#define PAGE_CRC_UNKNOWN UINT32_MAX

/* A page of zeros has the sum 0. The journal mode on page 1 is ignored. Pages count from 1. */
page_crc page_crc_of(uint32_t page, const uint8_t *data, uint32_t page_size);

static inline bool page_crc_matches(page_crc sum, uint32_t page, const uint8_t *data, uint32_t page_size) {
        return sum == PAGE_CRC_UNKNOWN || sum == page_crc_of(page, data, page_size);
}

/* What is recorded of a page. The index and the hash are for mirrors, and count only with a known sum. */
typedef struct page_mark {
        page_crc sum;
        uint64_t index; /* of the page's last change, or a later one; 0: unknown */
        uint64_t hash;  /* page_hash() */
} page_mark;

#define PAGE_MARK_UNKNOWN ((page_mark) { .sum = PAGE_CRC_UNKNOWN })

page_mark page_mark_of(uint32_t page, const uint8_t *data, uint32_t page_size, uint64_t index);

enum { SUMS_RECENT_MAX = 120, PAGE_MARK_BYTES = 20 };

void page_mark_put(uint8_t out[static PAGE_MARK_BYTES], page_mark mark);
page_mark page_mark_get(const uint8_t in[static PAGE_MARK_BYTES]);

/* What *state* records. */
typedef struct sums_state {
        uint64_t id; /* 0: no page has a sum */
        uint32_t count;
        struct { uint32_t page; page_mark mark; } recent[SUMS_RECENT_MAX]; /* these override the file */
} sums_state;

typedef struct page_sums page_sums;

/* Opens the sums of a database file of so many pages. flags: O_RDWR or O_RDONLY. io is borrowed.
 * Errors: RQ_ENOENT (the file is missing, or the state has no id), RQ_ENOMEM, and what errno names. */
rq_err page_sums_open(const files_io *io, int folder_fd, int flags, const sums_state *state, uint32_t pages,
                      page_sums **ret_sums);

/* Starts an empty file with a new id: all sums are unknown. On a full disk they are kept in memory only.
 * Errors: RQ_ENOMEM, and what errno names. */
rq_err page_sums_create(const files_io *io, int folder_fd, const char *name, uint32_t pages, page_sums **ret_sums);

page_sums *page_sums_free(page_sums *s);
static inline void page_sums_freep(page_sums **s) { *s = page_sums_free(*s); }

/* Creates the sums of a database file from its present content. With whole_file, the state needs only its id. The
 * directory is not synced. Errors: RQ_ENOMEM, RQ_EIO, and what errno names. */
rq_err page_sums_build(const files_io *io, int folder_fd, const char *name, int database_fd,
                       const database_facts *facts, bool whole_file, sums_state *ret_state);

/* Lets *state* hold fewer sums than SUMS_RECENT_MAX. To be called before other threads use the sums. */
void page_sums_limit_recent(page_sums *s, uint32_t count);

/* The size of the database file. Pages after it have no sum. */
uint32_t page_sums_pages(page_sums *s);

/* Errors: RQ_ENOMEM; RQ_EAGAIN (without may_wait: the disk would have to be read). */
rq_err page_sums_get(page_sums *s, uint32_t page, bool may_wait, page_crc *ret_sum);

/* Visits the pages whose index is at least `since`, in ascending order. The visitor must not use the sums.
 * *ret_pages: the least size of the file meanwhile. Pages after that may have been skipped. Errors: RQ_ENOMEM. */
typedef void page_mark_visitor(void *arg, uint32_t page, page_mark mark);
rq_err page_sums_visit(page_sums *s, uint64_t since, page_mark_visitor *visit, void *arg, uint32_t *ret_pages);

/* The lowest page that is known to lack a sum; 0: there is none. It does no I/O. */
uint32_t page_sums_first_missing(page_sums *s);

/* Makes the sums durable, once the caller has written *ret_state to *state*. A full disk loses sums, and is no error.
 * Errors: RQ_EIO (no later call succeeds), RQ_ENOSPC (not even the stale sums could be removed). */
rq_err page_sums_save(page_sums *s, sums_state *ret_state);

/* --- under the lock ---------------------------------------------------------------------------- */

/* Held while a page of the database file and its sum change. A mismatch under it is damage. */
void page_sums_lock(page_sums *s);
void page_sums_unlock(page_sums *s);

/* A page after the end extends the file, with zeros in between. Errors: RQ_ENOMEM. */
rq_err page_sums_set(page_sums *s, uint32_t page, page_mark mark);
rq_err page_sums_resize(page_sums *s, uint32_t pages, uint64_t index);

/* All pages from first to last have a sum now, because the caller has added the missing ones. Syncs the file if
 * there were any. Errors: as page_sums_save(). */
rq_err page_sums_completed(page_sums *s, uint32_t first, uint32_t last, bool any_added);

#endif
