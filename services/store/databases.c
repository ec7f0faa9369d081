#include "databases.h"

#include <inttypes.h>
#include <stdio.h>

#include "disk/catalog_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "replication/outcomes.h"
#include "service.h"
#include "transfer/cuts.h"

static void on_output(void *arg, database *d, apply_output *out) {
        store *s = arg;
        if (d != NULL)
                outcomes_note(s, d, out);
        results_deliver(s->results, out);
        if (out->shortage.group != 0)
                s->shortage = out->shortage;
}

static void on_digest(void *arg, digest_result *take_result) { store_digested(arg, take_result); }

_Static_assert(TRANSACTION_DATABASES_MAX + CUTS_MAX * (CUT_KEPT_OPEN_MAX + 1) < REGISTRY_OPEN_MAX,
               "transactions and backups never keep all slots");

static void on_progress(void *arg) {
        store *s = arg;
        store_share_transactions(s);
        router_progress(s->router);
        reads_routed(s->reads);
        store_progressed(s);
}

static void on_damaged(void *arg, uint64_t number, const char *why) {
        const store *s = arg;
        const catalog_entry *entry = catalog_find(router_catalog(s->router), number);
        rq_log_event(LOG_ERR, RQ_MSG_STORE_MISMATCH,
                     "Cannot use the database \"%s\" in %s/" DATABASES_DIRECTORY "/%" PRIu64 ": %s. This node refuses "
                     "its requests until another node has sent a snapshot. The log grows meanwhile. Without "
                     "another node, restore a backup, or drop and purge the database",
                     entry != NULL ? entry->name : "", rq_service_folder_path(s->service), number, why);
}

static void on_broken(void *arg) {
        const store *s = arg;
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

rq_err store_databases_new(store *s) {
        const registry_options options = {
                .loop = rq_service_loop(s->service), .main = &s->db,
                .events = { on_output, on_digest, on_progress, on_damaged, on_broken, s },
        };
        const rq_err r = router_new(&options, &s->router);
        if (r >= 0)
                s->registry = router_registry(s->router);
        return r;
}
