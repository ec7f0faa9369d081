#include "service.h"

#include <inttypes.h>
#include <sqlite_patch_set.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "change_readers/change_links.h"
#include "databases.h"
#include "disk/aside.h"
#include "disk/incoming.h"
#include "disk/place.h"
#include "disk/wanted.h"
#include "dispatch.h"
#include "execute/crash.h"
#include "log/log.h"
#include "replication/horizon.h"
#include "replication/outcomes.h"
#include "replication/repair.h"
#include "replication/stream.h"
#include "snapshots/replace.h"
#include "snapshots/snapshots.h"
#include "sqlite/cache_budget.h"
#include "sqlite/sqlite_memory.h"
#include "state/access_state.h"
#include "status/condition.h"
#include "transfer/cuts.h"
#include "watchdog.h"

enum {
        TICK_US             = 1000 * 1000,
        STOP_APPLY_US       = 5 * 1000 * 1000,  /* for applying what is queued, at the end */
        STOP_READS_US       = 2 * 1000 * 1000,  /* for reads that still run */
        STOP_EXTEND_US      = 30 * 1000 * 1000,
};

/* --- news of the writer's thread ---------------------------------------------------------- */

static void stop_if_done(store *s) {
        if (s->stopping && s->finished && reads_count(s->reads) == 0 && registry_has_finished(s->registry))
                rq_task_post(&s->stopped);
}

void store_progressed(store *s) {
        stream_tell_applied_soon(s, true);
        stop_if_done(s);
}

static void on_applied(void *arg) {
        store *s = arg;
        apply_status status;
        bool went_on = false;
        apply_thread_status(s->db.writer, &status);
        const bool has_ended = status.condition == APPLY_ENDED; /* so the following output is its last */
        for (apply_output *out = apply_thread_take(s->db.writer), *next; out != NULL; out = next) {
                next = out->next;
                out->next = NULL;
                if (out->replaced) /* before any answer, so that no read that follows it sees the old database */
                        store_reopen(s);
                results_deliver(s->results, out);
                s->db.state = out->state;
                if (out->forks)
                        registry_fork_from(s->registry, &s->db, out);
                outcomes_note(s, &s->db, out);
                if (out->shortage.group != 0)
                        s->shortage = out->shortage;
                went_on = true;
                apply_thread_recycle(s->db.writer, out);
        }
        for (digest_result digest; apply_thread_digest(s->db.writer, &digest);)
                store_digested(s, &digest);
        s->db.forgotten_us = applier_forgotten_us(s->db.applier);
        apply_thread_status(s->db.writer, &status);
        s->disk_full = store_lacks_space(s, &status);
        stream_tell_applied_soon(s, went_on);
        reads_applied(s->reads, s->db.state.index);
        reads_disk_full(s->reads, s->disk_full);
        router_progress(s->router);
        reads_routed(s->reads);
        stream_fetch_if_wanted(s);
        stream_tell_stuck(s);
        snapshots_applied(s->snapshots);
        change_links_applied(s->change_links);

        apply_thread_status(s->db.writer, &status);
        if (status.condition == APPLY_SWAPPED)
                store_reopen(s);
        if (status.condition != APPLY_WORKING)
                store_tell_condition(s);
        if (status.condition == APPLY_STOPPED && files_broken(s->db.files)) {
                rq_log_warning("The database's files must be opened anew: restarting");
                rq_service_fail(s->service, RQ_EXIT_FAILURE);
        }
        s->finished = has_ended || status.condition == APPLY_SWAPPED;
        stop_if_done(s);
}

static void on_tick(void *arg) {
        store *s = arg;
        if (s->db.writer != NULL) {
                watchdog_tick(s);
                router_tick(s->router);
                if (!s->stopping &&
                    named_history_tick(&s->named_history, s->router, &s->db, s->config.history_bytes_max))
                        stream_tell_applied_soon(s, true);
                horizon_tick(s->horizon);
                if (outcomes_tick(s))
                        stream_tell_applied_soon(s, true);
        }
        store_tell_access(s, NULL);
        results_tick(s->results);
        reads_tick(s->reads);
        database_tend(&s->db);
        store_forget_aside(s);
        store_tell_condition(s);
        if (s->stopping && rq_clock_mono_us() >= s->stop_by_us)
                reads_interrupt(s->reads);
        stop_if_done(s);
        rq_timer_set(&s->tick, s->stopping ? TICK_US / 20 : TICK_US);
}

