/* Which pages the last commits have changed, for copies of the database that follow it (POST /db/pages). Nothing is
 * kept until somebody asks, nor when nobody has asked for a while. Thread-safe. */
#ifndef RQ_STORE_PAGE_NOTES_H
#define RQ_STORE_PAGE_NOTES_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "disk/wal_index.h"

#define PAGE_NOTES_WANTED_US (UINT64_C(10) * 60 * 1000 * 1000)

typedef struct page_notes page_notes;

rq_err page_notes_new(page_notes **ret_notes);
page_notes *page_notes_free(page_notes *n);

/* The notes of other files, or of another run, have another one. */
const rq_uuid *page_notes_id(const page_notes *n);

/* Notes this commit, which ends at that place of the WAL, if anybody wants it. The writer's thread, behind each
 * commit. */
void page_notes_add(page_notes *n, uint64_t index, wal_index *w, const wal_position *at);

/* From here on all commits are noted for some minutes. */
void page_notes_want(page_notes *n);
uint64_t page_notes_wanted_until_us(page_notes *n); /* monotonic */

/* Continues the notes of the same files, which were closed at that index. To be called before any read. */
void page_notes_resume(page_notes *n, const rq_uuid *id, uint64_t index, uint64_t wanted_until_us);

/* Appends the numbers of the pages that commits behind this index have changed, as uint32_t, ascending, each once.
 * Errors: RQ_ENOENT (not all of them were noted), RQ_ENOMEM. */
rq_err page_notes_since(page_notes *n, uint64_t index, rq_buf *pages);

#endif
