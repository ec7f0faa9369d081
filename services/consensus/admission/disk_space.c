#include "admission/disk_space.h"

#include <fcntl.h>
#include <inttypes.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "catalog.pb-c.h"
#include "io/log_batch.h"
#include "log/log_fields.h"
#include "record.h"

enum {
        /* Smaller entries take what the log leaves free. So do the chunks of a load, for which the store checks. */
        LARGE_BYTES        = 2 * 1024 * 1024,
        LOAD_END_BYTES_MAX = 1024,
        REMOVAL_BYTES_MAX  = 16 * 1024,
};

struct disk_space {
        node_context *node;
        struct storage *storage;

        rq_log_limit limit;
};

/* Whether the record ends a load, or drops or purges a database. */
static bool frees_space(uint8_t kind, rq_bytes body) {
        if (kind != RECORD_CATALOG || body.size > REMOVAL_BYTES_MAX)
                return kind == RECORD_ABORT_GROUP && body.size <= LOAD_END_BYTES_MAX;
        Rq__CatalogChange *change = rq__catalog_change__unpack(NULL, body.size, body.data);
        const bool removes = change != NULL && (change->operation == RQ__CATALOG_CHANGE__OPERATION__DROP ||
                                                change->operation == RQ__CATALOG_CHANGE__OPERATION__PURGE);
        rq__catalog_change__free_unpacked(change, NULL);
        return removes;
}

static bool refuse_as_full(refusal *ret_refusal) {
        return refusal_set(ret_refusal, REFUSAL_DISK_FULL, "writes are refused until there is space");
}

static bool is_stalled_follower(const struct disk_space *d) {
        return storage_is_stalled(d->storage) && !node_leads(d->node);
}

bool disk_space_admits_write(const struct disk_space *d, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        if ((d->node->store.full || is_stalled_follower(d)) && !frees_space(kind, body))
                return refuse_as_full(ret_refusal);
        return true;
}

bool disk_space_admits_barrier(const struct disk_space *d, refusal *ret_refusal) {
        return !is_stalled_follower(d) || refuse_as_full(ret_refusal);
}

/* What the store has yet to write of large entries that are in the log. */
static uint64_t unstored_bytes(const struct disk_space *d) {
        const stream *store = driver_stream(d->node->driver);
        const uint64_t large = d->node->o.config.segment_bytes + 1;
        if (store->applied == 0) /* it hasn't reported its position */
                return 0;
        return storage_bytes_behind(d->storage, store->applied, large) +
               storage_bytes_behind(d->storage, store->checkpoint, large);
}

static bool has_free(struct disk_space *d, int dir_fd, uint64_t needed_bytes, refusal *ret_refusal) {
        const int64_t free_bytes = d->node->o.io->free_bytes(d->node->o.io->arg, dir_fd);
        if (free_bytes < 0 || (uint64_t) free_bytes >= needed_bytes)
                return true;
        (void) refusal_set(ret_refusal, REFUSAL_DISK_FULL,
                           "this write needs %" PRIu64 " MiB of disk, where %" PRId64 " MiB are free",
                           (needed_bytes >> 20) + 1, free_bytes >> 20);
        if (rq_log_allowed(&d->limit, &(uint32_t) {0}))
                rq_log_warning("Refused, others go on: %s", ret_refusal->text);
        return false;
}

/* The store may have a disk of its own. */
static bool admits_large(struct disk_space *d, uint64_t record_bytes, refusal *ret_refusal) {
        const uint64_t for_log = record_bytes + storage_pending_bytes(d->storage);
        const uint64_t for_store = 2 * for_log + unstored_bytes(d);
        const uint64_t reserve = LOG_AHEAD_SEGMENTS * d->node->o.config.segment_bytes;
        const int log_fd = d->node->o.dir_fd;
        const log_io *io = d->node->o.io;
        RQ_CLEANUP(rq_closep) int store_fd = io->open(io->arg, log_fd, "../store", O_PATH | O_DIRECTORY);
        struct stat log, store;
        if (store_fd < 0 || io->stat(io->arg, log_fd, ".", &log) < 0 ||
            io->stat(io->arg, log_fd, "../store", &store) < 0 || log.st_dev == store.st_dev)
                return has_free(d, log_fd, for_log + for_store + reserve, ret_refusal);
        return has_free(d, log_fd, for_log + reserve, ret_refusal) &&
               has_free(d, store_fd, for_store + reserve, ret_refusal);
}

bool disk_space_admits_append(struct disk_space *d, uint8_t kind, rq_bytes body, refusal *ret_refusal) {
        const uint64_t record_bytes = RECORD_HEADER_BYTES + body.size, segment_bytes = d->node->o.config.segment_bytes;
        /* Whether the disk is full doesn't depend on how much a client asks for. */
        const rq_err r = storage_check_space(d->storage, record_bytes < segment_bytes ? record_bytes : segment_bytes);
        if (r >= 0)
                return record_bytes <= LARGE_BYTES || admits_large(d, record_bytes, ret_refusal);
        if (r != RQ_ENOSPC)
                return refusal_set(ret_refusal, REFUSAL_LOG_FAILED, "the disk of the log has failed");
        if (rq_log_allowed(&d->limit, &(uint32_t) {0}))
                rq_log_event(LOG_ERR, RQ_MSG_DISK_FULL,
                             "The disk of %s is full (or a quota, or the limit on the size of files: LimitFSIZE=, "
                             "ulimit -f): writes are refused until there is space",
                             d->node->o.dir_path);
        return frees_space(kind, body) || refuse_as_full(ret_refusal);
}

rq_err disk_space_init(struct disk_space *d, node_context *node, struct storage *storage) {
        d->node = node;
        d->storage = storage;
        d->limit = (rq_log_limit) { .interval_ms = 10000, .burst = 1 };
        return RQ_OK;
}

const part disk_space_part = { .size = sizeof(struct disk_space) };