static void on_stopped(void *arg) {
        store *s = arg;
        rq_service_stopped(s->service);
}

/* --- life ------------------------------------------------------------------------------------ */

static rq_err open_extensions(store *s) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const char *paths = rq_config_string(rq_service_config(s->service), "extensions-path");
        uint32_t crc32c;
        const char *name;
        rq_err r = extensions_open(paths, &s->extensions, &problem);
        if (r < 0)
                return rq_log_error(r, "%.*s", (int) problem.size, (const char *) problem.data);
        for (size_t i = 0; (name = extensions_at(s->extensions, i, &crc32c)) != NULL; i++)
                rq_log_info("Extension %s, CRC-32C %08x", name, (unsigned) crc32c);
        s->config.files.extensions = s->extensions;
        return RQ_OK;
}

static database_options options_of_database(store *s) {
        transaction_limits limits = s->config.transactions;
        limits.budget = &s->transaction_budget;
        const int folder_fd = rq_service_folder_fd(s->service);
        return (database_options) {
                .folder_fd = folder_fd,
                .folder_path = rq_service_folder_path(s->service),
                .run_dir_fd = rq_service_run_dir_fd(s->service),
                .branch_count = &s->branch_count,
                .files = s->config.files,
                .applier = { .spill_dir_fd = folder_fd,
                             .figures = s->figures,
                             .skip_index = s->config.skip_index,
                             .temporaries = s->temporaries,
                             .cuts = s->cuts,
                             .changes_bytes_max = s->config.changes_bytes_max,
                             .history_changes_bytes_max = s->config.history_changes_bytes_max,
                             .history_share = &s->named_history.budget.share,
                             .new_keeps_history = true },
                .transactions = limits,
                .applied = &s->applied,
        };
}

static rq_err start_parts(store *s) {
        rq_loop *loop = rq_service_loop(s->service);
        const ipc_identity self = { .role = IPC_STORE, .incarnation = *rq_service_incarnation(s->service) };
        const ipc_handlers handlers = dispatch_handlers(s);

        rq_err r = rq_wake_init(&s->applied, loop, on_applied, s);
        if (r >= 0)
                r = rq_timer_init(&s->tick, loop, on_tick, s);
        if (r >= 0)
                r = stream_init(s);
        if (r >= 0)
                r = store_reopen_init(s);
        if (r >= 0)
                r = snapshots_new(s, &s->snapshots);
        if (r >= 0)
                r = rq_task_init(&s->stopped, loop, on_stopped, s);
        if (r >= 0)
                r = results_new(&s->gateways, &s->results);
        if (r >= 0)
                r = database_start(&s->db);
        if (r >= 0)
                r = store_databases_new(s);
        if (r >= 0)
                r = reads_new(loop, &s->db, s->router, s->config.readers_max, &s->reads);
        if (r >= 0)
                r = horizon_new(s, &s->horizon);
        if (r >= 0)
                r = change_links_new(s, &s->change_links);
        if (r < 0)
                return rq_log_error(r, "Cannot start");
        r = store_open_databases(s);
        if (r < 0)
                return r;
        r = ipc_listen(loop, rq_service_run_dir_fd(s->service), IPC_SOCKET_STORE, &self, &handlers, &s->listener);
        return r < 0 ? rq_log_error(r, "Cannot listen on %s", IPC_SOCKET_STORE) : RQ_OK;
}

static void store_free(void *state) {
        store *s = state;
        if (s == NULL)
                return;
        /* The links go first: their end takes the requests out of everything else. */
        s->listener = ipc_listener_free(s->listener);
        s->snapshots = snapshots_free(s->snapshots);
        s->horizon = horizon_free(s->horizon);
        s->reads = reads_free(s->reads);
        s->results = results_free(s->results);
        gateways_done(&s->gateways);
        s->change_links = change_links_free(s->change_links);
        s->router = router_free(s->router);
        rq_buf_done(&s->told_full);
        mark_table_done(&s->marks.table);
        history_budget_done(&s->named_history.budget);
        database_stop(&s->db);
        rq_task_done(&s->stopped);
        rq_timer_done(&s->tick);
        rq_timer_done(&s->refetch);
        rq_timer_done(&s->tell);
        rq_timer_done(&s->reopen);
        crash_watch(NULL);
        if (s->applied.event != NULL)
                rq_wake_done(&s->applied);
        s->figures = statement_figures_free(s->figures);
        s->temporaries = temporaries_free(s->temporaries);
        database_close(&s->db);
        s->cuts = cuts_free(s->cuts);
        s->extensions = extensions_free(s->extensions);
        free(s);
}

