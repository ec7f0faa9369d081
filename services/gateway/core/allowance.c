#include "core/allowance.h"

#include <string.h>

#include "base/checksum.h"

#define MAGIC "rqAL"

enum { VERSION = 1, CHECKED_BYTES = ALLOWANCE_BYTES - 4 };
enum { LEASE_PARTS = 16, LEASE_US_MIN = 2 * 1000 * 1000, LEASE_US_MAX = 1800 * 1000 * 1000 };

void allowance_encode(const allowance *a, uint8_t bytes[static ALLOWANCE_BYTES]) {
        memcpy(bytes, MAGIC, sizeof MAGIC - 1);
        rq_put_u32(bytes + 4, VERSION);
        rq_put_u64(bytes + 8, a->epoch);
        rq_put_u64(bytes + 16, a->index);
        rq_put_u64(bytes + 24, a->staleness_us);
        rq_put_u64(bytes + 32, a->expires_wall_us);
        rq_put_u64(bytes + 40, a->left_us);
        rq_put_u32(bytes + CHECKED_BYTES, rq_crc32c(0, bytes, CHECKED_BYTES));
}

bool allowance_decode(rq_bytes bytes, allowance *ret_allowance) {
        const uint8_t *p = bytes.data;
        if (bytes.size != ALLOWANCE_BYTES || memcmp(p, MAGIC, sizeof MAGIC - 1) != 0 ||
            rq_get_u32(p + CHECKED_BYTES) != rq_crc32c(0, p, CHECKED_BYTES) || rq_get_u32(p + 4) != VERSION)
                return false;
        *ret_allowance = (allowance) { .epoch = rq_get_u64(p + 8), .index = rq_get_u64(p + 16),
                                       .staleness_us = rq_get_u64(p + 24), .expires_wall_us = rq_get_u64(p + 32),
                                       .left_us = rq_get_u64(p + 40) };
        return ret_allowance->left_us <= ret_allowance->staleness_us;
}

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }
static uint64_t minus(uint64_t a, uint64_t b) { return a - lower(a, b); }

void allowance_resume(allowance *a, uint64_t staleness_us, uint64_t wall_us) {
        const uint64_t cut_us = minus(a->staleness_us, staleness_us);
        a->staleness_us -= cut_us;
        a->expires_wall_us = minus(a->expires_wall_us, cut_us);
        a->left_us = lower(minus(a->left_us, cut_us), minus(a->expires_wall_us, wall_us));
}

uint64_t allowance_lease_us(uint64_t staleness_us, uint64_t uptime_us) {
        const uint64_t lease_us = lower(lower(staleness_us / LEASE_PARTS, uptime_us), LEASE_US_MAX);
        return lease_us > LEASE_US_MIN ? lease_us : LEASE_US_MIN;
}
