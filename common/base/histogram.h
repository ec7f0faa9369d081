/* How long something took, counted in fixed steps: each is twice as long as the one before, and among them are
 * 1 ms, 2 ms, 4 ms and so on. One thread adds; others may read meanwhile, and see each number whole. */
#ifndef RQ_BASE_HISTOGRAM_H
#define RQ_BASE_HISTOGRAM_H

#include <stdint.h>

enum {
        RQ_HISTOGRAM_FIRST_NS = 15625, /* the end of the first step: 1 ms / 64 */
        RQ_HISTOGRAM_STEPS    = 20,    /* the last one ends at 8.192 s; what took longer is counted behind it */
};

/* {0} is an empty one. counts: of each step by itself. */
typedef struct rq_histogram { uint64_t counts[RQ_HISTOGRAM_STEPS + 1], sum_ns; } rq_histogram;

static inline uint64_t rq_histogram_read(const uint64_t *number) { return __atomic_load_n(number, __ATOMIC_RELAXED); }

static inline void rq_histogram_add(rq_histogram *h, uint64_t ns) {
        const uint64_t over = (ns > 0 ? ns - 1 : 0) / RQ_HISTOGRAM_FIRST_NS;
        unsigned step = over == 0 ? 0 : 64 - (unsigned) __builtin_clzll(over);
        if (step > RQ_HISTOGRAM_STEPS)
                step = RQ_HISTOGRAM_STEPS;
        __atomic_store_n(&h->counts[step], h->counts[step] + 1, __ATOMIC_RELAXED);
        __atomic_store_n(&h->sum_ns, h->sum_ns + ns, __ATOMIC_RELAXED);
}

/* No other thread may use sum. */
static inline void rq_histogram_merge(rq_histogram *sum, const rq_histogram *h) {
        for (unsigned step = 0; step <= RQ_HISTOGRAM_STEPS; step++)
                sum->counts[step] += rq_histogram_read(&h->counts[step]);
        sum->sum_ns += rq_histogram_read(&h->sum_ns);
}

#endif
