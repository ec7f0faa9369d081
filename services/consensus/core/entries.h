/* Records in memory: those that are being appended, and the recent past for the live stream and the
 * members. A body is copied once, to the place where it stays. The log writer, the stream and the
 * links read it there. The memory is bounded, but never holds less than what isn't durable yet.
 *
 * Entries that are replaced may still be in the writer's hands. So memory is never written twice,
 * and the memory of a replaced entry stays until the writer has confirmed something that was handed
 * over later. What is later is told by the term under which the log was last accepted
 * (raft_persisted.accepted_term). That term only rises, under one term entries are never replaced,
 * and the writer keeps the order. So a persist of the replacing term covers every hand-over of what
 * it replaced. */
#ifndef RQ_CONSENSUS_CORE_ENTRIES_H
#define RQ_CONSENSUS_CORE_ENTRIES_H

#include "base/bytes.h"
#include "record.h"

enum {
        ENTRIES_COUNT_MAX = 1 << 16,          /* entries held at a time */
        ENTRIES_BYTES     = 8 * 1024 * 1024, /* so much is kept of what is durable */
};

typedef struct entries entries;

entries *entries_new(uint64_t last_index); /* last_index: the log's end. NULL: out of memory */
entries *entries_free(entries *e);

/* Copies a body behind the staged ones. Errors: RQ_ENOMEM, RQ_EFULL. */
rq_err entries_stage(entries *e, rq_bytes body);
uint32_t entries_staged(const entries *e);
rq_bytes entries_staged_body(const entries *e, uint32_t place); /* place 0: the oldest. Borrowed until entries_trim() */

/* Makes the oldest staged body the entry after the last one. Fills in and writes its header, which
 * must have that index. */
void entries_accept(entries *e, record_header *header);

/* Forgets what is still staged. */
void entries_unstage(entries *e);

/* Makes room for so many entries with so many bytes in all, headers included. The next
 * entries_append() and entries_take() can't fail then. count 0: room for entries_append(), which
 * has a few places of its own. Errors: RQ_ENOMEM, RQ_EFULL. */
rq_err entries_reserve(entries *e, uint32_t count, size_t bytes);

/* Puts a whole entry behind the last one, and before what is staged. Room must have been reserved. */
void entries_append(entries *e, record_header *header, rq_bytes body);

/* Takes encoded and checked records from index on, which must be the next one. Nothing may be
 * staged. Room must have been reserved. */
void entries_take(entries *e, uint64_t index, rq_bytes records);

/* Replaces the entries from index on, by a log that was accepted under this term. Pieces of them
 * stay readable until entries_confirmed(). Nothing may be staged. */
void entries_truncate(entries *e, uint64_t index, uint64_t accepted_term);

/* The writer is done with everything that it was given before the log was last accepted under this
 * term. */
void entries_confirmed(entries *e, uint64_t accepted_term);

/* Drops old entries up to durable_index, as far as the limits are exceeded. */
void entries_trim(entries *e, uint64_t durable_index);

/* Keeps so many bytes of what is durable, instead of ENTRIES_BYTES. */
void entries_keep(entries *e, uint64_t bytes);

uint64_t entries_first(const entries *e); /* the first entry held; last + 1 if there is none */
uint64_t entries_last(const entries *e);
uint32_t entries_count(const entries *e, uint64_t first_index, uint64_t last_index); /* they must be held */
uint64_t entries_bytes(const entries *e);         /* bytes of records that are held or staged */
uint64_t entries_replaced_bytes(const entries *e); /* bytes of memory that wait for entries_confirmed() */

/* The longest piece of records that lie behind each other, from first_index on, which must be held.
 * It ends with the entry at last_index, and at bytes_max unless it is a single record. Borrowed
 * until entries_trim(), or longer as said above. */
rq_bytes entries_piece(const entries *e, uint64_t first_index, uint64_t last_index, size_t bytes_max,
                       uint64_t *ret_last_index);

#endif
