#include "databases.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/resource.h>

#include "change_readers/change_links.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "replication/outcomes.h"
#include "replication/size_limits.h"
#include "replication/stream.h"
#include "share/global_quota.h"
#include "snapshots/snapshots.h"
#include "state/access_state.h"
#include "transfer/cuts.h"

static void on_output(void *arg, database *d, apply_output *out) {
        store *s = arg;
        if (d != NULL) {
                store_note_size(s, d);
                outcomes_note(s, d, out);
                reads_applied(s->reads, d->options.number);
                change_links_applied(s->change_links, d->options.number);
        }
        /* A switch, a new database and the default one's first table apply at the gateway before the client gets the
         * result. */
        if (d == NULL || (d == s->db && s->told_access.default_is_unused))
                store_tell_access(s, NULL);
        stream_report_soon(s, true);
        results_deliver(s->results, d != NULL ? d->options.number : DEFAULT_DATABASE, out);
        if (out->shortage.group != 0)
                s->shortage = out->shortage;
}

static void on_digest(void *arg, digest_result *take_result) { store_digested(arg, take_result); }

void store_stop_if_done(store *s) {
        if (s->stopping && reads_count(s->reads) == 0 && registry_has_finished(s->registry))
                rq_task_post(&s->stopped);
}

static void on_progress(void *arg) {
        store *s = arg;
        if (s->db->writer == NULL) /* it couldn't be reopened, and the service ends */
                return;
        router_progress(s->router);
        reads_routed(s->reads);
        snapshots_applied(s->snapshots);
        stream_progressed(s);
        store_stop_if_done(s);
}

static void restart_without_default(const store *s, const char *why) {
        rq_log_event(LOG_ERR, RQ_MSG_STORE_MISMATCH,
                     "Cannot use the database in %s: %s. Restarting. If that doesn't help, move the directory away, "
                     "so that another node fills it", rq_service_folder_path(s->service), why);
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

/* The store cannot run without the default database's files. At the start, the caller has the error. */
static void on_damaged(void *arg, uint64_t number, damage_kind kind, const char *why) {
        const store *s = arg;
        if (number != DEFAULT_DATABASE || kind < DAMAGE_FILES ||
            (s->db->writer != NULL && router_is_active(s->router)))
                repairs_note_damage(s->repairs, number, kind, why);
        else if (s->listener != NULL)
                restart_without_default(s, why);
}

static void on_broken(void *arg) {
        const store *s = arg;
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

static database_options options_of_database(store *s) {
        transaction_limits limits = s->config.transactions;
        limits.budget = &s->transaction_budget;
        history_budget_tick(&s->named_history.budget, &s->inventory, s->config.history_bytes_max);
        const int folder_fd = rq_service_folder_fd(s->service);
        return (database_options) {
                .folder_fd = folder_fd,
                .folder_path = rq_service_folder_path(s->service),
                .run_dir_fd = rq_service_run_dir_fd(s->service),
                .history_assured = &s->named_history.budget.assured,
                .totals = &s->totals,
                .files = s->config.files,
                .applier = { .spill_dir_fd = folder_fd,
                             .figures = s->figures,
                             .skip_index = s->config.skip_index,
                             .temporaries = s->temporaries,
                             .cuts = s->cuts,
                             .changes_bytes_max = s->config.changes_bytes_max,
                             .history_changes_bytes_max = s->config.history_changes_bytes_max,
                             .history_share = &s->named_history.budget.share,
                             .history_cutoff_us = &s->named_history.cutoff_us,
                             .new_keeps_history = true },
                .transactions = limits,
        };
}


_Static_assert(CUTS_MAX * (CUT_KEPT_OPEN_MAX + 1) < OPEN_FOR_OTHERS, "backups never keep all slots");

rq_err store_databases_new(store *s) {
        const rq_config *config = rq_service_config(s->service);
        struct rlimit limit = { .rlim_cur = RLIM_INFINITY };
        (void) getrlimit(RLIMIT_NOFILE, &limit);
        const open_budget budget = open_budget_of(limit.rlim_cur, s->config.transactions_max);
        if (budget.databases < OPEN_DATABASES_MAX)
                rq_log_info("With a limit of %" PRIu64 " open files, at most %" PRIu32 " named databases are open at a "
                            "time", (uint64_t) limit.rlim_cur, budget.databases);
        global_quota_set_limit(RESOURCE_TRANSACTIONS, s->config.transactions_max);
        s->transaction_budget.databases_max = budget.with_transactions;
        const registry_options options = {
                .loop = rq_service_loop(s->service), .database = options_of_database(s), .open_max = budget.databases,
                .declares_no_extensions = rq_config_is_set(config, "extensions-path") &&
                                          rq_config_string(config, "extensions-path")[0] == '\0',
                .is_offline = getenv("RQ_INTERNAL_OFFLINE") != NULL,
                .events = { on_output, on_digest, on_progress, on_damaged, on_broken, s },
        };
        const rq_err r = router_new(&options, &s->router);
        if (r < 0)
                return r;
        s->registry = router_registry(s->router);
        s->db = registry_default(s->registry);
        return RQ_OK;
}
