#include "chain/segment_file.h"

#include <zstd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "record.h"

enum { LEVEL = 3, CRC_AT = 100 };

/* The records must follow each other; sets what they say. */
static rq_err look_at(rq_bytes records, segment_facts *facts) {
        record_header header;
        rq_bytes body;
        uint64_t index = 0, term = facts->previous_term;
        if (records.size == 0)
                return RQ_EINVAL;
        while (records.size > 0) {
                const rq_err r = record_decode(records, &header, &body);
                if (r < 0)
                        return r == RQ_EAGAIN ? RQ_EINVAL : r;
                if (index == 0) {
                        facts->first_index = record_previous_index(&header) + 1;
                        facts->first_clock_us = header.clock_us;
                        facts->database_id = header.database_id;
                } else if (record_previous_index(&header) != index) {
                        return RQ_EINVAL;
                }
                if (header.index == 0 || header.term < term || !rq_uuid_equal(&header.database_id, &facts->database_id))
                        return RQ_EINVAL;
                index = header.index;
                term = header.term;
                facts->last_clock_us = header.clock_us;
                const size_t size = RECORD_HEADER_BYTES + body.size;
                records = rq_bytes_of(records.data + size, records.size - size);
        }
        facts->last_index = index;
        facts->last_term = term;
        return RQ_OK;
}

static uint16_t flags_of(rq_bytes records) {
        for (size_t at = 0; at < records.size; at += record_peek_bytes(records.data + at)) {
                const record_kind kind = record_peek_kind(records.data + at);
                if (kind == RECORD_CATALOG || kind == RECORD_DATABASE)
                        return SHIPPED_DATABASES;
        }
        return 0;
}

rq_err segment_file_encode(rq_bytes records, segment_facts *facts, rq_buf *out) {
        if (records.size > SHIPPED_BYTES_MAX)
                return RQ_ETOOBIG;
        rq_err r = look_at(records, facts);
        const size_t room = ZSTD_compressBound(records.size);
        if (r >= 0)
                r = rq_buf_reserve(out, SHIPPED_HEADER_BYTES + room);
        if (r < 0)
                return r;
        uint8_t *to = out->data + out->size;
        const size_t packed = ZSTD_compress(to + SHIPPED_HEADER_BYTES, room, records.data, records.size, LEVEL);
        if (ZSTD_isError(packed))
                return RQ_ENOMEM;
        rq_put_u32(to, SHIPPED_MAGIC);
        rq_put_u16(to + 4, SHIPPED_VERSION);
        rq_put_u16(to + 6, flags_of(records));
        memcpy(to + 8, facts->cluster_id.bytes, RQ_UUID_BYTES);
        memcpy(to + 24, facts->database_id.bytes, RQ_UUID_BYTES);
        rq_put_u64(to + 40, facts->first_index);
        rq_put_u64(to + 48, facts->last_index);
        rq_put_u64(to + 56, facts->previous_term);
        rq_put_u64(to + 64, facts->last_term);
        rq_put_u64(to + 72, facts->first_clock_us);
        rq_put_u64(to + 80, facts->last_clock_us);
        rq_put_u32(to + 88, (uint32_t) records.size);
        rq_put_u32(to + 92, (uint32_t) packed);
        rq_put_u32(to + 96, rq_crc32c(0, to + SHIPPED_HEADER_BYTES, packed));
        rq_put_u32(to + CRC_AT, rq_crc32c(0, to, CRC_AT));
        out->size += SHIPPED_HEADER_BYTES + packed;
        return RQ_OK;
}

static bool facts_equal(const segment_facts *a, const segment_facts *b) {
        return rq_uuid_equal(&a->cluster_id, &b->cluster_id) && rq_uuid_equal(&a->database_id, &b->database_id) &&
               a->first_index == b->first_index && a->last_index == b->last_index &&
               a->previous_term == b->previous_term && a->last_term == b->last_term &&
               a->first_clock_us == b->first_clock_us && a->last_clock_us == b->last_clock_us;
}

static rq_err bad(const char *what, const char **problem) {
        *problem = what;
        return RQ_ECORRUPT;
}

rq_err segment_file_decode(rq_bytes file, segment_facts *ret_facts, rq_buf *ret_records, const char **problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0};
        const uint8_t *in = file.data;
        if (file.size < SHIPPED_HEADER_BYTES || rq_get_u32(in) != SHIPPED_MAGIC)
                return bad(file.size < SHIPPED_HEADER_BYTES ? "it is truncated" : "it is not a log segment", problem);
        if (rq_get_u32(in + CRC_AT) != rq_crc32c(0, in, CRC_AT))
                return bad("its header is damaged", problem);
        if (rq_get_u16(in + 4) != SHIPPED_VERSION || (rq_get_u16(in + 6) & ~SHIPPED_DATABASES) != 0) {
                *problem = "a newer version of rq wrote it";
                return RQ_EVERSION;
        }
        segment_facts said = {
                .first_index = rq_get_u64(in + 40), .last_index = rq_get_u64(in + 48),
                .previous_term = rq_get_u64(in + 56), .last_term = rq_get_u64(in + 64),
                .first_clock_us = rq_get_u64(in + 72), .last_clock_us = rq_get_u64(in + 80),
        };
        memcpy(said.cluster_id.bytes, in + 8, RQ_UUID_BYTES);
        memcpy(said.database_id.bytes, in + 24, RQ_UUID_BYTES);
        const uint32_t size = rq_get_u32(in + 88), packed = rq_get_u32(in + 92);
        if (packed != file.size - SHIPPED_HEADER_BYTES)
                return bad(packed > file.size - SHIPPED_HEADER_BYTES ? "it is truncated" : "it is too long", problem);
        if (size == 0 || size > SHIPPED_BYTES_MAX ||
            rq_get_u32(in + 96) != rq_crc32c(0, in + SHIPPED_HEADER_BYTES, packed))
                return bad("its records are damaged", problem);
        if (rq_buf_reserve(&records, size) < 0)
                return *problem = "there isn't enough memory", RQ_ENOMEM;
        if (ZSTD_decompress(records.data, size, in + SHIPPED_HEADER_BYTES, packed) != size)
                return bad("its records cannot be decompressed", problem);
        records.size = size;
        segment_facts found = { .cluster_id = said.cluster_id, .previous_term = said.previous_term };
        const rq_err r = look_at(rq_buf_bytes(&records), &found);
        if (r == RQ_EVERSION)
                return *problem = "a newer version of rq wrote its records", r;
        if (r < 0 || !facts_equal(&said, &found))
                return bad("its records do not match its header", problem);
        *ret_facts = found;
        *ret_records = RQ_TAKE(records, (rq_buf) {0});
        return RQ_OK;
}
