/* /consistency: POST has the nodes compare their databases now, and GET says what has come out. Consensus does it; any
 * node may be asked, and the same one for both. */
#include <jansson.h>

#include "api/damage_status.h"
#include "cluster/documents.h"
#include "request/endpoint.h"

static void answer(exchange *ex) {
        json_auto_t *found = damage_status_restricted_comparison(
                ex, json_object_get(documents_of(ex, DOCUMENT_OF_CONSENSUS), "comparison"));
        const bool was_started = http_conn_request(ex->conn)->method == METHOD_POST;
        if (found != NULL)
                api_answer_tree(ex, found, JSON_REAL_PRECISION(6));
        else
                api_refuse(ex, 503, was_started ? ERROR_OUTCOME_UNKNOWN : ERROR_UNAVAILABLE,
                           "consistency: rq-consensus doesn't answer, or is of an older version");
}

static void begin(exchange *ex) {
        ipc_link *link = ipc_connector_link(ex->gw->consensus);
        if (link != NULL && ipc_link_protocol_minor(link) < IPC_MINOR_COMPARE)
                api_refuse(ex, 501, ERROR_UPGRADE_PENDING,
                           "consistency: rq-consensus is of an older version, which can't");
        else if (link == NULL || ipc_link_send(link, IPC_COMPARE, ex->id, (rq_bytes) {0}, (rq_bytes) {0}) < 0)
                api_refuse(ex, 503, ERROR_UNAVAILABLE, "consistency: rq-consensus doesn't answer");
        else
                documents_ask(ex, DOCUMENT_OF_CONSENSUS, answer);
}

const endpoint_functions comparison_endpoint = { .complete = answer };
const endpoint_functions compare_endpoint = { .complete = begin };
