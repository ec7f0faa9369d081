#include "registry/durable_catalog.h"

#include <stdatomic.h>
#include <stdlib.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "disk/thread_pool.h"

typedef struct term_run { uint64_t first_index, term; } term_run;

struct durable_catalog {
        durable_catalog_options options;
        database_catalog on_disk;
        rq_buf changes; /* records above its index */
        rq_buf terms;   /* term_run, rising */
        bool wants_sweep;

        enum { DOING_NOTHING, DOING_SAVE, DOING_SWEEP, DOING_DISCARD } doing;
        thread_pool *pool;
        pool_task task;
        rq_wake wake;
        database_catalog next; /* while it is saved */
        size_t next_bytes;     /* of the changes that it has */
        bool next_has_lost;    /* a database */
        uint64_t discard_index;
        rq_table kept;
        rq_err result;
        atomic_bool is_done;
};

const database_catalog *durable_catalog_get(const durable_catalog *d) { return &d->on_disk; }
bool durable_catalog_is_busy(const durable_catalog *d) { return d->doing != DOING_NOTHING; }
bool durable_catalog_wants_sweep(const durable_catalog *d) { return d->wants_sweep; }

/* --- what has happened since the floor -------------------------------------------------------- */

static const term_run *runs_of(const durable_catalog *d, size_t *ret_count) {
        *ret_count = d->terms.size / sizeof(term_run);
        return (const term_run *) (const void *) d->terms.data;
}

static size_t run_at(const durable_catalog *d, uint64_t index) {
        size_t count;
        const term_run *runs = runs_of(d, &count);
        while (count > 1 && runs[count - 1].first_index > index)
                count--;
        return count - 1;
}

uint64_t durable_catalog_term_at(const durable_catalog *d, uint64_t index) {
        size_t count;
        return runs_of(d, &count)[run_at(d, index)].term;
}

rq_err durable_catalog_note_term(durable_catalog *d, uint64_t index, uint64_t term) {
        size_t count;
        const term_run *runs = runs_of(d, &count), run = { .first_index = index, .term = term };
        return count > 0 && runs[count - 1].term == term ? RQ_OK : rq_buf_append(&d->terms, &run, sizeof run);
}

rq_err durable_catalog_note_change(durable_catalog *d, const record_header *header, rq_bytes body) {
        uint8_t head[RECORD_HEADER_BYTES];
        record_header copy = *header;
        record_header_encode(head, &copy, body);
        rq_err r = rq_buf_reserve(&d->changes, sizeof head + body.size);
        if (r >= 0)
                r = rq_buf_append(&d->changes, head, sizeof head);
        return r < 0 ? r : rq_buf_append_bytes(&d->changes, body);
}

/* --- moving the floor ------------------------------------------------------------------------- */

static rq_err apply_changes(durable_catalog *d, uint64_t index) {
        d->next_bytes = 0;
        d->next_has_lost = false;
        while (d->next_bytes < d->changes.size && record_peek_index(d->changes.data + d->next_bytes) <= index) {
                const size_t count = d->next.count;
                record_header header;
                catalog_outcome outcome;
                rq_bytes body;
                bool has_expired = false;
                rq_err r = record_decode(rq_bytes_of(d->changes.data + d->next_bytes, d->changes.size - d->next_bytes),
                                         &header, &body);
                if (r >= 0)
                        r = catalog_advance(&d->next, &header, &has_expired);
                if (r >= 0 && header.kind == RECORD_CATALOG)
                        r = catalog_apply(&d->next, &header, body, &outcome);
                if (r < 0)
                        return r;
                d->next_has_lost |= has_expired || d->next.count < count;
                d->next_bytes += RECORD_HEADER_BYTES + body.size;
        }
        return RQ_OK;
}

static rq_err prepare(durable_catalog *d, uint64_t index, const database_catalog *current) {
        catalog_done(&d->next);
        rq_err r = catalog_copy(&d->on_disk, &d->next);
        if (r >= 0)
                r = apply_changes(d, index);
        if (r < 0)
                return r;
        if (access_catalog_index(d->next.access) == access_catalog_index(current->access)) /* one copy is enough */
                (void) access_catalog_release(RQ_TAKE(d->next.access, access_catalog_share(current->access)));
        d->next.index = index;
        d->next.term = durable_catalog_term_at(d, index);
        for (size_t i = 0; i < d->next.count; i++) {
                catalog_entry *e = &d->next.entries[i];
                const catalog_entry *now = catalog_find(current, e->number);
                if (now != NULL) {
                        e->durable_index = now->durable_index;
                        catalog_set_bytes(&d->next, e, now->bytes);
                }
                if (e->durable_index < e->number) /* the entry that created it is below the floor */
                        e->durable_index = e->number;
        }
        return RQ_OK;
}

