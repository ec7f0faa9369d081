/* SQLite's allocator, which counts. It tells an allocation that the system refused from an
 * SQLITE_NOMEM that is a statement's own outcome, the same on all nodes (hazard 2). It also bounds
 * what reads take, so that they leave some memory to the writer (hazard 29). There is one for the
 * process, as there is one configuration of SQLite.
 *
 * Counts are of the calling thread: what it takes, less what it gives back. */
#ifndef RQ_STORE_SQLITE_MEMORY_H
#define RQ_STORE_SQLITE_MEMORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* To be called before anything else uses SQLite. A second call has no effect. False: it came too
 * late, and SQLite keeps an allocator that doesn't count. Any thread. */
bool sqlite_memory_prepare(void);

/* Allocations that the system refused to the calling thread since it began. */
uint64_t sqlite_memory_failures(void);

/* What SQLite holds in all threads, and the most it ever held; up to 64 KiB of each other thread may be missing. Any
 * thread. */
int64_t sqlite_memory_used(int64_t *ret_max);

/* From now on the calling thread may take that many bytes more than it gives back. What is above is
 * refused, and that is no failure of the system. 0: no such limit any more. It may be called within
 * a read. */
void sqlite_memory_limit(uint64_t bytes);

/* How many bytes all reads of the process may hold together, and how many one read. */
void sqlite_memory_reads_max(uint64_t together, uint64_t one);
uint64_t sqlite_memory_reads_held(void); /* any thread */

/* So much of each read isn't counted to what all hold together. It is more than a connection's page
 * cache, so that small reads go on while large ones are refused. */
enum { SQLITE_MEMORY_READ_FREE = 3 * 1024 * 1024 };

typedef enum sqlite_memory_end {
        SQLITE_MEMORY_ENOUGH,
        SQLITE_MEMORY_ONE_MET,      /* something was refused: the read was above the limit of one */
        SQLITE_MEMORY_TOGETHER_MET, /* something was refused: its database has used up its share */
} sqlite_memory_end;

/* Names the database whose share the calling thread's next reads use. name: borrowed until they end. */
void sqlite_memory_read_for(uint64_t database, const char *name);
/* The text for SQLITE_MEMORY_TOGETHER_MET, as of global_quota_refusal(). */
const char *sqlite_memory_read_refusal(void);

/* Around each read of the calling thread. */
void sqlite_memory_read_begin(void);
void sqlite_memory_read_end(void);
sqlite_memory_end sqlite_memory_read_met(void); /* which limit was met since the read began, or was last forgiven */
void sqlite_memory_read_forgive(void);

/* Counts memory that isn't SQLite's to the read. False: it was refused, and isn't counted. Outside
 * a read: true. */
bool sqlite_memory_claim(size_t bytes);
void sqlite_memory_unclaim(size_t bytes);

/* Returns the free memory of the whole process to the system. Use it instead of malloc_trim(). Any thread. */
void sqlite_memory_trim(void);

#endif
