#include "continuous/chain_look.h"

#include <stdio.h>

#include "base/cleanup.h"

#define HOUR_US (3600 * (uint64_t) 1000000)

/* So many characters of a time name its hour, day, month. */
enum { HOUR = 11, DAY = 8, MONTH = 6 };

typedef struct looking {
        const char *chain;
        chain_end *end;
} looking;

static rq_err on_base(void *arg, const char *key, const object_meta *meta) {
        const looking *l = arg;
        chain_name name;
        if (chain_parse_base(key, &name) && strcmp(name.chain, l->chain) == 0) { /* the last one is the newest */
                l->end->has_base = true;
                l->end->base = name;
                l->end->base_bytes = meta->size;
        }
        return RQ_OK;
}

static rq_err on_segment(void *arg, const char *key, const object_meta *meta) {
        const looking *l = arg;
        chain_name name;
        (void) meta;
        if (chain_parse_segment(key, &name) && (!l->end->has_log || name.last > l->end->last.last)) {
                l->end->has_log = true;
                l->end->last = name;
                (void) snprintf(l->end->last.chain, sizeof name.chain, "%s", l->chain);
        }
        return RQ_OK;
}

/* The latest is mostly of this hour, and a year has many segments: the search widens. A leader's clock may be ahead. */
rq_err chain_look(object_store *store, const char *key, const char *chain, uint64_t now_us, chain_end *ret_end,
                  rq_buf *problem) {
        const struct { int64_t hours; int precision; } steps[] = {
                { 1, HOUR }, { 0, HOUR }, { -1, HOUR }, { 24, DAY }, { 0, DAY }, { -24, DAY }, { 0, MONTH },
                { -24 * 28, MONTH }, { 0, 0 },
        };
        chain_end end = {0};
        looking l = { .chain = chain, .end = &end };
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        rq_err r = chain_base_prefix(key, &prefix);
        if (r >= 0)
                r = object_list(store, (const char *) prefix.data, on_base, &l, problem);
        for (size_t i = 0; r >= 0 && !end.has_log && i < sizeof steps / sizeof steps[0]; i++) {
                char time[CHAIN_TIME_BYTES];
                (void) chain_time(now_us + (uint64_t) (steps[i].hours * (int64_t) HOUR_US), time);
                time[steps[i].precision] = '\0';
                prefix.size = 0;
                r = chain_segment_prefix(key, chain, time, &prefix);
                if (r >= 0)
                        r = object_list(store, (const char *) prefix.data, on_segment, &l, problem);
        }
        if (r >= 0)
                *ret_end = end;
        return r;
}
