#include "bench/histogram.h"

/* Below HISTOGRAM_PARTS each time has a bucket of its own; above, each power of two has as many buckets. */
static unsigned bucket_of(uint64_t us) {
        if (us < HISTOGRAM_PARTS)
                return (unsigned) us;
        const unsigned power = 63 - (unsigned) __builtin_clzll(us), shift = power - 5;
        const unsigned bucket = (shift + 1) * HISTOGRAM_PARTS + (unsigned) (us >> shift) - HISTOGRAM_PARTS;
        return bucket < HISTOGRAM_BUCKETS ? bucket : HISTOGRAM_BUCKETS - 1;
}

/* The largest time of a bucket. */
static uint64_t end_of(unsigned bucket) {
        if (bucket < HISTOGRAM_PARTS)
                return bucket;
        const unsigned shift = bucket / HISTOGRAM_PARTS - 1;
        return ((uint64_t) (bucket % HISTOGRAM_PARTS + HISTOGRAM_PARTS + 1) << shift) - 1;
}

void histogram_add(histogram *h, uint64_t us) {
        h->buckets[bucket_of(us)]++;
        h->count++;
        h->max = us > h->max ? us : h->max;
}

void histogram_merge(histogram *to, const histogram *from) {
        for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++)
                to->buckets[i] += from->buckets[i];
        to->count += from->count;
        to->max = from->max > to->max ? from->max : to->max;
}

uint64_t histogram_at(const histogram *h, double share) {
        const double wanted = share * (double) h->count;
        uint64_t seen = 0;
        for (unsigned i = 0; i < HISTOGRAM_BUCKETS; i++) {
                seen += h->buckets[i];
                if (h->buckets[i] > 0 && (double) seen >= wanted)
                        return end_of(i) < h->max ? end_of(i) : h->max;
        }
        return h->max;
}
