#include "retention/inventory.h"

#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "changes/change_log.h"
#include "disk/catalog_file.h"
#include "disk/database_file.h"
#include "disk/state_file.h"
#include "history/history.h"

enum { SCANS_PER_TICK = 64, SCHEMAS_US = 10 * 1000 };

void inventory_release(inventory *v) {
        rq_buf_done(&v->items);
        rq_buf_done(&v->scratch);
}

static int by_number(const void *key, const void *element) {
        const uint64_t x = *(const uint64_t *) key, y = ((const inventory_item *) element)->number;
        return (x > y) - (x < y);
}

static inventory_item *find(const inventory *v, uint64_t number) {
        const size_t count = inventory_count(v);
        return count > 0 ? bsearch(&number, inventory_items(v), count, sizeof(inventory_item), by_number) : NULL;
}

static void follow_catalog(inventory *v, const database_catalog *catalog) {
        static const catalog_entry first = { .number = DEFAULT_DATABASE, .state = DATABASE_LIVE };
        const inventory_item *old = inventory_items(v);
        v->scratch.size = 0;
        for (size_t i = 0, at = 0; i <= catalog->count; i++) {
                const catalog_entry *entry = i > 0 ? &catalog->entries[i - 1] : &first;
                while (at < inventory_count(v) && old[at].number < entry->number)
                        at++;
                inventory_item item = { .number = entry->number };
                if (at < inventory_count(v) && old[at].number == entry->number)
                        item = old[at];
                if (item.state == ITEM_RUNNING || item.durable_index != entry->durable_index)
                        item.state = ITEM_STALE;
                if (item.state == ITEM_STALE && item.space.database < entry->bytes)
                        item.space.database = entry->bytes;
                item.durable_index = entry->durable_index;
                item.is_live = entry->state == DATABASE_LIVE;
                if (rq_buf_append(&v->scratch, &item, sizeof item) < 0)
                        return;
        }
        v->scratch = RQ_TAKE(v->items, v->scratch);
}

typedef struct visit {
        inventory *inventory;
        uint64_t schemas_until_us; /* 0: none are read */
} visit;

static void measure_running(void *arg, database *d) {
        const visit *pass = arg;
        inventory_item *item = find(pass->inventory, d->options.number);
        files_stats stats;
        if (item == NULL)
                return;
        files_stats_get(d->files, &stats);
        const change_log_span stream = change_log_followed_get(database_changes(d));
        item->space = (disk_space) {
                .database = stats.database_bytes, .wal = files_wal_disk_bytes(d->files),
                .old_pages = stats.old_pages_bytes, .history = history_span_get(database_history(d)).disk_bytes,
                .changes = change_log_space_get(database_changes(d)).disk_bytes,
        };
        item->wal_bytes = stats.wal_bytes;
        item->has_stream = d->state.changes_from != 0;
        item->stream_bytes = stream.bytes;
        item->stream_oldest_index = stream.oldest;
        item->state = ITEM_RUNNING;
        if (pass->schemas_until_us != 0 && rq_clock_mono_us() < pass->schemas_until_us)
                item->has_unenforced_keys = database_has_unenforced_keys(d);
}

void inventory_update(inventory *v, router *r, bool with_keys) {
        follow_catalog(v, router_catalog(r));
        visit pass = { .inventory = v, .schemas_until_us = with_keys ? rq_clock_mono_us() + SCHEMAS_US : 0 };
        registry_visit(router_registry(r), measure_running, &pass);
}

static uint64_t file_bytes(int directory_fd, const char *name) {
        struct stat st;
        return fstatat(directory_fd, name, &st, 0) == 0 ? (uint64_t) st.st_size : 0;
}

static void scan(inventory_item *item, int databases_fd) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char name[DATABASE_DIRECTORY_BYTES];
        state_file state;
        item->state = ITEM_SCANNED;
        item->is_reported = false;
        database_directory_name(item->number, "", name);
        RQ_CLEANUP(rq_closep) int fd = openat(databases_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || state_file_read(&files_io_kernel, fd, &state, &problem) < 0)
                return;
        item->space = (disk_space) {
                .database = file_bytes(fd, DATABASE_FILE_NAME), .wal = file_bytes(fd, DATABASE_WAL_NAME),
                .history = directory_bytes(fd, "history"), .changes = directory_bytes(fd, "changes"),
        };
        item->wal_bytes = item->space.wal;
        item->has_stream = state.position.changes_from != 0;
        if (item->stream_bytes < item->space.changes) /* the files may be compressed */
                item->stream_bytes = item->space.changes;
        item->has_unenforced_keys = faccessat(fd, UNENFORCED_KEYS_MARK_NAME, F_OK, 0) == 0;
}

void inventory_tick(inventory *v, router *r, database_totals *totals) {
        RQ_CLEANUP(rq_buf_done) rq_buf closed = database_totals_take_closed(totals);
        const uint64_t *numbers = (const uint64_t *) (const void *) closed.data;
        for (size_t i = 0; i < closed.size / sizeof *numbers; i++) {
                inventory_item *item = find(v, numbers[i]);
                if (item != NULL)
                        item->state = ITEM_STALE;
        }
        inventory_update(v, r, false);
        /* In rotation, so that databases which close again and again don't starve the others. */
        for (size_t i = 1, scans = 0; i < inventory_count(v) && scans < SCANS_PER_TICK; i++) {
                v->position = v->position % (inventory_count(v) - 1) + 1;
                inventory_item *item = &inventory_items(v)[v->position];
                if (item->state == ITEM_STALE) {
                        scan(item, registry_directory_fd(router_registry(r)));
                        scans++;
                }
        }
}
