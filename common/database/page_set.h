/* A set of page numbers, as a bitmap that grows. {0} is empty. */
#ifndef RQ_DATABASE_PAGE_SET_H
#define RQ_DATABASE_PAGE_SET_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/err.h"

typedef struct page_set { rq_buf words; } page_set;

static inline void page_set_done(page_set *s) { rq_buf_done(&s->words); }

/* Makes space for the pages up to `last`, which may be added from then on. Errors: RQ_ENOMEM. */
rq_err page_set_reserve(page_set *s, uint32_t last);

void page_set_add(page_set *s, uint32_t page);
void page_set_remove(page_set *s, uint32_t page);
void page_set_clear(page_set *s);
bool page_set_has(const page_set *s, uint32_t page);

/* The lowest page above `after`; 0: there is none. */
uint32_t page_set_next(const page_set *s, uint32_t after);

#endif
