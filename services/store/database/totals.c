#include "database/totals.h"

#include "base/cleanup.h"

void database_totals_init(database_totals *t) {
        *t = (database_totals) { .mutex = PTHREAD_MUTEX_INITIALIZER };
        rq_list_init(&t->running);
}

void database_totals_done(database_totals *t) { rq_buf_done(&t->closed); }

static uint64_t higher(uint64_t a, uint64_t b) { return a > b ? a : b; }

static void add_writer(database_counts *sum, const database *d) {
        applier_stats applied;
        applier_stats_get(d->applier, &applied);
        sum->applied.entries += applied.entries;
        sum->applied.statements += applied.statements;
        sum->applied.errors += applied.errors;
        sum->applied.batches += applied.batches;
        sum->applied.batches_redone += applied.batches_redone;
        sum->applied.transactions += applied.transactions;
        rq_histogram_merge(&sum->apply_took, apply_thread_took(d->writer));
}

static void add_counters(database_counts *sum, const database *d) {
        transactions_stats tx;
        files_stats stats;
        add_writer(sum, d);
        transactions_stats_get(d->transactions, &tx);
        sum->begun += tx.begun;
        sum->committed += tx.committed;
        sum->rolled_back += tx.rolled_back;
        sum->timed_out += tx.timed_out;
        files_stats_get(d->files, &stats);
        sum->checkpoints += stats.checkpoints;
        sum->checkpoint_us_max = higher(sum->checkpoint_us_max, stats.checkpoint_us_max);
        sum->writer_held_us_max = higher(sum->writer_held_us_max, stats.writer_held_us_max);
        if (stats.checkpoint_ended_us > sum->checkpoint_ended_us) {
                sum->checkpoint_ended_us = stats.checkpoint_ended_us;
                sum->checkpoint_us_last = stats.checkpoint_us_last;
        }
}

static void add_gauges(database_counts *sum, const database *d) {
        apply_status status;
        files_stats stats;
        apply_thread_status(d->writer, &status);
        files_stats_get(d->files, &stats);
        sum->queued_records += status.queued_records;
        sum->queued_bytes += status.queued_bytes;
        sum->wal_frames += stats.wal_frames;
}

database_counts database_totals_get(database_totals *t) {
        (void) pthread_mutex_lock(&t->mutex);
        database_counts sum = t->stopped;
        for (rq_list *at = t->running.next; at != &t->running; at = at->next) {
                const database *d = RQ_LIST_ENTRY(at, database, counted);
                add_counters(&sum, d);
                add_gauges(&sum, d);
        }
        (void) pthread_mutex_unlock(&t->mutex);
        return sum;
}

rq_buf database_totals_take_closed(database_totals *t) {
        (void) pthread_mutex_lock(&t->mutex);
        const rq_buf numbers = RQ_TAKE(t->closed, (rq_buf) {0});
        (void) pthread_mutex_unlock(&t->mutex);
        return numbers;
}

void database_totals_started(database *d) {
        database_totals *t = d->options.totals;
        if (t == NULL)
                return;
        (void) pthread_mutex_lock(&t->mutex);
        rq_list_append(&t->running, &d->counted);
        (void) pthread_mutex_unlock(&t->mutex);
}

void database_totals_stopping(database *d) {
        database_totals *t = d->options.totals;
        if (t == NULL)
                return;
        (void) pthread_mutex_lock(&t->mutex);
        add_counters(&t->stopped, d);
        rq_list_remove(&d->counted);
        (void) pthread_mutex_unlock(&t->mutex);
}

void database_totals_closed(const database *d) {
        database_totals *t = d->options.totals;
        if (t == NULL)
                return;
        (void) pthread_mutex_lock(&t->mutex);
        (void) rq_buf_append(&t->closed, &d->options.number, sizeof d->options.number); /* else its sizes are stale */
        (void) pthread_mutex_unlock(&t->mutex);
}
