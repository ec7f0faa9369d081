/* A segment of the log in the continuous backup, as bytes: a header, then records, packed.
 * docs/internals/disk-format-backup.md.
 *
 *   0  u32 magic "rqL1"     4  u16 version   6  u16 flags
 *   8  16 bytes cluster id  24 16 bytes database id
 *  40  u64 first index      48 u64 last index
 *  56  u64 term of the entry before the first one: with its index it says which log this goes on
 *  64  u64 term of the last entry
 *  72  u64 entry clock of the first, 80 u64 of the last entry
 *  88  u32 bytes of the records   92 u32 n, packed   96 u32 CRC-32C of the packed bytes   100 u32 CRC of bytes 0..99
 * 104  n bytes: the records (proto/record.h), one behind the other, packed by zstd */
#ifndef RQ_BACKUP_SEGMENT_FILE_H
#define RQ_BACKUP_SEGMENT_FILE_H

#include "base/bytes.h"
#include "base/rng.h"

enum {
        SHIPPED_MAGIC        = 0x314c7172, /* "rqL1" */
        SHIPPED_VERSION      = 1,
        SHIPPED_DATABASES    = 1, /* flag: it has records of named databases, so release 0.3 must refuse it */
        SHIPPED_HEADER_BYTES = 104,
        SHIPPED_BYTES_MAX    = 96 * 1024 * 1024, /* of the records; one of 64 MiB, and what came before it */
};

typedef struct segment_facts {
        rq_uuid cluster_id, database_id;
        uint64_t first_index, last_index;
        uint64_t previous_term, last_term;
        uint64_t first_clock_us, last_clock_us;
} segment_facts;

/* records: whole, checked, and with consecutive indexes. cluster_id and previous_term of facts are given, the rest is
 * set by the records. Errors: RQ_ENOMEM, RQ_EINVAL (no such records), RQ_ETOOBIG. */
rq_err segment_file_encode(rq_bytes records, segment_facts *facts, rq_buf *out);

/* Everything is checked: lengths, checksums, each record, and that they are those which the header announces.
 * Errors: RQ_ECORRUPT, RQ_EVERSION (a newer version wrote it), RQ_ENOMEM; *problem, static, says what is wrong. */
rq_err segment_file_decode(rq_bytes file, segment_facts *ret_facts, rq_buf *ret_records, const char **problem);

#endif
