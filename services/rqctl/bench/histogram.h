/* Times in buckets that are 3 % wide at the most: percentiles of any number of them in some kilobytes. */
#ifndef RQ_RQCTL_BENCH_HISTOGRAM_H
#define RQ_RQCTL_BENCH_HISTOGRAM_H

#include <stdint.h>

enum { HISTOGRAM_PARTS = 32, HISTOGRAM_BUCKETS = 36 * HISTOGRAM_PARTS };

typedef struct histogram { uint64_t buckets[HISTOGRAM_BUCKETS], count, max; } histogram;

void histogram_add(histogram *h, uint64_t us);
void histogram_merge(histogram *to, const histogram *from);

/* The time that a share of all (0 to 1) didn't exceed; 0 without any. */
uint64_t histogram_at(const histogram *h, double share);

#endif
