/* GET /db/backup: a copy of the database as the store makes it, passed on as it
 * comes; compressed here if that is asked for. GET /dump is libSQL's name for fmt=sql. */
#include <stdio.h>
#include <stdlib.h>

#include "backup_limits.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/leader_wait.h"
#include "server/fields.h"
#include "gzip/gzip.h"
#include "request/endpoint.h"
#include "store.pb-c.h"

enum {
        PATIENCE_US = 3600 * 1000 * 1000LL
}; /* until the first byte, without `timeout`: a vacuumed copy is made before it */

static const char *format_problem(const params *p) {
        bool named = rq_bytes_equal(p->fmt, rq_bytes_text("sql")) || rq_bytes_equal(p->fmt, rq_bytes_text("delete"));
        return named && p->vacuum ? "invalid backup format" : NULL;
}

static Rq__Backup__Format format_of(const params *p) {
        if (rq_bytes_equal(p->fmt, rq_bytes_text("sql")))
                return RQ__BACKUP__FORMAT__SQL;
        if (rq_bytes_equal(p->fmt, rq_bytes_text("delete")))
                return RQ__BACKUP__FORMAT__DELETE;
        return p->vacuum ? RQ__BACKUP__FORMAT__VACUUM : RQ__BACKUP__FORMAT__BINARY;
}

/* Returns the text of a 400 if a parameter would have no effect. */
static const char *find_unused(const params *p) {
        const Rq__Backup__Format format = format_of(p);
        if (format == RQ__BACKUP__FORMAT__SQL)
                return NULL;
        if (format != RQ__BACKUP__FORMAT__DELETE && p->fmt.size > 0 && !rq_bytes_equal(p->fmt, rq_bytes_text("binary")))
                return "unknown value of parameter 'fmt'; use binary, delete or sql";
        if (p->tables.size > 0 || p->only)
                return "a SQLite file always has all tables: add fmt=sql, or omit 'tables' and 'only'";
        return NULL;
}

/* Splits a list of names at its commas. Returns their number. names: receives them, borrowed; NULL: only counts. */
static size_t split_tables(rq_bytes text, ProtobufCBinaryData *names) {
        size_t count = 0;
        for (rq_bytes rest = text; rest.size > 0;) {
                const rq_bytes name = field_trim(field_take(&rest, ','));
                if (name.size > 0 && names != NULL)
                        names[count] = (ProtobufCBinaryData) { name.size, (uint8_t *) (uintptr_t) name.data };
                count += name.size > 0;
        }
        return count;
}

static rq_err put_backup(rq_buf *out, const params *p) {
        Rq__Backup backup = RQ__BACKUP__INIT;
        RQ_CLEANUP(rq_freep) ProtobufCBinaryData *names = calloc(split_tables(p->tables, NULL) + 1, sizeof *names);
        if (names == NULL)
                return RQ_ENOMEM;
        backup.format = format_of(p);
        backup.n_tables = split_tables(p->tables, names);
        backup.tables = names;
        backup.only = p->only;
        backup.rowids = p->preserve_row_ids;
        backup.window = backup.format != RQ__BACKUP__FORMAT__SQL;
        return message_put_export(out, RQ__EXPORT__CONTENT_BACKUP, &backup.base);
}

static void begin(exchange *ex) {
        const params *p = &ex->params;
        if (ex->op->request.way == WAY_READ && leader_redirect(ex, begin))
                return;
        operation_prepare(ex)->more.size = 0;
        rq_err r = put_backup(&operation_prepare(ex)->more, p);
        if (r >= 0 && p->compress)
                r = gzip_new(GZIP_DEFLATE, &operation_prepare(ex)->gzip);
        if (r < 0) {
                api_refuse(ex, 503, ERROR_OVERLOADED, rq_err_text(r));
                return;
        }
        operation_expect_file(ex, format_of(p) == RQ__BACKUP__FORMAT__SQL ? "application/sql"
                                                                          : "application/octet-stream");
        if (!p->has_timeout)
                ex->deadline_us = ex->started_ns / 1000 + PATIENCE_US;
        backend_start(ex);
}

static void complete(exchange *ex) {
        const params *p = &ex->params;
        ex->gw->metrics.http.backups++;
        if (strcmp(ex->endpoint->route.path, "/dump") == 0)
                ex->params.fmt = rq_bytes_text("sql");
        if (find_unused(p) != NULL) {
                api_refuse_invalid(ex, find_unused(p));
                return;
        }
        if (format_of(p) == RQ__BACKUP__FORMAT__SQL && split_tables(p->tables, NULL) > BACKUP_TABLES_MAX) {
                char text[128];
                (void) snprintf(text, sizeof text, "tables may name at most %d tables: split the list over several "
                                "requests, or omit it to dump all tables", BACKUP_TABLES_MAX);
                api_refuse(ex, 503, ERROR_INVALID_REQUEST, text); /* the status of released versions */
                return;
        }
        const char *problem = format_problem(p);
        if (problem != NULL) {
                api_refuse(ex, 500, ERROR_INVALID_REQUEST, problem);
                return;
        }
        operation_prepare(ex)->way = p->noleader || p->has_branch ? WAY_QUERY : WAY_READ;
        operation_prepare(ex)->level = READ_WEAK;
        begin(ex);
}

static void sent(exchange *ex) {
        if (!ex->params.has_as_of && !ex->params.has_branch) /* these are no backups of the database as it is */
                ex->gw->last_backup_wall_us = rq_clock_wall_us();
}

const endpoint_functions backup_endpoint = { .complete = complete, .sent = sent };
