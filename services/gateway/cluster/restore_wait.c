#include "cluster/restore_wait.h"

#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "restored_databases.h"

enum { LOOK_MS = 100, PATIENCE_MS = 5000 };

static void look_later(gateway *gw) { rq_timer_set(&gw->restore.timer, LOOK_MS * 1000); }

static void release(gateway *gw) {
        gw->restore.holds = gw->access_copy.awaits_restore = false;
        backend_send_waiting(gw);
}

static void on_catalog(exchange *ex, const failure_answer *refusal, const database_catalog *catalog) {
        gateway *gw = ex->gw;
        exchange_free(ex);
        if (refusal == NULL && catalog_has_own_databases(catalog))
                release(gw);
        else
                look_later(gw);
}

static void look_at_catalog(gateway *gw) {
        exchange *ex = gw->stopping ? NULL : exchange_open_internal(gw, PATIENCE_MS * 1000);
        if (ex != NULL)
                catalog_read(ex, "", READ_NONE, on_catalog);
        else
                look_later(gw);
}

static void on_looked(exchange *ex, unsigned status, rq_bytes result) {
        gateway *gw = ex->gw;
        json_t *results = status == 200 ? backend_parse_results(result) : NULL;
        int version = 0;
        const bool decided = json_unpack(results, "[{s:[[i]]}]", "values", &version) == 0 && version != 0;
        json_decref(results);
        exchange_free(ex);
        if (decided)
                release(gw);
        else
                look_at_catalog(gw);
}

static void look(void *arg) {
        gateway *gw = arg;
        if (gw->stopping)
                return;
        exchange *ex = exchange_open_internal(gw, PATIENCE_MS * 1000);
        if (ex != NULL)
                backend_start_internal(ex, WAY_QUERY, READ_NONE, "PRAGMA schema_version", on_looked);
        else
                look_later(gw);
}

rq_err restore_wait_init(gateway *gw) {
        rq_err r = rq_timer_init(&gw->restore.timer, gw->loop, look, gw);
        gw->restore.holds = gw->access_copy.awaits_restore = gw->config->restores;
        if (r >= 0 && gw->restore.holds)
                rq_timer_set(&gw->restore.timer, 0);
        return r;
}
