#include "request/shares.h"

#include <stdio.h>

#include "request/answers.h"

enum { BODY_FREE_BYTES = 64 * 1024 }; /* a body up to this size is not counted, and never refused */

void shares_init(gateway *gw) {
        quota_init(&gw->quotas[RESOURCE_REQUESTS], RESOURCE_REQUESTS, gw->config->max_inflight);
        quota_init(&gw->quotas[RESOURCE_CONNECTIONS], RESOURCE_CONNECTIONS, gw->config->max_connections);
        for (resource_id id = RESOURCE_CONNECTIONS + 1; id <= RESOURCE_LAST_OF_GATEWAY; id++)
                quota_init(&gw->quotas[id], id, 0);
}

void shares_done(gateway *gw) {
        for (resource_id id = 0; id <= RESOURCE_LAST_OF_GATEWAY; id++)
                quota_done(&gw->quotas[id]);
}

bool share_take_body(exchange *ex, uint64_t bytes) {
        if (bytes > BODY_FREE_BYTES)
                return share_take(ex, RESOURCE_BODY_BYTES, &ex->holds.body, bytes);
        quota_release(&ex->holds.body);
        return true;
}

const char *share_refusal(const exchange *ex, resource_id id, char text[static QUOTA_REFUSAL_BYTES]) {
        const uint64_t database = ex->params.database;
        return quota_refusal(&ex->gw->quotas[id], database,
                             rq_bytes_text(database == DEFAULT_DATABASE ? "" : ex->database_name.text), text);
}

void share_refuse(exchange *ex, resource_id id) {
        char text[QUOTA_REFUSAL_BYTES];
        api_refuse_for_now(ex, ERROR_OVERLOADED, share_refusal(ex, id, text));
}

const char *share_timeout(const exchange *ex, char text[static QUOTA_REFUSAL_BYTES]) {
        const resource *threads = &resource_table[RESOURCE_READER_THREADS];
        const uint64_t reads = quota_held(&ex->gw->quotas[RESOURCE_READS], ex->params.database);
        if (ex->params.database == DEFAULT_DATABASE || ex->holds.read.amount == 0 || reads == 1)
                return "timed out";
        (void) snprintf(text, QUOTA_REFUSAL_BYTES,
                        "timed out (database %s has %llu reads in progress, which compete for its share of %s, %s; %s)",
                        ex->database_name.text, (unsigned long long) reads, threads->what, threads->flag,
                        threads->remedy);
        return text;
}
