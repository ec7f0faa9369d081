/* GET /backup: an archive of all databases, or of one, as of one log entry, passed on as the store makes it. */
#include <stdio.h>

#include "base/clock.h"
#include "cluster/backend.h"
#include "core/database_path.h"
#include "gzip/gzip.h"
#include "request.h"
#include "request/audit.h"
#include "request/endpoint.h"

#define PATIENCE_US (UINT64_C(3600) * 1000 * 1000) /* without `timeout`: for each database's earlier writes */

static bool skips_failed(const params *p) { return rq_bytes_equal(p->on_error, rq_bytes_text("skip")); }

static const char *find_problem(const params *p) {
        database_name name;
        if (p->on_error.size > 0 && !skips_failed(p) && !rq_bytes_equal(p->on_error, rq_bytes_text("stop")))
                return "on-error must be stop or skip";
        if (p->has_databases && (!database_name_read(p->databases, &name) || database_name_is_default(p->databases)))
                return "databases must be the name of one database, other than the default one";
        return NULL;
}

static void start(exchange *ex) {
        const params *p = &ex->params;
        Rq__Archive archive = RQ__ARCHIVE__INIT;
        database_name name = {0};
        if (p->has_databases && database_name_read(p->databases, &name))
                audit_detail(ex, name.text);
        archive.database = name.text;
        archive.vacuum = p->vacuum;
        archive.skips_failed = skips_failed(p);
        archive.with_access = rq_permissions_cover(ex->may, RQ_MAY_ACCESS);
        if (message_put_export(&operation_prepare(ex)->more, RQ__EXPORT__CONTENT_ARCHIVE, &archive.base) < 0 ||
            (p->compress && gzip_new(GZIP_DEFLATE, &operation_prepare(ex)->gzip) < 0)) {
                api_refuse_busy(ex);
                return;
        }
        ex->gw->metrics.http.backups++;
        operation_prepare(ex)->way = p->noleader ? WAY_QUERY : WAY_READ;
        operation_prepare(ex)->level = p->noleader ? READ_WEAK : READ_LINEARIZABLE;
        operation_expect_file(ex, "application/octet-stream");
        if (!p->has_timeout)
                ex->deadline_us = ex->started_ns / 1000 + PATIENCE_US;
        backend_start(ex);
}

static void complete(exchange *ex) {
        const ipc_link *store = ipc_connector_link(ex->gw->store);
        const char *problem = find_problem(&ex->params);
        const unsigned minor = ex->params.has_databases ? IPC_MINOR_SINGLE_ARCHIVE : IPC_MINOR_ARCHIVES;
        if (problem != NULL)
                api_refuse_invalid(ex, problem);
        else if (store != NULL && ipc_link_protocol_minor(store) < minor)
                api_refuse(ex, 501, ERROR_UPGRADE_PENDING, "rq-store runs an older version: restart it");
        else
                start(ex);
}

static void sent(exchange *ex) {
        if (!ex->params.has_databases)
                ex->gw->last_backup_wall_us = rq_clock_wall_us();
}

const endpoint_functions archive_endpoint = { .complete = complete, .sent = sent };
