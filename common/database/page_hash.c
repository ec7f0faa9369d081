#include "database/page_hash.h"

#include <endian.h>
#include <sqlite3.h>
#include <string.h>

enum { MODE_AT = 18, COUNTER_AT = 24, COOKIE_AT = 40, WRITER_COUNTER_AT = 92, WRITER_VERSION_AT = 96, WAL_MODE = 2 };

static void put_field(uint8_t *first_page, size_t at, uint32_t value) {
        value = htobe32(value);
        memcpy(first_page + at, &value, sizeof value);
}

/* SQLite trusts the header's page count only if both counters are equal. */
static void put_fields(uint8_t *first_page, uint8_t mode, uint32_t counter, uint32_t cookie, uint32_t version) {
        first_page[MODE_AT] = first_page[MODE_AT + 1] = mode;
        put_field(first_page, COUNTER_AT, counter);
        put_field(first_page, COOKIE_AT, cookie);
        put_field(first_page, WRITER_COUNTER_AT, counter);
        put_field(first_page, WRITER_VERSION_AT, version);
}

void page_blank_header(uint8_t *first_page) { put_fields(first_page, 0, 0, 0, 0); }

void page_fill_header(uint8_t *first_page, uint32_t cookie) {
        put_fields(first_page, WAL_MODE, 1, cookie, SQLITE_VERSION_NUMBER);
}

uint32_t page_cookie(const uint8_t *first_page) {
        uint32_t cookie;
        memcpy(&cookie, first_page + COOKIE_AT, sizeof cookie);
        return be32toh(cookie);
}

static __attribute__((noinline)) uint64_t hash_first(const rq_hash_key *key, const uint8_t *page, uint32_t page_size) {
        uint8_t blanked[PAGE_SIZE_MAX];
        page_blank_header(memcpy(blanked, page, page_size));
        return rq_keyed_hash(key, rq_bytes_of(blanked, page_size)).low;
}

uint64_t page_keyed_hash(const rq_hash_key *key, uint32_t number, const uint8_t *page, uint32_t page_size) {
        return number == 1 ? hash_first(key, page, page_size) : rq_keyed_hash(key, rq_bytes_of(page, page_size)).low;
}

uint64_t page_hash(uint32_t number, const uint8_t *page, uint32_t page_size) {
        if (page_is_lock(number, page_size) || page_is_zero(page, page_size))
                return 0;
        return page_keyed_hash(&(rq_hash_key) { .low = number }, number, page, page_size);
}

bool page_is_zero(const uint8_t *page, uint32_t page_size) {
        return page[0] == 0 && memcmp(page, page + 1, page_size - 1) == 0;
}

void page_xor(uint8_t *restrict page, const uint8_t *restrict other, uint32_t page_size) {
        for (uint32_t at = 0; at < page_size; at += sizeof(uint64_t)) {
                uint64_t a, b;
                memcpy(&a, page + at, sizeof a);
                memcpy(&b, other + at, sizeof b);
                a ^= b;
                memcpy(page + at, &a, sizeof a);
        }
}
