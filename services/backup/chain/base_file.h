/* The header of a base copy: what it is a copy of. The database follows, as proto/image_stream.h says.
 *
 *   0 u32 magic "rqK1"   4 u16 version   6 u16 flags, 0   8 16 bytes cluster id   24 16 bytes database id
 *  40 u64 index   48 u64 its term   56 u64 its entry clock   64 u64 bytes of the database   72 u32 0
 *  76 u32 CRC-32C of everything before
 *
 * Version 2 is a set of images. Index and term are then those of its floor; clock and bytes are the default
 * database's. A cluster without a catalog writes version 1. */
#ifndef RQ_BACKUP_BASE_FILE_H
#define RQ_BACKUP_BASE_FILE_H

#include "base/bytes.h"
#include "base/rng.h"

enum {
        BASE_MAGIC        = 0x314b7172, /* "rqK1" */
        BASE_VERSION      = 1,
        BASE_SET_VERSION  = 2,
        BASE_HEADER_BYTES = 80,
};

typedef struct base_facts {
        rq_uuid cluster_id, database_id;
        uint64_t index, term, clock_us, bytes;
        bool is_set;
} base_facts;

void base_file_encode(uint8_t out[static BASE_HEADER_BYTES], const base_facts *facts);
/* Errors: RQ_ECORRUPT, RQ_EVERSION. */
rq_err base_file_decode(const uint8_t in[static BASE_HEADER_BYTES], base_facts *ret_facts);

#endif
