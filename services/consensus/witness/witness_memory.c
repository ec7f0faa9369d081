#include "witness/witness_memory.h"

#include <inttypes.h>

#include "log/log.h"
#include "record.h"

enum {
        MIB           = 1024 * 1024,
        BASE_MIB      = 16,
        /* While a witness leads, it may hold a write four times: among the recent entries, read from the log, as a
         * frame, and in the socket's queue. */
        COPIES        = 4,
        WRITE_MIB_MIN = 2, /* a chunk of a load must always fit */
        WRITE_MIB_MAX = (RECORD_BODY_BYTES_MAX + MIB - 1) / MIB,
        LOOK_US       = 2 * 1000 * 1000,
};

uint64_t witness_memory_needed_mib(uint64_t write_bytes) { return BASE_MIB + COPIES * ((write_bytes + MIB - 1) / MIB); }

static uint16_t write_mib_for(uint64_t limit_mib) {
        const uint64_t mib = limit_mib > BASE_MIB ? (limit_mib - BASE_MIB) / COPIES : 0;
        return (uint16_t) (mib < WRITE_MIB_MIN ? WRITE_MIB_MIN : mib > WRITE_MIB_MAX ? WRITE_MIB_MAX : mib);
}

static void log_limit(uint64_t limit_mib, uint16_t write_mib) {
        const uint64_t least_mib = witness_memory_needed_mib((uint64_t) WRITE_MIB_MIN * MIB);
        if (limit_mib < least_mib)
                rq_log_warning("This witness may use only %" PRIu64 " MiB of memory, and may fail under load. Give it "
                               "at least %" PRIu64 " MiB", limit_mib, least_mib);
        if (write_mib < WRITE_MIB_MAX)
                rq_log_notice("This witness may use %" PRIu64 " MiB of memory, so the cluster refuses writes above %u "
                              "MiB", limit_mib, (unsigned) write_mib);
}

uint16_t witness_memory_write_mib(witness_memory *m, uint64_t now_us) {
        if (now_us < m->next_us)
                return m->write_mib;
        if (m->next_us == 0)
                m->idle = memory_mapped_now();
        m->next_us = now_us + LOOK_US;
        const uint64_t limit_mib = memory_limit_bytes(&m->idle) / MIB;
        const uint16_t write_mib = write_mib_for(limit_mib);
        if (write_mib != m->write_mib)
                log_limit(limit_mib, write_mib);
        m->write_mib = write_mib;
        return write_mib;
}
