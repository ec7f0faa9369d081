#include "request/conversion.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "request/parsing.h"

enum { LOOP_BYTES_MAX = 512 * 1024 }; /* a few milliseconds for the slowest conversion */

typedef struct large_conversion {
        parsing parsing;
        conversion wanted;
        rq_buf in, out;
        rq_err result;
        max_align_t how[];
} large_conversion;

static void convert(parsing *job) {
        large_conversion *large = RQ_LIST_ENTRY(job, large_conversion, parsing);
        large->result = large->wanted.convert(&large->out, rq_buf_bytes(&large->in), large->how);
        rq_buf_done(&large->in);
}

static void on_converted(parsing *job, exchange *ex) {
        RQ_CLEANUP(rq_freep) large_conversion *large = RQ_LIST_ENTRY(job, large_conversion, parsing);
        rq_buf_done(&large->in);
        if (ex == NULL) {
                rq_buf_done(&large->out);
                return;
        }
        *large->wanted.out = large->out;
        large->wanted.done(large->wanted.arg, large->result);
}

void conversion_run(exchange *ex, const conversion *c) {
        large_conversion *large = c->in->size > LOOP_BYTES_MAX ? malloc(sizeof *large + c->how_bytes) : NULL;
        if (large == NULL) {
                c->done(c->arg, c->convert(c->out, rq_buf_bytes(c->in), c->how));
                return;
        }
        *large = (large_conversion) { .parsing = { .run = convert, .done = on_converted }, .wanted = *c,
                                      .in = RQ_TAKE(*c->in, (rq_buf) {0}), .out = RQ_TAKE(*c->out, (rq_buf) {0}) };
        if (c->how_bytes > 0)
                memcpy(large->how, c->how, c->how_bytes);
        parsing_start(&large->parsing, ex);
}
