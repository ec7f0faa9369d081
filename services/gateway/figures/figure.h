/* A figure of the node on its way to who monitors it: node_figures.c says which there are, and a writer puts them
 * into a format. */
#ifndef RQ_GATEWAY_FIGURE_H
#define RQ_GATEWAY_FIGURE_H

#include "base/bytes.h"
#include "base/histogram.h"

typedef enum figure_type { FIGURE_COUNTER, FIGURE_GAUGE, FIGURE_HISTOGRAM } figure_type;

enum { FIGURE_LABELS_MAX = 4 };
/* Labels tell the figures of one name apart. The first name that is NULL ends them. */
typedef struct figure_labels { struct { const char *name, *value; } of[FIGURE_LABELS_MAX]; } figure_labels;

typedef struct figure_writer figure_writer;
struct figure_writer {
        /* Begins a name. All its figures follow. A counter's name ends in _total. */
        void (*name)(figure_writer *w, const char *name, figure_type type, const char *help);
        void (*value)(figure_writer *w, figure_labels labels, double value);
        void (*histogram)(figure_writer *w, figure_labels labels, const rq_histogram *h);
        rq_err error; /* once it isn't RQ_OK, nothing more is written */
};

#endif
