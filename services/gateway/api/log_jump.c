/* POST /log/jump: the log index jumps, so that positions from another cluster are refused (proto/index_jump.h). */
#include "cluster/backend.h"
#include "cluster/catalog_requests.h"
#include "request/endpoint.h"

static void jump(exchange *ex) { catalog_operate(ex, RQ__CATALOG_CHANGE__OPERATION__JUMP, INDEX_JUMP_LEVEL, "0.7"); }

const endpoint_functions log_jump_endpoint = { .complete = jump, .gone = backend_on_gone };
