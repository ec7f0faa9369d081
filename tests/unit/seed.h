/* The seed of randomized tests, how much they try, and whether they check elapsed time (tests/README.md). */
#ifndef RQ_TEST_SEED_H
#define RQ_TEST_SEED_H

#include <inttypes.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

/* Without RQ_TEST_SEED another one each time; told, so that a failure can be had again. */
static inline uint64_t test_seed(void) {
        static uint64_t seed;
        const char *text = getenv("RQ_TEST_SEED");
        if (seed == 0) {
                seed = text != NULL ? strtoull(text, NULL, 10) : (uint64_t) time(NULL);
                seed += seed == 0;
                (void) printf("RQ_TEST_SEED=%" PRIu64 "\n", seed);
        }
        return seed;
}

static inline bool test_short(void) { return getenv("RQ_TEST_SHORT") != NULL && getenv("RQ_TEST_LONG") == NULL; }

/* A count, size or stride that has another value with RQ_TEST_SHORT. */
#define SHORT_OR(in_short, usual) (test_short() ? (in_short) : (usual))

/* Whether to check upper bounds on elapsed time, which a busy machine may exceed. */
static inline bool test_timed(void) { return getenv("RQ_TEST_TIMED") != NULL; }

static inline uint64_t test_rounds(uint64_t few, uint64_t many) {
        if (getenv("RQ_TEST_LONG") != NULL)
                return many;
        return SHORT_OR(few / 5 + 1, few);
}

#endif
