#include "chain/chain_look.h"

#include <stdio.h>

#include "base/cleanup.h"

#define HOUR_US (3600 * (uint64_t) 1000000)

/* So many characters of a time name its hour, day, month. */
enum { HOUR = 11, DAY = 8, MONTH = 6 };

typedef struct looking {
        const char *chain;
        chain_end *end;
} looking;

rq_err chain_look_base(const chain_source *source, const char *chain, chain_end *ret_end, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf names = {0};
        size_t count;
        const rq_err r = chain_list_bases(source, &names, problem);
        const chain_name *bases = chain_names_of(&names, &count);
        if (r < 0)
                return r;
        while (count > 0 && strcmp(bases[count - 1].chain, chain) != 0)
                count--;
        *ret_end = count > 0 ? (chain_end) { .has_base = true, .base = bases[count - 1] } : (chain_end) {0};
        return RQ_OK;
}

static rq_err on_segment(void *arg, const char *key, const object_meta *meta) {
        const looking *l = arg;
        chain_name name;
        if (chain_parse_segment(key, &name) && (!l->end->has_log || name.last > l->end->last.last)) {
                l->end->has_log = true;
                l->end->last = name;
                l->end->last.stored_us = object_modified_us(meta);
                (void) snprintf(l->end->last.chain, sizeof name.chain, "%s", l->chain);
        }
        return RQ_OK;
}

/* The latest is mostly of this hour, and a year has many segments: the search widens. A leader's clock may be ahead. */
rq_err chain_look(const chain_source *source, const char *chain, uint64_t near_us, chain_end *ret_end,
                  rq_buf *problem) {
        const struct { int64_t hours; int precision; } steps[] = {
                { 1, HOUR }, { 0, HOUR }, { -1, HOUR }, { 24, DAY }, { 0, DAY }, { -24, DAY }, { 0, MONTH },
                { -24 * 28, MONTH }, { 0, 0 },
        };
        chain_end end = {0};
        looking l = { .chain = chain, .end = &end };
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        const size_t count = sizeof steps / sizeof steps[0];
        rq_err r = chain_look_base(source, chain, &end, problem);
        for (size_t i = near_us != 0 ? 0 : count - 1; r >= 0 && !end.has_log && i < count; i++) {
                char time[CHAIN_TIME_BYTES];
                (void) chain_time(near_us + (uint64_t) (steps[i].hours * (int64_t) HOUR_US), time);
                time[steps[i].precision] = '\0';
                prefix.size = 0;
                r = chain_segment_prefix(source->key, chain, time, &prefix);
                if (r >= 0)
                        r = object_list(source->store, (const char *) prefix.data, on_segment, &l, problem);
        }
        if (r >= 0)
                *ret_end = end;
        return r;
}

rq_err chain_look_clock(const chain_source *source, chain_end *end, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf records = {0}, damage = {0};
        segment_facts facts;
        if (!end->has_log)
                return RQ_OK;
        const rq_err r = chain_fetch_segment(source, &end->last, &facts, &records, &damage, problem);
        if (r >= 0)
                end->last_clock_us = facts.last_clock_us;
        return r == RQ_EACCES || damage.size > 0 ? RQ_OK : r;
}
