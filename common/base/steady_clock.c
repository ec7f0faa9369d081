#include "base/steady_clock.h"

#include <string.h>

#include "base/assert.h"
#include "base/clock.h"

enum { HEAD_BYTES = 16, JUMP_BYTES = 16 };

static uint64_t earlier(uint64_t a, uint64_t b) { return a < b ? a : b; }
static uint64_t length_us(const steady_jump *j) { return j->to_us - j->from_us; }

static void drop_shortest(steady_clock *c) {
        uint32_t shortest = 0;
        for (uint32_t i = 1; i < c->count; i++)
                if (length_us(&c->jumps[i]) < length_us(&c->jumps[shortest]))
                        shortest = i;
        c->count--;
        memmove(c->jumps + shortest, c->jumps + shortest + 1, (c->count - shortest) * sizeof c->jumps[0]);
}

void steady_clock_step(steady_clock *c, uint64_t from_us, uint64_t to_us) {
        /* A forced recovery sets the clock back without a step, so jumps may also end after from_us. */
        const uint64_t low_us = earlier(from_us, to_us);
        c->lag_us = (int64_t) ((uint64_t) c->lag_us + to_us - from_us);
        while (c->count > 0 && c->jumps[c->count - 1].to_us > low_us) {
                steady_jump *last = &c->jumps[c->count - 1];
                if (steady_clock_is_jump(last->from_us, low_us))
                        last->to_us = low_us;
                else
                        c->count--;
        }
        if (!steady_clock_is_jump(from_us, to_us))
                return;
        if (c->count == STEADY_JUMPS_MAX)
                drop_shortest(c);
        rq_assert(c->count == 0 || c->jumps[c->count - 1].to_us <= from_us);
        c->jumps[c->count++] = (steady_jump) { .from_us = from_us, .to_us = to_us };
}

uint64_t steady_clock_due_us(const steady_clock *c, uint64_t since_us, uint64_t until_us) {
        for (uint32_t i = 0; i < c->count && c->jumps[i].from_us < until_us; i++) {
                const steady_jump *j = &c->jumps[i];
                if (j->to_us > since_us)
                        until_us += earlier(length_us(j), j->to_us - since_us);
        }
        return until_us;
}

uint64_t steady_clock_cutoff_at(const steady_clock *c, uint64_t now_us, uint64_t period_us) {
        for (uint32_t i = c->count; i > 0; i--) {
                const steady_jump *j = &c->jumps[i - 1];
                const uint64_t seen_us = now_us > j->to_us ? now_us - j->to_us : 0;
                if (seen_us > 0 && seen_us >= period_us)
                        break;
                period_us -= seen_us;
                now_us = earlier(now_us, j->from_us);
        }
        return now_us > period_us ? now_us - period_us : 0;
}

uint64_t steady_clock_cutoff_us(const steady_clock *c, uint64_t period_us) {
        if (c->start_us == 0)
                return 0;
        const uint64_t latest_us = (uint64_t) c->start_us + rq_clock_mono_us() + STEADY_JUMP_US;
        return steady_clock_cutoff_at(c, earlier(rq_clock_wall_us(), latest_us), period_us);
}

rq_bytes steady_clock_encode(const steady_clock *c, uint8_t out[static STEADY_CLOCK_BYTES_MAX]) {
        uint8_t *p = out + HEAD_BYTES;
        rq_put_u64(out, (uint64_t) c->lag_us);
        rq_put_u64(out + 8, (uint64_t) c->start_us);
        for (uint32_t i = 0; i < c->count; i++, p += JUMP_BYTES) {
                rq_put_u64(p, c->jumps[i].from_us);
                rq_put_u64(p + 8, c->jumps[i].to_us);
        }
        return rq_bytes_of(out, (size_t) (p - out));
}

bool steady_clock_decode(rq_bytes bytes, steady_clock *ret_clock) {
        steady_clock c = {0};
        if (bytes.size % JUMP_BYTES != 0 || bytes.size > STEADY_CLOCK_BYTES_MAX)
                return false;
        if (bytes.size > 0) {
                c.lag_us = (int64_t) rq_get_u64(bytes.data);
                c.start_us = (int64_t) rq_get_u64(bytes.data + 8);
        }
        for (size_t at = HEAD_BYTES; at < bytes.size; at += JUMP_BYTES) {
                const steady_jump j = { rq_get_u64(bytes.data + at), rq_get_u64(bytes.data + at + 8) };
                if (j.to_us <= j.from_us || (c.count > 0 && j.from_us < c.jumps[c.count - 1].to_us))
                        return false;
                c.jumps[c.count++] = j;
        }
        *ret_clock = c;
        return true;
}
