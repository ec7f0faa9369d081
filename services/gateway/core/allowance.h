/* What remains of -access-staleness, as it is stored across restarts (docs/internals/disk-format.md#the-allowance).
 *
 * A node that boots offline cannot trust its clock, so the record has two limits, and the lower one counts. A date
 * counts the downtime, if the clock is right. A duration counts the uptime: the gateway deducts a lease from it before
 * it uses that time, so a crash loses the rest of the lease, and never gains any. No I/O. */
#ifndef RQ_GATEWAY_ALLOWANCE_H
#define RQ_GATEWAY_ALLOWANCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

enum { ALLOWANCE_BYTES = 52 };

typedef struct allowance {
        uint64_t epoch, index;    /* of the access catalog that a leader has confirmed */
        uint64_t staleness_us;    /* the setting that the limits come from */
        uint64_t expires_wall_us;
        uint64_t left_us;         /* at most what will remain when the next record is written */
} allowance;

void allowance_encode(const allowance *a, uint8_t bytes[static ALLOWANCE_BYTES]);
/* False: it is damaged, or of a later version. */
bool allowance_decode(rq_bytes bytes, allowance *ret_allowance);

/* Adapts a stored record to the date and the setting of a new start. Neither raises left_us. */
void allowance_resume(allowance *a, uint64_t staleness_us, uint64_t wall_us);

/* How much to deduct in advance. Long leases spare a flash card; short ones after a start keep a crash loop cheap. */
uint64_t allowance_lease_us(uint64_t staleness_us, uint64_t uptime_us);

#endif
