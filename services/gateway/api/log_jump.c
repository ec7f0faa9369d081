/* POST /log/jump: the log index jumps, so that positions from another cluster are refused (proto/index_jump.h). */
#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "request/answers.h"
#include "request/endpoint.h"

static void jump(exchange *ex) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = RQ__CATALOG_CHANGE__OPERATION__JUMP;
        if (ex->gw->node.known && ex->gw->node.feature_level < INDEX_JUMP_LEVEL)
                api_refuse(ex, 409, ERROR_UPGRADE_PENDING, "this needs version 0.7 on all members: upgrade them first");
        else
                catalog_change(ex, &change, catalog_respond_with_index);
}

const endpoint_functions log_jump_endpoint = { .complete = jump, .gone = backend_on_gone };
