/* Segments of the continuous backup from any bytes: no crash, and what is accepted says what its records say. When the
 * first byte is odd, the input is the records alone, behind a header that fits: a checksum would stop the fuzzer else.
 */
#include <stddef.h>
#include <stdint.h>
#include <zstd.h>

#include "base/assert.h"
#include "base/checksum.h"
#include "chain/base_file.h"
#include "chain/segment_file.h"
#include "record.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Makes what looks like records valid ones, as far as that goes without knowing what should be in them. */
static void mend_records(uint8_t *records, size_t size) {
        for (size_t at = 0; at + RECORD_HEADER_BYTES <= size;) {
                uint8_t *to = records + at;
                const size_t body_bytes = rq_get_u32(to + 4) & 0xfff;
                if (body_bytes > size - at - RECORD_HEADER_BYTES)
                        break;
                record_header header = { .kind = to[10], .index = to[16], .term = to[24],
                                         .clock_us = rq_get_u64(to + 32) };
                record_header_encode(to, &header, rq_bytes_of(to + RECORD_HEADER_BYTES, body_bytes));
                at += RECORD_HEADER_BYTES + body_bytes;
        }
}

static void try_file(rq_bytes file) {
        rq_buf records = {0}, again = {0};
        segment_facts facts;
        const char *problem = NULL;
        const rq_err r = segment_file_decode(file, &facts, &records, &problem);
        rq_assert((r < 0) == (problem != NULL) && (r < 0) == (records.size == 0));
        if (r >= 0) {
                segment_facts same = { .cluster_id = facts.cluster_id, .previous_term = facts.previous_term };
                rq_assert(segment_file_encode(rq_buf_bytes(&records), &same, &again) == RQ_OK);
                rq_assert(same.first_index == facts.first_index && same.last_index == facts.last_index);
        }
        rq_buf_done(&records);
        rq_buf_done(&again);
}

/* Header and packed records, whatever the records are. */
static void try_records(uint8_t *records, size_t size) {
        rq_buf file = {0};
        const size_t room = ZSTD_compressBound(size);
        rq_assert(rq_buf_reserve(&file, SHIPPED_HEADER_BYTES + room) == RQ_OK);
        uint8_t *to = file.data;
        mend_records(records, size);
        const size_t packed = ZSTD_compress(to + SHIPPED_HEADER_BYTES, room, records, size, 1);
        memset(to, 0, SHIPPED_HEADER_BYTES);
        rq_put_u32(to, SHIPPED_MAGIC);
        rq_put_u16(to + 4, SHIPPED_VERSION);
        if (size >= RECORD_HEADER_BYTES) { /* of one record: that is accepted */
                rq_put_u64(to + 40, record_peek_index(records));
                rq_put_u64(to + 48, record_peek_index(records));
                rq_put_u64(to + 64, record_peek_term(records));
                rq_put_u64(to + 72, record_peek_clock_us(records));
                rq_put_u64(to + 80, record_peek_clock_us(records));
        }
        rq_put_u32(to + 88, (uint32_t) size);
        rq_put_u32(to + 92, (uint32_t) packed);
        rq_put_u32(to + 96, rq_crc32c(0, to + SHIPPED_HEADER_BYTES, packed));
        rq_put_u32(to + 100, rq_crc32c(0, to, 100));
        try_file(rq_bytes_of(to, SHIPPED_HEADER_BYTES + packed));
        rq_buf_done(&file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        base_facts base;
        if (size < 2 || size > 1 << 20)
                return 0;
        if (size > BASE_HEADER_BYTES)
                (void) base_file_decode(data + 1, &base);
        if (data[0] % 2 == 0) {
                try_file(rq_bytes_of(data + 1, size - 1));
                return 0;
        }
        rq_buf records = {0};
        rq_assert(rq_buf_append(&records, data + 1, size - 1) == RQ_OK);
        try_records(records.data, records.size);
        rq_buf_done(&records);
        return 0;
}
