/* The flags that the store uses, read once. */
#ifndef RQ_STORE_CONFIG_H
#define RQ_STORE_CONFIG_H

#include <stdbool.h>
#include <stdint.h>

#include "config/config.h"
#include "storage/files.h"
#include "transactions/transactions.h"

typedef struct store_config {
        uint32_t transactions_max;
        uint32_t readers_max;  /* -db-max-ro-conns, within our own limit */
        transaction_limits transactions; /* -max-transactions, -transaction-idle-timeout, -transaction-timeout */
        uint64_t slow_us;      /* -slow-statement; 0: off */
        bool slow_values;      /* -slow-statement-values */
        uint64_t read_memory_bytes; /* -max-read-memory */
        uint64_t cache_bytes;       /* -cache-size */
        uint64_t skip_index;   /* -skip-entry; 0: none */
        uint64_t changes_bytes_max; /* -changes-limit */
        uint64_t history_bytes_max; /* -history-limit: pages and changes of rows together, */
        uint64_t history_changes_bytes_max; /* and the part of the latter */
        uint64_t write_us;     /* -write-time-limit; 0: none */
        uint64_t scrub_us;     /* -scrub-interval; 0: no passes */
        files_options files;   /* -fk, -raft-snap, -raft-snap-wal-size, -raft-snap-int, -history-time */
} store_config;

/* folder_fd: the store's, for the size of its disk. */
void store_config_read(const rq_config *config, int folder_fd, store_config *ret_config);

/* Looks whether the files of -extensions-path can still be read. It loads none, since the store runs. Errors: as
 * next() of rq_service_def. */
rq_err store_config_next(const rq_config *config, rq_buf *problem);

/* Whether foreign keys are enforced until the log sets that. Clusters from before 0.8 may never have set it, and had
 * them off unless -fk was given. */
bool store_config_foreign_keys(const rq_config *config);

#endif
