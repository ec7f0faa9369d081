#include "chain/base_file.h"

#include "base/checksum.h"

enum { CRC_AT = 76 };

void base_file_encode(uint8_t out[static BASE_HEADER_BYTES], const base_facts *facts) {
        memset(out, 0, BASE_HEADER_BYTES);
        rq_put_u32(out, BASE_MAGIC);
        rq_put_u16(out + 4, facts->is_set ? BASE_SET_VERSION : BASE_VERSION);
        memcpy(out + 8, facts->cluster_id.bytes, RQ_UUID_BYTES);
        memcpy(out + 24, facts->database_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(out + 40, facts->index);
        rq_put_u64(out + 48, facts->term);
        rq_put_u64(out + 56, facts->clock_us);
        rq_put_u64(out + 64, facts->bytes);
        rq_put_u32(out + CRC_AT, rq_crc32c(0, out, CRC_AT));
}

rq_err base_file_decode(const uint8_t in[static BASE_HEADER_BYTES], base_facts *ret_facts) {
        if (rq_get_u32(in) != BASE_MAGIC || rq_get_u32(in + CRC_AT) != rq_crc32c(0, in, CRC_AT))
                return RQ_ECORRUPT;
        const uint16_t version = rq_get_u16(in + 4);
        if ((version != BASE_VERSION && version != BASE_SET_VERSION) || rq_get_u16(in + 6) != 0)
                return RQ_EVERSION;
        base_facts facts = { .index = rq_get_u64(in + 40), .term = rq_get_u64(in + 48),
                             .clock_us = rq_get_u64(in + 56), .bytes = rq_get_u64(in + 64),
                             .is_set = version == BASE_SET_VERSION };
        memcpy(facts.cluster_id.bytes, in + 8, RQ_UUID_BYTES);
        memcpy(facts.database_id.bytes, in + 24, RQ_UUID_BYTES);
        *ret_facts = facts;
        return RQ_OK;
}
