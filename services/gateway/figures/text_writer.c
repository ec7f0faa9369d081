#include "figures/text_writer.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#define TOTAL "_total"

/* The ends of a histogram's steps, in seconds. */
static const char *const ends[RQ_HISTOGRAM_STEPS + 1] = {
        "1.5625e-05", "3.125e-05", "6.25e-05", "0.000125", "0.00025", "0.0005", "0.001", "0.002", "0.004", "0.008",
        "0.016", "0.032", "0.064", "0.128", "0.256", "0.512", "1.024", "2.048", "4.096", "8.192", "+Inf",
};

static void put(text_writer *w, const char *text) {
        if (w->writer.error >= 0)
                w->writer.error = rq_buf_append_text(w->out, text);
}

/* Writes a text that stands between quotes. */
static void put_escaped(text_writer *w, const char *text) {
        for (size_t n; w->writer.error >= 0 && *text != '\0'; text += n) {
                n = strcspn(text, "\\\"\n");
                if (n > 0) {
                        w->writer.error = rq_buf_append(w->out, text, n);
                        continue;
                }
                put(w, *text == '\n' ? "\\n" : *text == '"' ? "\\\"" : "\\\\");
                n = 1;
        }
}

/* Returns what stands before one more label. */
static const char *put_labels(text_writer *w, const figure_labels *labels) {
        const char *before = "{";
        for (size_t i = 0; i < FIGURE_LABELS_MAX && labels->of[i].name != NULL; i++, before = ",") {
                put(w, before);
                put(w, labels->of[i].name);
                put(w, "=\"");
                put_escaped(w, labels->of[i].value);
                put(w, "\"");
        }
        return before;
}

/* Most figures are whole numbers, and there are many: printf() would take most of the time of an answer. */
static void put_number(text_writer *w, double value) {
        char text[40], *p = text + sizeof text;
        if (value >= 0 && value < 0x1p53 && value == (double) (uint64_t) value) {
                uint64_t left = (uint64_t) value;
                *--p = '\0';
                *--p = '\n';
                do
                        *--p = (char) ('0' + left % 10);
                while ((left /= 10) > 0);
                *--p = ' ';
        } else {
                (void) snprintf(text, sizeof text, " %.15g\n", value);
                p = text;
        }
        put(w, p);
}

static void put_sample(text_writer *w, const char *suffix, const figure_labels *labels, double value) {
        put(w, w->name);
        put(w, suffix);
        put(w, *put_labels(w, labels) == '{' ? "" : "}");
        put_number(w, value);
}

/* Writes once more what stands at a place of the answer. */
static void put_again(text_writer *w, size_t from, size_t size) {
        rq_buf *out = w->out;
        if (w->writer.error >= 0)
                w->writer.error = rq_buf_reserve(out, size);
        if (w->writer.error < 0)
                return;
        memcpy(out->data + out->size, out->data + from, size);
        out->size += size;
}

static void on_name(figure_writer *writer, const char *name, figure_type type, const char *help) {
        static const char *const types[] = {
                [FIGURE_COUNTER] = "counter", [FIGURE_GAUGE] = "gauge", [FIGURE_HISTOGRAM] = "histogram",
        };
        text_writer *w = (text_writer *) (void *) writer;
        int size = (int) strlen(name);
        if (w->open_metrics && type == FIGURE_COUNTER) /* the samples have the suffix, the name hasn't */
                size -= (int) sizeof TOTAL - 1;
        w->name = name;
        if (writer->error >= 0)
                writer->error = rq_buf_printf(w->out, "# HELP %.*s %s\n# TYPE %.*s %s\n", size, name, help, size, name,
                                              types[type]);
}

static void on_value(figure_writer *writer, figure_labels labels, double value) {
        put_sample((text_writer *) (void *) writer, "", &labels, value);
}

static void on_histogram(figure_writer *writer, figure_labels labels, const rq_histogram *h) {
        text_writer *w = (text_writer *) (void *) writer;
        const size_t from = w->out->size;
        uint64_t count = 0;
        put(w, w->name);
        put(w, "_bucket");
        put(w, put_labels(w, &labels));
        put(w, "le=\"");
        const size_t same = w->out->size - from; /* all steps begin so */
        for (unsigned i = 0; i <= RQ_HISTOGRAM_STEPS; i++) {
                if (i > 0)
                        put_again(w, from, same);
                count += rq_histogram_read(&h->counts[i]);
                put(w, ends[i]);
                put(w, "\"}");
                put_number(w, (double) count);
        }
        put_sample(w, "_sum", &labels, (double) rq_histogram_read(&h->sum_ns) / 1e9);
        put_sample(w, "_count", &labels, (double) count);
}

text_writer text_writer_of(rq_buf *out, bool open_metrics) {
        return (text_writer) {
                .writer = { .name = on_name, .value = on_value, .histogram = on_histogram },
                .out = out, .open_metrics = open_metrics,
        };
}

void text_writer_end(text_writer *w) {
        if (w->open_metrics)
                put(w, "# EOF\n");
}

bool text_writer_wants_open_metrics(rq_bytes accept) {
        static const char wanted[] = "application/openmetrics-text";
        const size_t size = sizeof wanted - 1;
        for (size_t i = 0; i + size <= accept.size; i++)
                if (strncasecmp((const char *) accept.data + i, wanted, size) == 0)
                        return true;
        return false;
}
