#include "state/config.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "disk/free_room.h"

/* Each reader is a thread with a connection and up to 2 MiB of cache. */
enum { READERS_MAX = 256 };
#define TRANSACTION_WAL_BYTES_MAX (UINT64_C(1024) * 1024 * 1024)

/* Changes of rows get up to half of the history's room, and pages the rest. */
static void share_history(const rq_config *config, int folder_fd, store_config *c) {
        enum { BYTES_MIN = 1024 * 1024 };
        const uint64_t wanted = (uint64_t) rq_config_int(config, "history-limit") ?: free_room_of_disk(folder_fd) / 10,
                       all = wanted > BYTES_MIN ? wanted : BYTES_MIN;
        c->history_bytes_max = all;
        c->history_changes_bytes_max = c->changes_bytes_max < all / 2 ? c->changes_bytes_max : all / 2;
        c->files.history_bytes_max = all - c->history_changes_bytes_max;
        c->files.history_us = (uint64_t) rq_config_duration_us(config, "history-time");
}

void store_config_read(const rq_config *config, int folder_fd, store_config *ret_config) {
        int64_t readers = rq_config_int(config, "db-max-ro-conns");
        int64_t wal_bytes = rq_config_int(config, "raft-snap-wal-size");
        int64_t interval_ms = rq_config_duration_us(config, "raft-snap-int") / 1000;
        *ret_config = (store_config) {
                .readers_max = readers <= 0 || readers > READERS_MAX ? READERS_MAX : (uint32_t) readers,
                .transactions_max = (uint32_t) rq_config_int(config, "max-transactions"),
                .transactions = {
                        .idle_us = (uint64_t) rq_config_duration_us(config, "transaction-idle-timeout"),
                        .open_us = (uint64_t) rq_config_duration_us(config, "transaction-timeout"),
                        .wal_bytes_max = TRANSACTION_WAL_BYTES_MAX,
                },
                .slow_us = (uint64_t) rq_config_duration_us(config, "slow-statement"),
                .slow_values = rq_config_bool(config, "slow-statement-values"),
                .skip_index = (uint64_t) rq_config_int(config, "skip-entry"),
                .changes_bytes_max = (uint64_t) rq_config_int(config, "changes-limit"),
                .write_us = (uint64_t) rq_config_duration_us(config, "write-time-limit"),
                .scrub_us = (uint64_t) rq_config_duration_us(config, "scrub-interval"),
                .read_memory_bytes = (uint64_t) rq_config_int(config, "max-read-memory"),
                .cache_bytes = (uint64_t) rq_config_int(config, "cache-size"),
                .files = {
                        .foreign_keys = store_config_foreign_keys(config),
                        .checkpoint_entries = (uint64_t) rq_config_int(config, "raft-snap"),
                        .checkpoint_wal_bytes = wal_bytes == 0 ? UINT64_MAX : (uint64_t) wal_bytes,
                        .checkpoint_interval_ms = interval_ms >= UINT32_MAX ? UINT32_MAX - 1 : (uint32_t) interval_ms,
                },
        };
        share_history(config, folder_fd, ret_config);
}

bool store_config_foreign_keys(const rq_config *config) {
        return rq_config_is_set(config, "fk") && rq_config_bool(config, "fk");
}

rq_err store_config_next(const rq_config *config, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *paths = strdup(rq_config_string(config, "extensions-path"));
        for (char *rest = paths, *path; (path = strsep(&rest, ",")) != NULL;)
                if (path[0] != '\0' && access(path, R_OK) < 0)
                        return rq_buf_printf(problem, "extensions-path: %s: %s", path, strerror(errno)) < 0
                                       ? RQ_ENOMEM : RQ_ECONFIG;
        return RQ_OK;
}
