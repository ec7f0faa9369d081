/* Free space that a write in progress has taken, and may still give back (docs/internals/history.md#full-disks).
 *
 * A write that fails for lack of space fills the disk first. Other databases must not delete their history for it, so
 * they count that space as free. A loan is the fall of the free space since its write began, which covers every kind of
 * file. Any thread may call; a loan belongs to one thread at a time. */
#ifndef RQ_STORE_ROOM_LOAN_H
#define RQ_STORE_ROOM_LOAN_H

#include <stdbool.h>
#include <stdint.h>

#include "base/list.h"

typedef struct room_loan {
        rq_list link;
        int folder_fd;       /* identifies its database */
        uint64_t began_us;
        uint64_t free_bytes; /* when it began, or up to 100 ms earlier */
} room_loan;

/* Around one attempt at a write. The loan must stay where it is. If the attempt has failed, the loan counts for some
 * seconds more, since others may have met the full disk meanwhile, and the write may be tried again. */
void room_loan_begin(room_loan *loan, int folder_fd);
void room_loan_end(room_loan *loan, bool has_failed);

/* The free space that a write must leave if its database has a size limit. Its budget doesn't count every file, and may
 * exceed the disk. 0 if the disk was nearly full before, so that deletions still work there. */
uint64_t room_loan_bytes_to_leave(const room_loan *loan);

typedef struct room_loans {
        uint64_t free_bytes; /* before they began; 0: there are none */
        bool may_fill_disk;  /* one that began with ample free space has failed, or has been running for a while */
} room_loans;

/* The loans of all other databases. */
room_loans room_loans_of_others(int folder_fd);

#endif
