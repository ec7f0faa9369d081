/* Digests a piece of the database's content: rows by table and key, not pages, which differ between
 * nodes. The same content gives the same digest and the same next position on every node.
 *
 * It covers the text of the schema and all rows of tables, also of those in which virtual tables
 * keep theirs. It leaves out what is computed when it is read (views, virtual columns), statistics
 * for the planner (sqlite_stat…: they count pages), and a table whose columns take all three names
 * of the rowid.
 *
 * A position is bytes that only this file reads. Empty is the beginning. Else it is u8 kind (what
 * follows), u8 columns of the key, u16 bytes of the table's name, the name, and then the key: for
 * each value u8 type of SQLite, u32 bytes, the bytes. */
#ifndef RQ_STORE_CONTENT_DIGEST_H
#define RQ_STORE_CONTENT_DIGEST_H

#include <sqlite3.h>
#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"
#include "digest_entry.h"

enum { CONTENT_POSITION_BYTES_MAX = DIGEST_POSITION_BYTES_MAX, CONTENT_NAME_BYTES_MAX = 200 };

typedef struct content_piece {
        uint64_t hash;
        uint64_t rows, bytes;    /* what was read */
        bool end;                /* nothing follows: the next position is the beginning again */
        rq_buf next;             /* the position behind the last row */
        char first[CONTENT_NAME_BYTES_MAX]; /* the first row, named for people: table "t", rowid 7 */
        char table[CONTENT_NAME_BYTES_MAX]; /* the first table, its name perhaps cut off; empty: there was none */
} content_piece;

/* Digests rows from a position on, within the read transaction that is open on db. It ends after
 * rows_max rows or bytes_max bytes, but takes at least one row. It gives up at until_us
 * (monotonic). After an error next is behind the table where it failed, and hash is 0.
 * Errors: RQ_EPROTO (no position), RQ_ENOMEM, RQ_EIO, RQ_ECORRUPT, RQ_EAGAIN (time is up). */
rq_err content_digest(sqlite3 *db, rq_bytes position, uint64_t rows_max, uint64_t bytes_max, uint64_t until_us,
                      content_piece *ret_piece);
/* The same, but the piece ends with its table at the latest, and the first one is the schema alone. */
rq_err content_digest_of_table(sqlite3 *db, rq_bytes position, uint64_t rows_max, uint64_t bytes_max, uint64_t until_us,
                               content_piece *ret_piece);
/* Makes a last piece ask for a further one, which has no rows. Errors: RQ_ENOMEM. */
rq_err content_piece_postpone_end(content_piece *piece);
void content_piece_done(content_piece *piece);

#endif
