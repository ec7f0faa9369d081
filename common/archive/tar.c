#include "archive/tar.h"

#include "base/clock.h"

enum {
        MODE_AT = 100, UID_AT = 108, GID_AT = 116, SIZE_AT = 124, TIME_AT = 136, SUM_AT = 148, TYPE_AT = 156,
        MAGIC_AT = 257, SHORT_FIELD_BYTES = 8, LONG_FIELD_BYTES = 12,
};

/* Octal with a NUL; from 8 GiB on, base 256 as in GNU tar. */
static void put_number(uint8_t *field, size_t size, uint64_t value) {
        const bool fits = value >> (3 * (size - 1)) == 0;
        for (size_t i = fits ? size - 1 : size; i-- > 0; value >>= fits ? 3 : 8)
                field[i] = (uint8_t) (fits ? '0' + (value & 7) : value);
        if (!fits)
                field[0] = 0x80;
}

static uint64_t get_number(const uint8_t *field, size_t size) {
        uint64_t value = 0;
        for (size_t i = 1; i < size && field[0] == 0x80; i++)
                value = value << 8 | field[i];
        for (size_t i = 0; i < size && field[i] >= '0' && field[i] <= '7'; i++)
                value = value << 3 | (uint64_t) (field[i] - '0');
        return value;
}

static uint64_t checksum_of(const uint8_t head[static TAR_BLOCK_BYTES]) {
        uint64_t sum = 0;
        for (size_t i = 0; i < TAR_BLOCK_BYTES; i++)
                sum += i >= SUM_AT && i < SUM_AT + SHORT_FIELD_BYTES ? ' ' : head[i];
        return sum;
}

rq_err tar_header_append(const tar_header *header, rq_buf *out) {
        static const uint8_t magic[] = { 'u', 's', 't', 'a', 'r', '\0', '0', '0' };
        uint8_t head[TAR_BLOCK_BYTES] = { [TYPE_AT] = '0' };
        memcpy(head, header->name, strnlen(header->name, TAR_NAME_BYTES));
        put_number(head + MODE_AT, SHORT_FIELD_BYTES, 0600);
        put_number(head + UID_AT, SHORT_FIELD_BYTES, 0);
        put_number(head + GID_AT, SHORT_FIELD_BYTES, 0);
        put_number(head + SIZE_AT, LONG_FIELD_BYTES, header->bytes);
        put_number(head + TIME_AT, LONG_FIELD_BYTES, rq_clock_wall_us() / 1000000);
        memcpy(head + MAGIC_AT, magic, sizeof magic);
        put_number(head + SUM_AT, SHORT_FIELD_BYTES, checksum_of(head));
        return rq_buf_append(out, head, sizeof head);
}

bool tar_header_read(const uint8_t block[static TAR_BLOCK_BYTES], tar_header *ret_header) {
        *ret_header = (tar_header) { .bytes = get_number(block + SIZE_AT, LONG_FIELD_BYTES) };
        memcpy(ret_header->name, block, TAR_NAME_BYTES);
        return get_number(block + SUM_AT, SHORT_FIELD_BYTES) == checksum_of(block);
}
