/* Figures that services tell each other in their STATUS documents. */
#ifndef RQ_JSON_JSON_FIGURES_H
#define RQ_JSON_JSON_FIGURES_H

#include <jansson.h>
#include <stdbool.h>

#include "base/histogram.h"

/* [sum in ns, count of the first step, ...]; the zeros at the end are left out. NULL: out of memory. */
json_t *json_histogram(const rq_histogram *h);
bool json_histogram_read(const json_t *json, rq_histogram *ret); /* false: it is none */

/* Finds a.b.c in a document. NULL: it isn't there. */
json_t *json_find(json_t *document, const char *path);

/* The resources that this process uses: {"memory_bytes", "cpu_seconds"}. */
json_t *json_process(void);

#endif
