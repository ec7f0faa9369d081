#include "cluster/past_copy.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "cluster/backend.h"
#include "cluster/backend_results.h"

#define CHUNK_PATIENCE_US (UINT64_C(3600) * 1000 * 1000)

static past_copy *copy_of(exchange *ex) { return ((past_copy_request *) exchange_own(ex))->copy; }

/* The client's exchange ends its export when it ends. */
static exchange *client_of(exchange *export) { return *(exchange **) exchange_own(export); }

static void fail(exchange *ex, unsigned status, error_code error, rq_bytes why) {
        past_copy *copy = copy_of(ex);
        char text[FAILURE_TEXT_BYTES];
        (void) snprintf(text, sizeof text, "%s: %.*s", copy->nothing_done, (int) why.size, (const char *) why.data);
        load_give_up(ex, status, error, text);
}

static void on_chunk(exchange *export, rq_bytes chunk, bool is_last) {
        exchange *ex = client_of(export);
        past_copy *copy = copy_of(ex);
        const rq_err r = load_fed(ex, chunk);
        copy->index = export->op->outcome.index;
        copy->is_forced = false; /* the load has a part of this export */
        if (is_last)
                exchange_free(RQ_TAKE(copy->export, NULL));
        if (r < 0)
                fail(ex, 503, ERROR_OVERLOADED, rq_bytes_text("out of memory"));
        else
                load_go_on(ex, is_last ? LOAD_COMPLETE : LOAD_MORE);
}

static void start_export(exchange *ex);

/* Counting down tries each subset of the demands, so the first export that begins shows which of them are met. */
static void on_export_failed(exchange *export, unsigned status, rq_bytes why) {
        exchange *ex = client_of(export);
        past_copy *copy = copy_of(ex);
        copy->export = NULL;
        if (copy->is_forced && copy->demands != 0 && export->op->outcome.error == ERROR_GONE) {
                copy->demands--;
                start_export(ex);
        } else {
                fail(ex, status, export->op->outcome.error, why);
        }
        exchange_free(export);
}

static void start_export(exchange *ex) {
        past_copy *copy = copy_of(ex);
        Rq__Backup backup = RQ__BACKUP__INIT;
        backup.format = RQ__BACKUP__FORMAT__BINARY;
        backup.without_records = copy->without_records;
        backup.exact = (copy->demands & PAST_COPY_EXACT) != 0;
        backup.reversible = (copy->demands & PAST_COPY_REVERSIBLE) != 0;
        exchange *export = copy->export = exchange_open_internal(ex->gw, CHUNK_PATIENCE_US);
        if (export == NULL ||
            message_put_export(&operation_prepare(export)->more, RQ__EXPORT__CONTENT_BACKUP, &backup.base) < 0) {
                fail(ex, 503, ERROR_OVERLOADED, rq_bytes_text("out of memory"));
                return;
        }
        *(exchange **) exchange_own(export) = ex;
        export->params = (params) { .database = copy->source, .has_as_of = true, .as_of_index = copy->as_of_index,
                                    .as_of_us = copy->as_of_us };
        operation_prepare(export)->kind = EXCHANGE_OWN;
        operation_prepare(export)->is_file = true;
        operation_prepare(export)->on_chunk = on_chunk;
        operation_read_committed(export, READ_LINEARIZABLE);
        backend_start_call(export, on_export_failed);
}

static void feed(exchange *ex) {
        if (copy_of(ex)->export != NULL)
                backend_give_credit(copy_of(ex)->export);
}

void past_copy_start(exchange *ex, past_copy *copy, void (*on_loaded)(exchange *ex)) {
        const gateway *gw = ex->gw;
        const uint64_t id = ex->id;
        ((past_copy_request *) exchange_own(ex))->copy = copy;
        load_begin_fed(ex, &(load_feed) { .ask = feed, .nothing_done = copy->nothing_done,
                                          .ignores_read_only = copy->ignores_read_only, .on_loaded = on_loaded });
        if (exchange_find(&gw->exchanges, id) != NULL)
                start_export(ex);
}

void past_copy_end(past_copy *copy) {
        if (copy->export != NULL)
                backend_on_gone(RQ_TAKE(copy->export, NULL));
}
