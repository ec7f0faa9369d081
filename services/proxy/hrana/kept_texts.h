/* The stored SQL of HTTP streams between two requests. A set is taken out by its name, which works once. */
#ifndef RQ_PROXY_HRANA_KEPT_TEXTS_H
#define RQ_PROXY_HRANA_KEPT_TEXTS_H

#include "base/list.h"
#include "base/table.h"
#include "core/holdings.h"
#include "hrana/texts.h"
#include "server/budget.h"
#include "share/fair_queue.h"

enum { KEPT_IDLE_S = 600 };

typedef struct kept_texts {
        rq_table by_name;
        rq_list by_age;
        client_budget *budget;
        fair_queue by_owner[2]; /* the streams without a transaction, and those with one */
        quota streams, bytes;   /* beyond its share of either, an owner loses its oldest stream, in that order */
        uint64_t last_name;
} kept_texts;

/* The memory that a set holds. */
size_t kept_texts_size(const hrana_texts *texts);

void kept_texts_init(kept_texts *kept, client_budget *budget);
void kept_texts_done(kept_texts *kept);

/* Takes the texts, which the budget has admitted. They expire at once if they would displace a transaction's, and their
 * stream has none.
 * *ret_name is never 0. Errors: RQ_ENOMEM (the caller still owns them). */
rq_err kept_texts_put(kept_texts *kept, const holder *by, bool in_transaction, hrana_texts *take_texts, uint64_t now_us,
                      uint64_t *ret_name);

/* false: they have expired, or were taken before. */
bool kept_texts_take(kept_texts *kept, uint64_t name, uint64_t now_us, hrana_texts *ret_texts);

#endif
