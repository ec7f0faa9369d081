#include "database/page_set.h"

#include <string.h>

#include "base/assert.h"

enum { WORD_BITS = 64 };

static size_t word_count(const page_set *s) { return s->words.size / sizeof(uint64_t); }
static uint64_t *word_at(const page_set *s, size_t at) { return (uint64_t *) (void *) s->words.data + at; }
static uint64_t bit_of(uint32_t page) { return UINT64_C(1) << page % WORD_BITS; }

rq_err page_set_reserve(page_set *s, uint32_t last) {
        return rq_buf_extend(&s->words, ((size_t) last / WORD_BITS + 1) * sizeof(uint64_t));
}

void page_set_add(page_set *s, uint32_t page) {
        rq_assert(page > 0 && page / WORD_BITS < word_count(s));
        *word_at(s, page / WORD_BITS) |= bit_of(page);
}

void page_set_remove(page_set *s, uint32_t page) {
        if (page_set_has(s, page))
                *word_at(s, page / WORD_BITS) &= ~bit_of(page);
}

void page_set_clear(page_set *s) {
        if (s->words.size > 0)
                memset(s->words.data, 0, s->words.size);
}

bool page_set_has(const page_set *s, uint32_t page) {
        return page / WORD_BITS < word_count(s) && (*word_at(s, page / WORD_BITS) & bit_of(page)) != 0;
}

uint32_t page_set_next(const page_set *s, uint32_t after) {
        const size_t first = (size_t) after + 1;
        uint64_t mask = UINT64_MAX << first % WORD_BITS;
        for (size_t at = first / WORD_BITS; at < word_count(s); at++, mask = UINT64_MAX)
                if ((*word_at(s, at) & mask) != 0)
                        return (uint32_t) (at * WORD_BITS + (size_t) __builtin_ctzll(*word_at(s, at) & mask));
        return 0;
}
