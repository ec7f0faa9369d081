#include "config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"

/* Each reader is a thread with a connection and up to 2 MiB of cache. */
enum { READERS_MAX = 256 };
#define TRANSACTION_WAL_BYTES_MAX (UINT64_C(1024) * 1024 * 1024)

void store_config_read(const rq_config *config, store_config *ret_config) {
        int64_t readers = rq_config_int(config, "db-max-ro-conns");
        int64_t wal_bytes = rq_config_int(config, "raft-snap-wal-size");
        int64_t interval_ms = rq_config_duration_us(config, "raft-snap-int") / 1000;
        *ret_config = (store_config) {
                .reads = {
                        .threads_max = readers <= 0 || readers > READERS_MAX ? READERS_MAX : (uint32_t) readers,
                        .transactions = {
                                .count_max = (uint32_t) rq_config_int(config, "max-transactions"),
                                .idle_us = (uint64_t) rq_config_duration_us(config, "transaction-idle-timeout"),
                                .open_us = (uint64_t) rq_config_duration_us(config, "transaction-timeout"),
                                .wal_bytes_max = TRANSACTION_WAL_BYTES_MAX,
                        },
                },
                .slow_us = (uint64_t) rq_config_duration_us(config, "slow-statement"),
                .slow_values = rq_config_bool(config, "slow-statement-values"),
                .skip_index = (uint64_t) rq_config_int(config, "skip-entry"),
                .changes_bytes_max = (uint64_t) rq_config_int(config, "changes-limit"),
                .write_us = (uint64_t) rq_config_duration_us(config, "write-time-limit"),
                .read_memory_bytes = (uint64_t) rq_config_int(config, "max-read-memory"),
                .files = {
                        .foreign_keys = rq_config_bool(config, "fk"),
                        .checkpoint_entries = (uint64_t) rq_config_int(config, "raft-snap"),
                        .checkpoint_wal_bytes = wal_bytes == 0 ? UINT64_MAX : (uint64_t) wal_bytes,
                        .checkpoint_interval_ms = interval_ms >= UINT32_MAX ? UINT32_MAX - 1 : (uint32_t) interval_ms,
                },
        };
}

rq_err store_config_next(void *state, const rq_config *config, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *paths = strdup(rq_config_string(config, "extensions-path"));
        (void) state;
        for (char *rest = paths, *path; (path = strsep(&rest, ",")) != NULL;)
                if (path[0] != '\0' && access(path, R_OK) < 0)
                        return rq_buf_printf(problem, "extensions-path: %s: %s", path, strerror(errno)) < 0
                                       ? RQ_ENOMEM : RQ_ECONFIG;
        return RQ_OK;
}
