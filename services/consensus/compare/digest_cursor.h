/* Where the next piece of a comparison begins, across all databases: the default one first, then the others by rising
 * number. A cursor is a buffer with the u64 number of a database and a position in it. Empty is the very beginning. */
#ifndef RQ_CONSENSUS_DIGEST_CURSOR_H
#define RQ_CONSENSUS_DIGEST_CURSOR_H

#include "consensus.pb-c.h"
#include "context/context.h"
#include "digest_entry.h"

uint64_t digest_cursor_database(rq_bytes cursor);

/* Sets the cursor to the beginning of a database. If no database has this number, its only piece is empty.
 * Errors: RQ_ENOMEM; the cursor is empty. */
rq_err digest_cursor_set(rq_buf *cursor, uint64_t database);

/* Proposes the piece at the cursor. piece->position is ignored. Errors: RQ_ENOMEM, those of driver_propose(). */
rq_err digest_cursor_propose(node_context *node, rq_bytes cursor, const digest_entry *piece, uint64_t deadline_us);

/* Sets the cursor after a piece. next: the payload of its DIGEST. After the end of a database, or where that cannot
 * be read any further, the next database follows. After the last one the cursor is empty.
 * Errors: RQ_ENOMEM; the cursor is empty. */
rq_err digest_cursor_advance(rq_buf *cursor, const Rq__Digest *said, rq_bytes next);

#endif
