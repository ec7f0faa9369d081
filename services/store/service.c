#include "service.h"

#include <sqlite_patch_set.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "change_readers/change_links.h"
#include "database/function_table.h"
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
#include "replication/relay.h"
#include "replication/repair.h"
#include "replication/stream.h"
#include "scrub/scrub.h"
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

/* The earlier of this machine's date and the log's, so that one wrong clock ends nothing. 0: unknown. */
static uint64_t cautious_date_us(const store *s) {
        const int64_t start_us = router_clock(s->router).start_us;
        const uint64_t of_log_us = start_us != 0 ? rq_clock_mono_us() + (uint64_t) start_us : 0,
                       wall_us = rq_clock_wall_us();
        return of_log_us < wall_us ? of_log_us : wall_us;
}

static void on_tick(void *arg) {
        store *s = arg;
        if (s->db->writer == NULL) /* it couldn't be reopened, and the service ends */
                return;
        watchdog_tick(s);
        store_tend_repairs(s);
        router_tick(s->router);
        temporaries_tend(s->temporaries, router_catalog(s->router), cautious_date_us(s));
        statement_figures_forget_purged(s->figures, router_catalog(s->router));
        inventory_tick(&s->inventory, s->router, &s->totals);
        if (!s->stopping && named_history_tick(&s->named_history, s->router, &s->inventory, s->db,
                                               s->config.history_bytes_max))
                stream_report_soon(s, true);
        if (outcomes_tick(s))
                stream_report_soon(s, true);
        s->silent = registry_silent_load(s->registry, RQ_TAKE(s->snapshot_waits, false));
        if (s->silent.group != 0)
                stream_report_soon(s, true);
        horizon_tick(s->horizon);
        scrub_tick(s->scrub);
        store_tell_access(s, NULL);
        results_tick(s->results);
        reads_tick(s->reads);
        store_tell_condition(s);
        if (s->stopping && rq_clock_mono_us() >= s->stop_by_us)
                reads_interrupt(s->reads);
        store_stop_if_done(s);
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
        const char *name, *function;
        rq_err r = extensions_open(paths, &s->extensions, &problem);
        if (r < 0)
                return rq_log_error(r, "%.*s", (int) problem.size, (const char *) problem.data);
        for (size_t i = 0; (name = extensions_at(s->extensions, i, &crc32c)) != NULL; i++)
                rq_log_info("Extension %s, CRC-32C %08x", name, (unsigned) crc32c);
        for (size_t at = 0; extensions_next_refused(s->extensions, &at, &function, &name);)
                if (function_table_has(function))
                        rq_log_warning("Extension %s replaces the built-in %s() with a nondeterministic function, so "
                                       "writes that call it fail. To use the built-in one, remove the extension from "
                                       "-extensions-path on all nodes", name, function);
        s->config.files.extensions = s->extensions;
        return RQ_OK;
}

static rq_err start_parts(store *s) {
        rq_loop *loop = rq_service_loop(s->service);
        const ipc_identity self = { .role = IPC_STORE, .incarnation = *rq_service_incarnation(s->service) };
        const ipc_handlers handlers = dispatch_handlers(s);

        rq_err r = rq_timer_init(&s->tick, loop, on_tick, s);
        if (r >= 0)
                r = stream_init(s);
        if (r >= 0)
                r = snapshots_new(s, &s->snapshots);
        if (r >= 0)
                r = rq_task_init(&s->stopped, loop, on_stopped, s);
        if (r >= 0)
                r = results_new(&s->gateways, &s->results);
        if (r >= 0)
                r = reads_new(loop, s->router, s->config.readers_max, &s->reads);
        if (r >= 0)
                r = horizon_new(s, &s->horizon);
        if (r >= 0)
                r = change_links_new(s, &s->change_links);
        if (r >= 0)
                r = scrub_new(loop, s->router, rq_service_folder_fd(s->service), s->config.scrub_us, &s->scrub);
        if (r < 0)
                return rq_log_error(r, "Cannot start");
        r = ipc_listen(loop, rq_service_run_dir_fd(s->service), IPC_SOCKET_STORE, &self, &handlers, &s->listener);
        return r < 0 ? rq_log_error(r, "Cannot listen on %s", IPC_SOCKET_STORE) : RQ_OK;
}

static void store_free(void *state) {
        store *s = state;
        if (s == NULL)
                return;
        /* The links go first: their end takes the requests out of everything else. */
        s->listener = ipc_listener_free(s->listener);
        s->repairs = repairs_free(s->repairs);
        s->snapshots = snapshots_free(s->snapshots);
        s->scrub = scrub_free(s->scrub);
        s->horizon = horizon_free(s->horizon);
        s->reads = reads_free(s->reads);
        s->results = results_free(s->results);
        gateways_done(&s->gateways);
        s->change_links = change_links_free(s->change_links);
        s->router = router_free(s->router);
        mark_table_done(&s->marks.table);
        inventory_release(&s->inventory);
        database_totals_done(&s->totals);
        rq_task_done(&s->stopped);
        rq_timer_done(&s->tick);
        rq_timer_done(&s->refetch);
        rq_timer_done(&s->tell);
        s->figures = statement_figures_free(s->figures);
        s->temporaries = temporaries_free(s->temporaries);
        abandoned_done(&s->transaction_budget.abandoned);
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
        database_totals_init(&s->totals);
        cache_budget_set(s->config.cache_bytes);
        s->temporaries = temporaries_new();
        s->cuts = cuts_new();
        rq_err r = s->temporaries != NULL && s->cuts != NULL ? RQ_OK : RQ_ENOMEM;
        if (r >= 0)
                r = statement_figures_new(s->config.slow_us, s->config.slow_values, &s->figures);
        if (r >= 0)
                r = open_extensions(s);
        incoming_discard(rq_service_folder_fd(service));
        if (r >= 0)
                r = store_databases_new(s);
        if (r >= 0)
                r = relay_setup(s);
        if (r >= 0)
                r = store_open_databases(s);
        if (r >= 0)
                r = execution_profile_of(RQ_SQLITE_PATCH_SET, s->extensions, files_foreign_keys(s->db->files),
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
                s->wanted_index > 0 || (s->db->state.index == 0 && aside_is_there(rq_service_folder_fd(service)));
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
        scrub_stop(s->scrub);
        repairs_cancel(s->repairs);
        registry_finish(s->registry, STOP_APPLY_US);
        rq_timer_set(&s->tick, TICK_US / 20);
        store_tell_condition(s);
        store_stop_if_done(s);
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
        if (s->db->state.foreign_keys.switched || store_config_foreign_keys(config) == created_with)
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
