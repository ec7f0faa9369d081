/* Times of a benchmark as a picture. */
#ifndef RQ_RQCTL_BENCH_PLOT_H
#define RQ_RQCTL_BENCH_PLOT_H

#include <stdio.h>

#include "bench/histogram.h"

/* SVG: how long the fastest 50 %, 90 %, 99 % ... of all requests took. title is text of the program. */
void plot_percentiles(FILE *out, const histogram *h, const char *title);

#endif
