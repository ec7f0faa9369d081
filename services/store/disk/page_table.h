/* The hash of each page of one committed state, and the index of its last change (docs/internals/mirrors.md#node).
 *
 * It is empty until a mirror asks. The marks in *sums* then fill it, so only the pages in the WAL have to be read. Each
 * later request advances it to a newer state. */
#ifndef RQ_STORE_PAGE_TABLE_H
#define RQ_STORE_PAGE_TABLE_H

#include "database/mirror_protocol.h"
#include "disk/pin.h"

#define PAGE_TABLE_WANTED_US (UINT64_C(10) * 60 * 1000 * 1000)

typedef struct page_table page_table;

/* sums is borrowed. Errors: RQ_ENOMEM. */
rq_err page_table_new(page_sums *sums, page_table **ret_table);
page_table *page_table_free(page_table *t);

/* --- any thread -------------------------------------------------------------------------------- */

/* The states of one source follow each other without a gap, and no other files have that source. */
typedef struct page_source {
        uint64_t id;              /* random, and odd */
        uint64_t from_index;      /* each change after this entry is recorded. Earlier ones may be missing */
        uint64_t wanted_until_us; /* monotonic: a mirror has asked lately */
} page_source;

page_source page_table_source(const page_table *t);
void page_table_want(page_table *t);

/* Continues the source that the same files had when they were closed. To be called before any other use. */
void page_table_resume(page_table *t, const page_source *source);

/* --- under the lock ---------------------------------------------------------------------------- */

void page_table_lock(page_table *t);
void page_table_unlock(page_table *t);

/* Moves it to the state of a pin that was taken under this lock, and whose last entry is `index`. The functions below
 * may be used only if that succeeds.
 * Errors: RQ_EAGAIN (it has read reads_max pages, and needs more), RQ_ENOMEM, and those of pin_read(). */
rq_err page_table_advance(page_table *t, const pin *p, uint64_t index, uint32_t reads_max);

uint64_t page_table_digest(const page_table *t);
uint64_t page_table_sum(const page_table *t, page_range range); /* pages after the last one count as 0 */

/* The lowest page above `after` that has changed after the entry `since`; 0: there is none. */
uint32_t page_table_next_changed(const page_table *t, uint64_t since, uint32_t after);

#endif
