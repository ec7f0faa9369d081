#include "retention/history_budget.h"

#include <fcntl.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "changes/change_log.h"
#include "core/fair_share.h"
#include "disk/catalog_file.h"
#include "disk/state_file.h"
#include "history/history.h"

enum { SCANS_PER_TICK = 32, SHARE_BYTES_MIN = 64 * 1024 };

typedef struct usage {
        uint64_t number, bytes;
        uint64_t durable_index; /* of the database when its directory was scanned */
        enum { USAGE_STALE, USAGE_RUNNING, USAGE_SCANNED, USAGE_REPORTED } state;
} usage;

static size_t usage_count(const history_budget *b) { return b->usages.size / sizeof(usage); }
static usage *usages_of(const history_budget *b) { return (usage *) (void *) b->usages.data; }

void history_budget_done(history_budget *b) {
        rq_buf_done(&b->usages);
        rq_buf_done(&b->scratch);
}

/* The changes that a change stream keeps have a limit of their own. */
static uint64_t bytes_of_running(database *d) {
        return history_span_get(database_history(d)).disk_bytes +
               (d->state.changes_from == 0 ? change_log_space_get(database_changes(d)).disk_bytes : 0);
}

static uint64_t bytes_of_closed(int databases_fd, uint64_t number) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        char name[DATABASE_DIRECTORY_BYTES];
        state_file state;
        database_directory_name(number, "", name);
        RQ_CLEANUP(rq_closep) int fd = openat(databases_fd, name, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0 || state_file_read(&files_io_kernel, fd, &state, &problem) < 0)
                return 0;
        return directory_bytes(fd, "history") + (state.position.changes_from == 0 ? directory_bytes(fd, "changes") : 0);
}

/* Afterwards there is one usage for each entry of the catalog, in its order. */
static rq_err follow_catalog(history_budget *b, const database_catalog *catalog) {
        const usage *old = usages_of(b);
        b->scratch.size = 0;
        for (size_t i = 0, at = 0; i < catalog->count; i++) {
                const catalog_entry *entry = &catalog->entries[i];
                while (at < usage_count(b) && old[at].number < entry->number)
                        at++;
                usage u = { .number = entry->number };
                if (at < usage_count(b) && old[at].number == entry->number)
                        u = old[at];
                if (u.state == USAGE_RUNNING || u.durable_index != entry->durable_index)
                        u.state = USAGE_STALE;
                u.durable_index = entry->durable_index;
                if (rq_buf_append(&b->scratch, &u, sizeof u) < 0)
                        return RQ_ENOMEM;
        }
        b->scratch = RQ_TAKE(b->usages, b->scratch);
        return RQ_OK;
}

static int by_number(const void *key, const void *element) {
        const uint64_t x = *(const uint64_t *) key, y = ((const usage *) element)->number;
        return (x > y) - (x < y);
}

static void measure_running(void *arg, database *d) {
        const history_budget *b = arg;
        usage *u = bsearch(&d->options.number, usages_of(b), usage_count(b), sizeof *u, by_number);
        if (u != NULL) {
                u->bytes = bytes_of_running(d);
                u->state = USAGE_RUNNING;
        }
}

static void measure_closed(history_budget *b, int databases_fd) {
        for (size_t i = 0, scans = 0; i < usage_count(b) && scans < SCANS_PER_TICK; i++) {
                usage *u = &usages_of(b)[i];
                if (u->state != USAGE_STALE)
                        continue;
                u->bytes = bytes_of_closed(databases_fd, u->number);
                u->state = USAGE_SCANNED;
                scans++;
        }
}

static void publish_share(history_budget *b, uint64_t main_bytes, uint64_t limit_bytes) {
        const size_t count = usage_count(b);
        b->scratch.size = 0;
        if (rq_buf_reserve(&b->scratch, (count + 1) * sizeof(uint64_t)) < 0)
                return;
        uint64_t *sizes = (uint64_t *) (void *) b->scratch.data;
        for (size_t i = 0; i < count; i++)
                sizes[i] = usages_of(b)[i].bytes;
        sizes[count] = main_bytes;
        const uint64_t share = fair_share(sizes, count + 1, limit_bytes);
        atomic_store(&b->share, share == FAIR_SHARE_UNLIMITED ? 0 : share > SHARE_BYTES_MIN ? share : SHARE_BYTES_MIN);
}

void history_budget_tick(history_budget *b, router *r, database *main, uint64_t limit_bytes) {
        if (!router_is_active(r) || router_catalog(r)->count == 0) {
                b->usages.size = 0;
                atomic_store(&b->share, 0);
                return;
        }
        if (follow_catalog(b, router_catalog(r)) < 0)
                return;
        registry_visit(router_registry(r), measure_running, b);
        measure_closed(b, registry_directory_fd(router_registry(r)));
        publish_share(b, bytes_of_running(main), limit_bytes);
}

/* Each scan is reported once, so a database that cannot be opened doesn't hold up the others. */
uint64_t history_budget_next_excess(history_budget *b) {
        const uint64_t share = atomic_load(&b->share);
        for (size_t i = 0; share != 0 && i < usage_count(b); i++) {
                usage *u = &usages_of(b)[i];
                if (u->state == USAGE_SCANNED && u->bytes > share) {
                        u->state = USAGE_REPORTED;
                        return u->number;
                }
        }
        return 0;
}
