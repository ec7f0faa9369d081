#include "request/scanning.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "request/parsing.h"

typedef struct large_scan {
        parsing parsing;
        scanning wanted;
        rq_buf input;
        max_align_t state[];
} large_scan;

static void scan(parsing *job) {
        large_scan *large = RQ_LIST_ENTRY(job, large_scan, parsing);
        large->wanted.scan(rq_buf_bytes(&large->input), large->state);
}

static void on_scanned(parsing *job, exchange *ex) {
        RQ_CLEANUP(rq_freep) large_scan *large = RQ_LIST_ENTRY(job, large_scan, parsing);
        if (ex == NULL) {
                rq_buf_done(&large->input);
                return;
        }
        *large->wanted.input = large->input;
        large->wanted.done(large->wanted.arg, large->state);
}

bool scanning_start(exchange *ex, const scanning *s) {
        large_scan *large = malloc(sizeof *large + s->state_bytes);
        if (large == NULL)
                return false;
        *large = (large_scan) { .parsing = { .run = scan, .done = on_scanned }, .wanted = *s,
                                .input = RQ_TAKE(*s->input, (rq_buf) {0}) };
        memcpy(large->state, s->state, s->state_bytes);
        parsing_start(&large->parsing, ex);
        return true;
}