static rq_err store_start(rq_service *service, void **ret_state) {
        /* 'localtime' and strftime mean UTC on every node (hazard 36). */
        (void) setenv("TZ", "UTC", 1);
        tzset();
        files_prepare_process();
        crash_thread_begin(OBSTACLE_OTHER);

        store *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->service = service;
        gateways_init(&s->gateways);
        store_config_read(rq_service_config(service), rq_service_folder_fd(service), &s->config);
        sqlite_memory_reads_max(s->config.read_memory_bytes, s->config.read_memory_bytes / 2);
        cache_budget_set(s->config.cache_bytes);
        s->temporaries = temporaries_new();
        s->cuts = cuts_new();
        rq_err r = s->temporaries != NULL && s->cuts != NULL ? RQ_OK : RQ_ENOMEM;
        if (r >= 0)
                r = statement_figures_new(s->config.slow_us, s->config.slow_values, &s->figures);
        if (r >= 0)
                r = open_extensions(s);
        s->db.options = options_of_database(s);
        incoming_discard(rq_service_folder_fd(service));
        if (r >= 0)
                r = store_finish_install(s);
        if (r >= 0)
                r = database_quarantine_if_marked(&s->db);
        if (r >= 0)
                r = store_open_database(s);
        if (r >= 0)
                r = execution_profile_of(RQ_SQLITE_PATCH_SET, s->extensions, files_foreign_keys(s->db.files),
                                         &s->profile);
        if (r >= 0)
                r = start_parts(s);
        if (r < 0) {
                store_free(s);
                return r;
        }
        if (out_is_there(rq_service_folder_fd(service)))
                store_serve_nothing(s);
        /* If an empty database replaces one that couldn't be used, it has nothing to serve by
         * itself. */
        const bool is_empty =
                s->db.wanted_index > 0 || (s->db.state.index == 0 && aside_is_there(rq_service_folder_fd(service)));
        s->is_moved = !is_empty && place_has_changed(rq_service_folder_fd(service), rq_service_folder_path(service));
        if (is_empty || s->is_moved)
                reads_never_alone(s->reads);
        if (s->is_moved)
                rq_log_notice("%s was copied or moved here, so reads wait until rq-consensus has checked it. To read "
                              "it without that check, delete its file " PLACE_FILE_NAME " and restart",
                              rq_service_folder_path(service));
        rq_timer_set(&s->tick, TICK_US);
        store_tell_condition(s);
        *ret_state = s;
        return RQ_OK;
}

static void store_shutdown(void *state) {
        store *s = state;
        s->stopping = true;
        s->stop_by_us = rq_clock_mono_us() + STOP_READS_US;
        rq_service_extend(s->service, STOP_EXTEND_US);
        reads_stop(s->reads);
        apply_thread_forgive(s->db.writer);
        s->finished = s->reopening; /* the writer's thread has ended */
        apply_thread_finish(s->db.writer, STOP_APPLY_US);
        registry_finish(s->registry, STOP_APPLY_US);
        rq_timer_set(&s->tick, TICK_US / 20);
        store_tell_condition(s);
        stop_if_done(s);
}

/* --check-config: whether the extensions are there and can be loaded. */
static rq_err store_check(const rq_config *config, char *const *argv, rq_buf *problem) {
        extensions *loaded = NULL;
        (void) argv;
        rq_err r = extensions_open(rq_config_string(config, "extensions-path"), &loaded, problem);
        (void) extensions_free(loaded);
        return r;
}

static rq_err store_next(void *state, const rq_config *config, rq_buf *problem) {
        const store *s = state;
        const bool created_with = s->profile.foreign_keys;
        if (s->db.state.foreign_keys.switched || rq_config_bool(config, "fk") == created_with)
                return store_config_next(config, problem);
        return rq_buf_printf(problem, "the database was created with fk = %s: restore that value, or run rqctl "
                                      "foreign-keys %s", created_with ? "true" : "false",
                             created_with ? "off" : "on") < 0 ? RQ_ENOMEM : RQ_ECONFIG;
}

const rq_service_def store_service = {
        .name = "rq-store",
        .folder = "store",
        .start = store_start,
        .check = store_check,
        .next = store_next,
        .shutdown = store_shutdown,
        .free = store_free,
};
