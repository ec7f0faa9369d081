#include "cluster/operation.h"

#include <jansson.h>
#include <string.h>

void operation_drop_documents(operation *op) {
        json_decref(op->documents.of_consensus);
        json_decref(op->documents.of_store);
        json_decref(op->documents.of_backup);
        op->documents = (documents) {0};
}

void operation_route(exchange *ex, bool writes, bool is_local) {
        operation_request *request = operation_prepare(ex);
        const bool fresh = ex->params.has_freshness && ex->params.freshness_ns > 0;
        request->level = read_level_resolve(read_level_of(ex->params.level), fresh, ex->gw->node.role);
        request->way = writes ? WAY_PROPOSE : is_local || request->level == READ_NONE ? WAY_QUERY : WAY_READ;
}

void operation_read_committed(exchange *ex, read_level level) {
        operation_request *request = operation_prepare(ex);
        request->way = WAY_READ;
        request->level = level;
        request->horizon = HORIZON_COMMITTED;
}

void operation_expect_file(exchange *ex, const char *content_type) {
        operation_request *request = operation_prepare(ex);
        request->is_file = true;
        request->file_type = content_type;
}

/* Without snprintf(), which would add several percent to the cost of a small read. */
const char *operation_write_token(const exchange *ex, uint64_t index, char room[static OPERATION_TOKEN_BYTES]) {
        static const char name[] = "X-Rq-Token: ", end[] = "\r\n";
        if (index == 0)
                return NULL;
        char *p = memcpy(room + OPERATION_TOKEN_BYTES - sizeof end, end, sizeof end);
        for (; index > 0; index /= 10)
                *--p = (char) ('0' + index % 10);
        *--p = '.';
        for (unsigned shift = 0; shift < 64; shift += 4)
                *--p = "0123456789abcdef"[ex->gw->node.epoch >> shift & 15];
        return memcpy(p - (sizeof name - 1), name, sizeof name - 1);
}

bool operation_enter_session(exchange *ex, rq_bytes state) {
        session_notes given = {0};
        if (state.size > 0 && !session_notes_read(state, &given))
                return false;
        session_notes_write(&given, ex->op->session);
        return true;
}

void operation_settle_session(exchange *ex) {
        const node_view *node = &ex->gw->node;
        session_notes now;
        if (ex->op->session[0] == '\0' || !session_notes_read(rq_bytes_text(ex->op->session), &now))
                return;
        if (node_view_lacks_sessions(node) && !ex->params.has_session) {
                ex->op->session[0] = '\0';
                return;
        }
        /* Older versions may lose it before the first statement, and not on all nodes alike. */
        if (node->feature_level < SQL_RULES_0_7 && session_notes_end_deferral(&now))
                session_notes_write(&now, ex->op->session);
        if (now.database != ex->params.database) { /* it has just begun: other databases' sessions are refused */
                now.database = ex->params.database;
                session_notes_write(&now, ex->op->session);
        }
        if (node->epoch != 0 && now.epoch != node->epoch) {
                if (now.epoch != 0) /* what it has written last may have been lost, and its ids be others' */
                        now.unknown = SESSION_LOST_ALL;
                now.epoch = node->epoch;
                now.index = 0;
                session_notes_write(&now, ex->op->session);
        }
        if (now.index > ex->params.min_index)
                ex->params.min_index = now.index;
}
