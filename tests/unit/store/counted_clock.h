/* The store trusts a statement that ran within some microseconds, which a slow machine never achieves. Between begin
 * and end, the monotonic clock advances by at most 1 us per reading, unless RQ_TEST_TIMED is set.
 * Link with --wrap=rq_clock_mono_us and --wrap=rq_clock_mono_ns. */
#ifndef RQ_TEST_COUNTED_CLOCK_H
#define RQ_TEST_COUNTED_CLOCK_H

#include <stdatomic.h>

#include "seed.h"

uint64_t real_clock_us(void) __asm__("__real_rq_clock_mono_us");
uint64_t counted_clock_us(void) __asm__("__wrap_rq_clock_mono_us");
uint64_t counted_clock_ns(void) __asm__("__wrap_rq_clock_mono_ns");

static atomic_bool clock_is_counted;
static _Atomic uint64_t clock_count_us;

uint64_t counted_clock_us(void) {
        const uint64_t counted_us = clock_is_counted ? ++clock_count_us : UINT64_MAX, real_us = real_clock_us();
        return counted_us < real_us ? counted_us : real_us;
}

uint64_t counted_clock_ns(void) { return counted_clock_us() * 1000; }

static inline void counted_clock_begin(void) {
        clock_count_us = real_clock_us();
        clock_is_counted = !test_timed();
}

static inline void counted_clock_end(void) { clock_is_counted = false; }

#endif
