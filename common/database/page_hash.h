/* Pages of a SQLite file as nodes and mirrors compare them. Pages count from 1. */
#ifndef RQ_DATABASE_PAGE_HASH_H
#define RQ_DATABASE_PAGE_HASH_H

#include <stdbool.h>
#include <stdint.h>

#include "base/keyed_hash.h"

enum { PAGE_SIZE_MIN = 512, PAGE_SIZE_MAX = 65536 };

static inline bool page_size_is_valid(uint32_t size) {
        return size >= PAGE_SIZE_MIN && size <= PAGE_SIZE_MAX && (size & (size - 1)) == 0;
}

/* SQLite's locks are there, and never any content. */
static inline bool page_is_lock(uint32_t number, uint32_t page_size) {
        return number == UINT32_C(0x40000000) / page_size + 1;
}

/* Each copy of a database has its own values in some fields of page 1: the journal mode, the change counter, the
 * schema cookie, and the counter and version of the last writer. The first function zeroes them. The second gives them
 * the values of a file in WAL mode. */
void page_blank_header(uint8_t *first_page);
void page_fill_header(uint8_t *first_page, uint32_t cookie);
uint32_t page_cookie(const uint8_t *first_page);

/* SipHash of a page, with those fields as zeros. */
uint64_t page_keyed_hash(const rq_hash_key *key, uint32_t number, const uint8_t *page, uint32_t page_size);

/* The same with the page's number as the key. It is 0 for a page of zeros, and for the page of the locks. Nodes store
 * it, so it never changes. */
uint64_t page_hash(uint32_t number, const uint8_t *page, uint32_t page_size);

bool page_is_zero(const uint8_t *page, uint32_t page_size);
void page_xor(uint8_t *restrict page, const uint8_t *restrict other, uint32_t page_size);

#endif
