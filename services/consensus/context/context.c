#include "context/context.h"

#include "base/cleanup.h"
#include "database_record.h"

void node_wake(node_context *node) { rq_task_post(&node->iteration); }

void node_restart(node_context *node) {
        lifecycle_advance(&node->lifecycle, LIFECYCLE_RESTART);
        driver_storage_failed(node->driver);
        node_wake(node);
}

rq_err node_propose(node_context *node, uint64_t database, const driver_proposal *proposal, rq_bytes body) {
        if (database == DEFAULT_DATABASE)
                return driver_propose(node->driver, proposal, body);
        RQ_CLEANUP(rq_buf_done) rq_buf wrapped = {0};
        database_record inner = { .database = database, .kind = proposal->kind, .body = body };
        driver_proposal outer = *proposal;
        outer.kind = RECORD_DATABASE;
        const rq_err r = database_record_encode(&inner, &wrapped);
        if (r < 0)
                return r;
        if (database_record_decode(rq_buf_bytes(&wrapped), &inner) < 0)
                return RQ_EINVAL;
        return driver_propose(node->driver, &outer, rq_buf_bytes(&wrapped));
}

const member *node_find_member(const node_context *node, raft_id id) {
        const membership *m = node_members(node);
        return m != NULL ? membership_find(m, id) : NULL;
}

const char *node_member_name(const node_context *node, raft_id id) {
        const member *m = node_find_member(node, id);
        return m != NULL ? m->node_id : "?";
}
