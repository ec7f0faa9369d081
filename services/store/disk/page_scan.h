/* Verifies a range of the database file as it is on the disk, not in the kernel's cache. For the scrub and for
 * rqd doctor. Any thread, also during a checkpoint. */
#ifndef RQ_STORE_PAGE_SCAN_H
#define RQ_STORE_PAGE_SCAN_H

#include "disk/live_files.h"

typedef struct page_scan {
        bool adds_sums;         /* pages without a sum get that of their present content, durably */
        uint32_t next;          /* the next page to verify, from 1; 0: the file has ended */
        uint64_t missing_count; /* pages that had no sum so far */
} page_scan;

/* Verifies up to count pages. folder_fd has the database file.
 * Errors: RQ_ECORRUPT (page scan->next is damaged, and that is reported), RQ_ENOMEM, what errno names, and those of
 * page_sums_save(). */
rq_err page_scan_run(page_scan *scan, const live_files *l, int folder_fd, uint32_t count);

#endif
