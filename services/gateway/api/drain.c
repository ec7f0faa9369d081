/* /drain: the node is about to be stopped (drain.h).
 *
 *   POST    begins     DELETE   ends it: the node takes work again     GET   says how far it is
 */
#include "api/drain.h"

#include <jansson.h>

#include "api/hrana_socket.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/backend.h"
#include "cluster/documents.h"
#include "cluster/lock_pause.h"
#include "cluster/queue.h"
#include "consensus.pb-c.h"
#include "hrana/streams.h"
#include "request/endpoint.h"

enum {
        OFFER_US  = 5 * 1000 * 1000,  /* from one offer of leadership to the next */
        LOOK_US   = 200 * 1000,       /* from one look for idle WebSockets to the next, */
        LAST_LOOK_US = 50 * 1000,     /* and once the gateway ends */
        THOUGHT_US = 1000 * 1000,     /* then a transaction gets so long for its next request */
        DATA      = RQ_MAY_EXECUTE | RQ_MAY_QUERY | RQ_MAY_LOAD | RQ_MAY_BACKUP,
};

static bool has_data(const endpoint *e) { return e->route.needs != ROUTE_OPEN && (e->route.needs & DATA) != 0; }

/* A request of a stream over HTTP? */
static bool is_hrana(const endpoint *e) {
        return e->route.path[1] == 'v' && strcmp(e->route.path, HRANA_SOCKET_PATH) != 0;
}

/* Mirrors that wait for news are told that there are none, and go on elsewhere. */
static void end_waits(gateway *gw) {
        uint32_t cursor = 0;
        for (exchange *ex; (ex = exchange_next(&gw->exchanges, &cursor)) != NULL;)
                if (ex->op->request.waits_for_news && operation_phase_of(ex) != OP_STREAMING)
                        (void) backend_end(ex, &(failure_answer) { .status = 500, .error = ERROR_CANCELED });
}

/* Their clients take no notice of /readyz, and are told to go elsewhere. */
static void on_look(void *arg) {
        gateway *gw = arg;
        if (!gw->drain.on && !gw->stopping)
                return;
        rq_timer_set(&gw->drain.look, gw->stopping ? LAST_LOOK_US : LOOK_US);
        if (!gw->stopping && !gateway_is_drained(gw))
                return;
        hrana_socket_end_idle(gw, gw->stopping && rq_clock_mono_us() - gw->drain.stopped_us > THOUGHT_US);
        end_waits(gw);
}

rq_err drain_init(gateway *gw) { return rq_timer_init(&gw->drain.look, gw->loop, on_look, gw); }

void drain_stop(gateway *gw) {
        gw->drain.stopped_us = rq_clock_mono_us();
        rq_timer_set(&gw->drain.look, LAST_LOOK_US);
}

static void drain_begin(gateway *gw) {
        if (gw->drain.on)
                return;
        gw->drain.on = true;
        gw->drain.since_us = rq_clock_mono_us();
        gw->drain.offered_us = 0;
        rq_timer_set(&gw->drain.look, DRAIN_NOTICE_MS * UINT64_C(1000));
        http_server_close_connections(gw->http, true);
        rq_log_notice("This node is being drained: /readyz says 503, and new requests are refused in %d s",
                      DRAIN_NOTICE_MS / 1000);
        lock_pause_report_drain(gw);
        drain_note(gw);
}

static void drain_end(gateway *gw) {
        if (gw->drain.on)
                rq_log_notice("This node isn't drained any more");
        gw->drain.on = false;
        http_server_close_connections(gw->http, false);
}

static bool target_has(const http_request *request, const char *text) {
        return memmem(request->target, request->target_size, text, strlen(text)) != NULL;
}

bool drain_refuses(const gateway *gw, const http_request *request, const endpoint *e) {
        if (!gw->drain.on || !has_data(e) || !gateway_is_drained(gw))
                return false;
        if (is_hrana(e) && gw->hrana->by_baton.count > 0) /* which stream it is for stands in its body */
                return false;
        return !target_has(request, "/db/tx/") && !target_has(request, "session=t"); /* hrana/streams.c */
}

/* Requests with data that are in progress. */
static uint32_t drain_in_work(const gateway *gw) {
        uint32_t count = 0, cursor = 0;
        const exchange *ex;
        while ((ex = exchange_next(&gw->exchanges, &cursor)) != NULL)
                count += ex->conn != NULL && ex->endpoint != NULL && has_data(ex->endpoint);
        return count + (queue_total(gw).count > 0);
}

void drain_note(gateway *gw) {
        const uint64_t now_us = rq_clock_mono_us();
        ipc_link *link = ipc_connector_link(gw->consensus);
        Rq__Transfer transfer = RQ__TRANSFER__INIT;
        uint8_t packed[16];
        if (!gw->drain.on || gw->node.role != ROLE_LEADER || gw->node.is_sole_voter || link == NULL ||
            (gw->drain.offered_us != 0 && now_us - gw->drain.offered_us < OFFER_US))
                return;
        gw->drain.offered_us = now_us;
        transfer.for_drain = true;
        const size_t size = rq__transfer__pack(&transfer, packed);
        (void) ipc_link_send(link, IPC_TRANSFER, 0, rq_bytes_of(packed, size), (rq_bytes) {0}); /* seen by its effect */
}

static void complete(exchange *ex) {
        gateway *gw = ex->gw;
        const unsigned method = http_conn_request(ex->conn)->method;
        RQ_CLEANUP(rq_buf_done) rq_buf document = {0};
        if (method == METHOD_POST)
                drain_begin(gw);
        else if (method == METHOD_DELETE)
                drain_end(gw);
        drain_note(gw);
        const json_t *queues = json_object_get(documents_of(ex, DOCUMENT_OF_STORE), "queues");
        const json_int_t transactions = json_integer_value(json_object_get(queues, "transactions_open"));
        const uint32_t requests = drain_in_work(gw);
        const bool leads = gw->node.role == ROLE_LEADER, alone = gw->node.is_sole_voter,
                   done = gateway_is_drained(gw) && requests == 0 && transactions == 0 && (!leads || alone);
        const rq_err r = rq_buf_printf(
                &document, "{\"draining\":%s,\"leader\":%s,\"requests\":%u,\"transactions\":%lld,\"drained\":%s}",
                gw->drain.on ? "true" : "false", leads ? "true" : "false", requests, (long long) transactions,
                done ? "true" : "false");
        api_answer_json(ex, r, &document);
}

const endpoint_functions drain_endpoint = { .complete = complete };
