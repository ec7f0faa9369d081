/* The node's activity in the last hours: a sample every few seconds, in a ring of fixed size. Knows neither clocks nor
 * other services. */
#ifndef RQ_GATEWAY_PAST_H
#define RQ_GATEWAY_PAST_H

#include "base/bytes.h"
#include "base/histogram.h"

enum {
        PAST_EVERY_S = 5,
        PAST_SAMPLES = 6 * 3600 / PAST_EVERY_S,
};

/* The figures of a sample, and their names for clients. Rates are of a second, times are in seconds. */
typedef enum past_figure {
        PAST_READS, PAST_WRITES, PAST_REQUESTS, PAST_ERRORS, PAST_HALF, PAST_MOST, PAST_BEHIND, PAST_OTHERS_BEHIND,
        PAST_FIGURES,
} past_figure;

/* Counters as they are now, and figures that aren't counted; NAN: not known. */
typedef struct past_counts {
        uint64_t at_us;             /* monotonic */
        uint64_t reads, writes, requests, errors;
        rq_histogram took;          /* requests for data */
        double behind, others_behind;
} past_counts;

typedef struct past_sample { uint64_t at_us; float figures[PAST_FIGURES]; } past_sample;

typedef struct past {
        past_counts before;         /* at_us 0: there was none */
        uint32_t count;             /* of the samples that are there */
        uint32_t next;              /* the place of the next one */
        past_sample samples[PAST_SAMPLES];
} past;

/* Adds what happened since the last call. The first call only remembers the counters. */
void past_add(past *p, const past_counts *now);

/* Appends {"every":5,"now":S,"figures":["reads",…],"samples":[[S,…],…]}, the oldest first; S are seconds of the same
 * clock. Only samples behind after_s are there. A figure that isn't known is null. Errors: RQ_ENOMEM. */
rq_err past_write(const past *p, uint64_t now_us, double after_s, rq_buf *out);

#endif
