/* POST /snapshot: the store is to make a checkpoint of what it has applied; the
 * log below it isn't needed any more, and consensus drops it as it does after
 * any checkpoint. The store tells in its status how far it is: it is asked until
 * the checkpoint has come. (trailing_logs is checked, and has nothing to say
 * here: what peers still need is kept.) */
#include <jansson.h>

#include "base/clock.h"
#include "cluster/documents.h"
#include "request/endpoint.h"

enum { LOOK_AGAIN_US = 20 * 1000 };

typedef struct snapshot_request {
        bool was_sent;
        uint64_t index; /* that the checkpoint must reach; 0: not known yet */
} snapshot_request;

static void complete(exchange *ex);
static void ask_again(exchange *ex) { documents_ask(ex, DOCUMENT_OF_STORE, complete); }

static void refuse_without_store(exchange *ex) {
        const snapshot_request *request = exchange_own(ex);
        api_refuse(ex, 503, request->was_sent ? ERROR_OUTCOME_UNKNOWN : ERROR_UNAVAILABLE,
                   "snapshot: rq-store does not answer");
}

static void wish(exchange *ex) {
        static const exchange_wait a_moment = { .on_deadline = ask_again };
        ipc_link *store = ipc_connector_link(ex->gw->store);
        if (store == NULL || ipc_link_send(store, IPC_CHECKPOINT, ex->id, (rq_bytes) {0}, (rq_bytes) {0}) < 0) {
                refuse_without_store(ex);
                return;
        }
        ((snapshot_request *) exchange_own(ex))->was_sent = true;
        exchange_hold(ex, &a_moment, LOOK_AGAIN_US);
}

static void begin(exchange *ex) { ex->gw->metrics.http.user_snapshots++; }

static void complete(exchange *ex) {
        snapshot_request *request = exchange_own(ex);
        json_t *document = documents_of(ex, DOCUMENT_OF_STORE);
        json_t *applied = json_object_get(document, "applied_index"),
               *made = json_object_get(document, "checkpoint_index");
        if (!json_is_integer(applied) || !json_is_integer(made)) {
                refuse_without_store(ex);
                return;
        }
        bool first = request->index == 0;
        if (first)
                request->index = (uint64_t) json_integer_value(applied);
        if ((uint64_t) json_integer_value(made) >= request->index)
                api_answer_empty(ex, first ? 204 : 200);
        else if (rq_clock_mono_us() >= ex->deadline_us)
                api_refuse(ex, 504, ERROR_OUTCOME_UNKNOWN, "snapshot: timed out, it may still be made");
        else
                wish(ex);
}

const endpoint_functions snapshot_endpoint = { .begin = begin, .complete = complete };
