/* Body of the records that bring a whole database, or SQL of any size, a piece each:
 * RECORD_LOAD_CHUNK and RECORD_ABORT_GROUP. Fixed, so that the leader can copy what the record's header
 * has of it (record.h) without knowing what it is.
 *
 *   0  u64 group: random, of one load
 *   8  u32 number: 0, 1, 2…
 *  12  u32 flags (1: last, 2: text, 4: for a new database only, 8: has a key, 16: and its use, 32: has rights,
 *      64, from OPERATOR_LEVEL on: also for a read-only database; 128, from level 9 on: as it is)
 *  16  u64 hash, 24 u64 bytes: of all data of the group, with last; of the first as expected; else 0
 *  32  16 bytes incarnation, 48 u64 request id: of the gateway that waits
 *  56  u64 size of the key, or zero
 *  64  the key: of the first and the last chunk, as IdempotencyKey.session (log_entry.proto)
 *  ..  with flag 16, from SQL_RULES_0_4 on: u64 key_use.user, u64 key_use.request (complete in the last chunk only)
 *  ..  with flag 32, from ACCESS_LEVEL on: u32 size, and the sender's rights (rights.h)
 *  ..  data: the next bytes; of ABORT_GROUP why, for the client, or nothing
 * All little-endian. The hash is the CRC-32C of the data, in the lower half.
 *
 * The data is a SQLite file that replaces the database, or, text, SQL that is run
 * as a whole or not at all, at the last chunk. For a new database only: nothing happens if anybody has made a table
 * in this one before the last chunk (an automatic restore must not undo a write). Flags that this build doesn't know
 * are RQ_EVERSION. */
#ifndef RQ_PROTO_LOAD_CHUNK_H
#define RQ_PROTO_LOAD_CHUNK_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/rng.h"
#include "key_use.h"

enum {
        LOAD_CHUNK_HEADER_BYTES = 64,
        LOAD_CHUNK_KEY_BYTES_MAX = 255,
        LOAD_CHUNK_DATA_BYTES   = 1024 * 1024, /* what senders put into one; receivers take what a record holds */
};

/* What the answer to a chunk begins with, unless it is empty: then the load goes on, or a file was loaded. */
typedef enum load_answer {
        LOAD_WENT_ON    = 0,
        LOAD_IS_CHECKED = 'C', /* the file is still being checked; nothing follows */
        LOAD_RAN        = 'J', /* the JSON of a result, as for a write: SQL was run */
        LOAD_REFUSED    = 'R', /* a sentence: refused or given up, nothing was loaded */
        LOAD_BAD        = 'B', /* a sentence: the file is no good, nothing was loaded */
} load_answer;

/* Why a load without new chunks is to be given up. */
typedef enum load_silence {
        SILENCE_DELAYS_SNAPSHOT = 0,
        SILENCE_DELAYS_LOAD     = 1,
        SILENCE_IS_TOO_LONG     = 2,
} load_silence;

/* The JSON of LOAD_RAN may end with a list of warnings. They are printable UTF-8 and need no escapes. */
#define LOAD_WARNING_BEGIN ",\"warnings\":[\""
#define LOAD_WARNING_NEXT  "\",\""
#define LOAD_WARNING_END   "\"]"
enum { LOAD_WARNING_BYTES = 224 };

typedef struct load_chunk {
        uint64_t group;
        uint32_t number;
        bool last, text;
        bool only_new;       /* nothing happens unless the database is a new one */
        bool ignores_read_only;
        bool as_is;          /* a restore, or forced: foreign keys and full-text indexes are not examined */
        uint64_t hash, bytes;
        rq_uuid incarnation;
        uint64_t request_id;
        rq_bytes key;        /* empty: none; borrowed */
        key_use use;         /* of the key */
        rq_bytes principal;  /* if these rights are stale, the load is aborted. Empty: a file user's; borrowed */
} load_chunk;

/* The size of all that precedes the data. */
size_t load_chunk_head_bytes(const load_chunk *chunk);

/* Writes all but the data. out: has load_chunk_head_bytes(). */
void load_chunk_encode(uint8_t *out, const load_chunk *chunk);

/* *ret_data and the chunk's bytes are borrowed from body. Errors: RQ_EPROTO (too short), RQ_EVERSION. */
rq_err load_chunk_decode(rq_bytes body, load_chunk *ret_chunk, rq_bytes *ret_data);

#endif
