/* A marker is an empty record that the router gives a database in place of a RECORD_CATALOG or RECORD_DATABASE. It
 * moves the database's position and clock, and exists only inside the store. Unlike the record, it isn't critical. */
#ifndef RQ_STORE_MARKER_H
#define RQ_STORE_MARKER_H

#include "record.h"

static inline bool record_kind_is_marker(uint8_t kind) { return kind == RECORD_CATALOG || kind == RECORD_DATABASE; }
static inline bool record_is_marker(const record_header *h) { return record_kind_is_marker(h->kind); }

/* In place of an outcome: the record changes no content, so it makes no backup due. */
enum { MARKER_NO_CHANGE = 1 };
/* Likewise, for a named database: its unfinished load is given up. */
enum { MARKER_ENDS_LOAD = 2 };

/* The hash of a catalog change's outcome. */
static inline uint64_t marker_outcome(const record_header *h) { return h->chunk_hash; }
/* The database is to be copied at this point, for the fork whose number is the marker's index. */
static inline bool marker_forks(const record_header *h) { return h->chunk_last; }

/* The router writes this over the first byte of stale rights. It is no version of rights.h, so they grant nothing. */
enum { MARKER_STALE_RIGHTS = 0 };
static inline bool marker_rights_are_stale(const uint8_t *encoded, size_t size) {
        return size > 0 && encoded[0] == MARKER_STALE_RIGHTS;
}

/* The router gives each write the settings that its database has at that position of the log, in the header's chunk
 * hash. That of a load has only 32 bits, and no database reads it. */
#define MARKER_READ_ONLY (UINT64_C(1) << 63)
#define MARKER_LIMITED   (UINT64_C(1) << 62) /* the lower bits are the size limit */

static inline void marker_put_settings(record_header *h, bool is_read_only, uint64_t size_limit) {
        const bool is_limited = size_limit != 0 && size_limit < MARKER_LIMITED;
        if (is_read_only || is_limited)
                h->chunk_hash = (is_read_only ? MARKER_READ_ONLY : 0) | (is_limited ? MARKER_LIMITED | size_limit : 0);
}

static inline bool marker_is_read_only(const record_header *h) { return (h->chunk_hash & MARKER_READ_ONLY) != 0; }

/* 0: there is none. */
static inline uint64_t marker_size_limit(const record_header *h) {
        return !record_is_marker(h) && (h->chunk_hash & MARKER_LIMITED) != 0 ? h->chunk_hash & (MARKER_LIMITED - 1) : 0;
}

/* Only the router knows how the clock was set. Once it was, the router stamps each record and marker with that, in
 * the header's chunk group and number. No database reads those otherwise, and no load has so many chunks. */
enum { MARKER_STAMPED = INT32_MAX - 1, MARKER_STAMPED_AFTER_RESET };

static inline void marker_stamp(record_header *h, int64_t lag_us, bool follows_reset) {
        h->chunk_group = (uint64_t) lag_us;
        h->chunk_number = follows_reset ? MARKER_STAMPED_AFTER_RESET : MARKER_STAMPED;
}

/* As in store_state. */
static inline bool marker_follows_reset(const record_header *h) {
        return h->chunk_number == MARKER_STAMPED_AFTER_RESET;
}

/* The time of idempotency records and deadlines, which neither jumps nor falls (base/steady_clock.h). */
static inline uint64_t marker_cluster_time_us(const record_header *h) {
        return h->clock_us - (h->chunk_number == MARKER_STAMPED || marker_follows_reset(h) ? h->chunk_group : 0);
}

/* Appends the marker of a record. Errors: RQ_ENOMEM. */
static inline rq_err marker_append(rq_buf *out, const record_header *of, uint64_t outcome, bool forks) {
        uint8_t bytes[RECORD_HEADER_BYTES];
        record_header h = {
                .kind = of->kind == RECORD_CATALOG ? RECORD_CATALOG : RECORD_DATABASE,
                .feature_level = of->feature_level, .index = of->index, .term = of->term, .clock_us = of->clock_us,
                .database_id = of->database_id, .chunk_hash = outcome, .chunk_last = forks,
                .chunk_group = of->chunk_group, .chunk_number = of->chunk_number, .skipped = of->skipped,
        };
        record_header_encode(bytes, &h, (rq_bytes) {0});
        return rq_buf_append(out, bytes, sizeof bytes);
}

#endif
