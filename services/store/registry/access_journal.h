/* The audit trail of the access catalog. Every node writes it, so losing a node loses no record. No log level or rate
 * limit applies. Records that the log doesn't take at once wait in memory, so that a slow journald neither loses them
 * nor stops the store. All calls are the loop's. */
#ifndef RQ_STORE_ACCESS_JOURNAL_H
#define RQ_STORE_ACCESS_JOURNAL_H

#include "catalog.h"
#include "loop/loop.h"

enum { ACCESS_JOURNAL_WAITING_BYTES_MAX = 64 * 1024 * 1024 }; /* further records are counted as missing */

typedef struct access_journal access_journal;

/* NULL: out of memory. */
access_journal *access_journal_new(rq_loop *loop);
/* Writes the waiting records, as far as the log takes them. Accepts NULL, returns it. */
access_journal *access_journal_free(access_journal *j);

/* Logs each operation of the record at this index, if it has changed the access catalog. */
void access_journal_write(access_journal *j, uint64_t index, rq_bytes body, const catalog_outcome *outcome);

#endif
