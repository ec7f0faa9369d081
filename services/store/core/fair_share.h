/* Divides a budget so that the largest consumers shrink first. */
#ifndef RQ_STORE_FAIR_SHARE_H
#define RQ_STORE_FAIR_SHARE_H

#include <stddef.h>
#include <stdint.h>

#define FAIR_SHARE_UNLIMITED UINT64_MAX

/* The highest cap under which all sizes together fit the budget. FAIR_SHARE_UNLIMITED: they fit as they are.
 * May reorder sizes. */
uint64_t fair_share(uint64_t *sizes, size_t count, uint64_t budget);

#endif
