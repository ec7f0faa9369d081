#include "databases.h"

#include <inttypes.h>

#include "base/cleanup.h"
#include "disk/catalog_file.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "wire.h"

enum { FULL_MINOR = 17, NUMBERS_FIELD = 1 };

static void on_output(void *arg, apply_output *out) {
        store *s = arg;
        results_deliver(s->results, out);
        if (out->shortage.group != 0)
                s->shortage = out->shortage;
}

static void on_digest(void *arg, database *d, digest_result *take_result) { store_digested(arg, d, take_result); }

static void on_progress(void *arg) {
        store *s = arg;
        router_progress(s->router);
        reads_routed(s->reads);
        store_progressed(s);
}

void store_database_damaged(store *s, uint64_t number, const char *why) {
        const catalog_entry *entry = catalog_find(router_catalog(s->router), number);
        rq_log_event(LOG_ERR, RQ_MSG_STORE_MISMATCH,
                     "Cannot use the database \"%s\" in %s/" DATABASES_DIRECTORY "/%" PRIu64 ": %s. This node refuses "
                     "its requests. Replace the node, or restore a backup",
                     entry != NULL ? entry->name : "", rq_service_folder_path(s->service), number, why);
}

static void on_damaged(void *arg, uint64_t number, const char *why) { store_database_damaged(arg, number, why); }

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

rq_err store_open_databases(store *s) { return router_open(s->router); }

void store_close_databases(store *s) {
        reads_end_running(s->reads);
        router_close(s->router, false);
        s->named = (registry_summary) {0};
}

void store_tell_full_databases(store *s, bool again) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const database_catalog *c = router_catalog(s->router);
        for (size_t i = 0; i < c->count; i++) {
                const catalog_entry *e = &c->entries[i];
                uint8_t field[1 + WIRE_VARINT_BYTES_MAX];
                if (e->state == DATABASE_DROPPED || e->size_limit == 0 || e->bytes <= e->size_limit)
                        continue;
                const uint8_t *end = wire_put_number(field, NUMBERS_FIELD, e->number);
                if (rq_buf_append(&body, field, (size_t) (end - field)) < 0)
                        return;
        }
        const bool is_told = !again && body.size == s->told_full.size &&
                             (body.size == 0 || memcmp(body.data, s->told_full.data, body.size) == 0);
        if (is_told || s->consensus == NULL || ipc_link_protocol_minor(s->consensus) < FULL_MINOR ||
            ipc_link_send(s->consensus, IPC_DATABASES_FULL, 0, rq_buf_bytes(&body), (rq_bytes) {0}) < 0)
                return;
        rq_buf_done(&s->told_full);
        s->told_full = RQ_TAKE(body, (rq_buf) {0});
}
