#include "figures/otlp_writer.h"

#include <inttypes.h>
#include <stdio.h>

/* 64-bit numbers are strings in the JSON of protobuf. */
static json_t *number(uint64_t value) {
        char text[24];
        (void) snprintf(text, sizeof text, "%" PRIu64, value);
        return json_string(text);
}

static json_t *attribute(const char *key, const char *value) {
        return json_pack("{s:s, s:{s:s}}", "key", key, "value", "stringValue", value);
}

static json_t *point(const otlp_writer *w, const figure_labels *labels) {
        json_t *attributes = json_array();
        for (size_t i = 0; i < FIGURE_LABELS_MAX && labels->of[i].name != NULL; i++)
                (void) json_array_append_new(attributes, attribute(labels->of[i].name, labels->of[i].value));
        return json_pack("{s:o, s:o, s:o}", "attributes", attributes, "startTimeUnixNano", number(w->from_ns),
                         "timeUnixNano", number(w->now_ns));
}

static void on_name(figure_writer *writer, const char *name, figure_type type, const char *help) {
        static const char *const kinds[] = {
                [FIGURE_COUNTER] = "sum", [FIGURE_GAUGE] = "gauge", [FIGURE_HISTOGRAM] = "histogram",
        };
        enum { CUMULATIVE = 2 };
        otlp_writer *w = (otlp_writer *) (void *) writer;
        json_t *data = json_object();
        w->points = json_array();
        if (type != FIGURE_GAUGE)
                (void) json_object_set_new(data, "aggregationTemporality", json_integer(CUMULATIVE));
        if (type == FIGURE_COUNTER)
                (void) json_object_set_new(data, "isMonotonic", json_true());
        (void) json_object_set_new(data, "dataPoints", w->points);
        json_t *metric = json_pack("{s:s, s:s, s:o}", "name", name, "description", help, kinds[type], data);
        (void) json_array_append_new(w->metrics, metric);
}

static void on_value(figure_writer *writer, figure_labels labels, double value) {
        otlp_writer *w = (otlp_writer *) (void *) writer;
        json_t *one = point(w, &labels);
        (void) json_object_set_new(one, "asDouble", json_real(value));
        (void) json_array_append_new(w->points, one);
}

static void on_histogram(figure_writer *writer, figure_labels labels, const rq_histogram *h) {
        otlp_writer *w = (otlp_writer *) (void *) writer;
        json_t *one = point(w, &labels), *counts = json_array(), *bounds = json_array();
        uint64_t count = 0;
        for (unsigned i = 0; i <= RQ_HISTOGRAM_STEPS; i++) {
                const uint64_t of_step = rq_histogram_read(&h->counts[i]);
                count += of_step;
                (void) json_array_append_new(counts, number(of_step));
                if (i < RQ_HISTOGRAM_STEPS)
                        (void) json_array_append_new(bounds, json_real((double) (UINT64_C(1) << i) *
                                                                       (double) RQ_HISTOGRAM_FIRST_NS / 1e9));
        }
        (void) json_object_set_new(one, "count", number(count));
        (void) json_object_set_new(one, "sum", json_real((double) rq_histogram_read(&h->sum_ns) / 1e9));
        (void) json_object_set_new(one, "bucketCounts", counts);
        (void) json_object_set_new(one, "explicitBounds", bounds);
        (void) json_array_append_new(w->points, one);
}

otlp_writer otlp_writer_of(uint64_t from_ns, uint64_t now_ns) {
        return (otlp_writer) {
                .writer = { .name = on_name, .value = on_value, .histogram = on_histogram },
                .metrics = json_array(), .from_ns = from_ns, .now_ns = now_ns,
        };
}

char *otlp_writer_end(otlp_writer *w, const char *node_id) {
        json_t *request = json_pack("{s:[{s:{s:[o, o, o]}, s:[{s:{s:s}, s:o}]}]}", "resourceMetrics", "resource",
                                    "attributes", attribute("service.name", "rq"),
                                    attribute("service.instance.id", node_id), attribute("service.version", RQ_VERSION),
                                    "scopeMetrics", "scope", "name", "rq", "metrics", w->metrics);
        char *text = json_dumps(request, JSON_COMPACT | JSON_REAL_PRECISION(15));
        json_decref(request);
        *w = (otlp_writer) {0};
        return text;
}
