#include "context/origin.h"

#include "core/outcomes.h"
#include "io/origin_file.h"

void origin_load(node_context *node) {
        const rq_err r = origin_file_load(node->o.io, node->o.dir_fd, &node->store.origin);
        if (r >= 0)
                return;
        node->store.origin = ORIGIN_UNKNOWN;
        rq_log_warning("Cannot read %s/" ORIGIN_FILE_NAME ": %s. The database counts as an unverified copy until it "
                       "has been compared with the other nodes", node->o.dir_path, rq_err_text(r));
}

rq_err origin_set(node_context *node, uint32_t origin) {
        if (origin == node->store.origin)
                return RQ_OK;
        const rq_err r = origin_file_store(node->o.io, node->o.dir_fd, origin);
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" ORIGIN_FILE_NAME, node->o.dir_path);
        node->store.origin = origin;
        return RQ_OK;
}

uint32_t origin_of_copy(const node_context *node) {
        if (repair_report_next_copy(&node->store.report, 0) != NULL) /* its databases have several lineages */
                return ORIGIN_UNKNOWN;
        return node->store.origin != ORIGIN_NONE ? node->store.origin : outcomes_origin_of(node->identity.node_id);
}

const char *origin_name(const node_context *node, uint32_t origin) {
        const membership *m = node_members(node);
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                if (outcomes_origin_of(m->members[i].node_id) == origin)
                        return m->members[i].node_id;
        return NULL;
}
