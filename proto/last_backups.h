/* When a cluster last made a full or base backup, and when one last passed verification. Pure. */
#ifndef RQ_PROTO_LAST_BACKUPS_H
#define RQ_PROTO_LAST_BACKUPS_H

#include <stdbool.h>

#include "base/bytes.h"

enum { LAST_BACKUPS_BYTES = 16, LAST_BACKUPS_AHEAD_US = 300 * 1000 * 1000 };

/* Unix times; 0: none is known. */
typedef struct last_backups { uint64_t made_us, verified_us; } last_backups;

/* A time in the future comes from a wrong clock, and would hide all later ones. */
static inline uint64_t last_backups_later(uint64_t a_us, uint64_t b_us, uint64_t now_us) {
        a_us = a_us <= now_us + LAST_BACKUPS_AHEAD_US ? a_us : 0;
        return b_us > a_us && b_us <= now_us + LAST_BACKUPS_AHEAD_US ? b_us : a_us;
}

/* Keeps the later time of each kind. Returns whether *known has changed. */
static inline bool last_backups_merge(last_backups *known, last_backups heard, uint64_t now_us) {
        const last_backups before = *known;
        known->made_us = last_backups_later(before.made_us, heard.made_us, now_us);
        known->verified_us = last_backups_later(before.verified_us, heard.verified_us, now_us);
        return known->made_us != before.made_us || known->verified_us != before.verified_us;
}

static inline void last_backups_encode(last_backups times, uint8_t out[static LAST_BACKUPS_BYTES]) {
        rq_put_u64(out, times.made_us);
        rq_put_u64(out + 8, times.verified_us);
}

static inline last_backups last_backups_decode(const uint8_t in[static LAST_BACKUPS_BYTES]) {
        return (last_backups) { rq_get_u64(in), rq_get_u64(in + 8) };
}

#endif