static uint32_t run(void *arg) {
        durable_catalog *d = arg;
        d->result = RQ_OK;
        if (d->doing == DOING_SAVE)
                d->result = catalog_file_write(d->options.io, d->options.folder_fd, &d->next);
        else if (d->doing == DOING_DISCARD)
                database_directories_discard(d->options.io, d->options.databases_fd, d->discard_index, &d->kept);
        else
                database_directories_sweep(d->options.databases_fd, &d->on_disk);
        atomic_store(&d->is_done, true);
        rq_wake_signal(&d->wake);
        return POOL_TASK_SLEEP;
}

static void on_wake(void *arg) {
        durable_catalog *d = arg;
        if (!atomic_exchange(&d->is_done, false))
                return;
        if (d->doing == DOING_SAVE && d->result >= 0) {
                catalog_done(&d->on_disk);
                d->on_disk = RQ_TAKE(d->next, (database_catalog) {0});
                d->wants_sweep |= d->next_has_lost;
                rq_buf_consume(&d->changes, d->next_bytes);
                rq_buf_consume(&d->terms, run_at(d, d->on_disk.index) * sizeof(term_run));
        }
        d->doing = DOING_NOTHING;
        d->options.on_done(d->options.arg, d->result);
}

rq_err durable_catalog_save(durable_catalog *d, uint64_t index, const database_catalog *current) {
        rq_assert(d->doing == DOING_NOTHING && index > d->on_disk.index);
        const rq_err r = prepare(d, index, current);
        if (r < 0)
                return r;
        d->doing = DOING_SAVE;
        pool_task_wake(&d->task);
        return RQ_OK;
}

rq_err durable_catalog_save_last(durable_catalog *d, uint64_t index, const database_catalog *current) {
        pool_task_stop(&d->task);
        const rq_err r = prepare(d, index, current);
        return r < 0 ? r : catalog_file_write(d->options.io, d->options.folder_fd, &d->next);
}

void durable_catalog_sweep(durable_catalog *d) {
        rq_assert(d->doing == DOING_NOTHING);
        d->wants_sweep = false;
        d->doing = DOING_SWEEP;
        pool_task_wake(&d->task);
}

void durable_catalog_discard(durable_catalog *d, uint64_t index, rq_table *take_kept) {
        rq_assert(d->doing == DOING_NOTHING);
        rq_table_done(&d->kept);
        d->kept = RQ_TAKE(*take_kept, (rq_table) {0});
        d->discard_index = index;
        d->doing = DOING_DISCARD;
        pool_task_wake(&d->task);
}

/* --- life ------------------------------------------------------------------------------------- */

rq_err durable_catalog_new(const durable_catalog_options *options, const database_catalog *on_disk,
                           durable_catalog **ret_durable) {
        durable_catalog *d = calloc(1, sizeof *d);
        if (d == NULL)
                return RQ_ENOMEM;
        d->options = *options;
        d->wake.fd = -1;
        d->wants_sweep = true; /* the last run may have ended before its sweep */
        rq_err r = catalog_copy(on_disk, &d->on_disk);
        if (r >= 0)
                r = durable_catalog_note_term(d, on_disk->index, on_disk->term);
        if (r >= 0)
                r = rq_wake_init(&d->wake, options->loop, on_wake, d);
        if (r >= 0)
                r = thread_pool_new(&(thread_pool_options) { .name = "rq-catalog", .threads_max = 1 }, &d->pool);
        if (r < 0) {
                (void) durable_catalog_free(d);
                return r;
        }
        d->task = (pool_task) { .pool = d->pool, .run = run, .arg = d };
        *ret_durable = d;
        return RQ_OK;
}

durable_catalog *durable_catalog_free(durable_catalog *d) {
        if (d == NULL)
                return NULL;
        pool_task_stop(&d->task);
        (void) thread_pool_free(d->pool);
        rq_wake_done(&d->wake);
        catalog_done(&d->on_disk);
        catalog_done(&d->next);
        rq_buf_done(&d->changes);
        rq_buf_done(&d->terms);
        rq_table_done(&d->kept);
        free(d);
        return NULL;
}
