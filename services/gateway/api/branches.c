/* POST /db/branches makes a branch at this node, GET lists them, and DELETE /db/branches/ID ends one
 * (docs/branches.md). Its changes are told by changes.c, and applied by undo.c. */
#include "cluster/backend.h"
#include "cluster/documents.h"
#include "request/endpoint.h"
#include "state/gateway.h"

_Static_assert((int) RQ_UUID_TEXT_BYTES <= (int) EXCHANGE_OWN_BYTES, "the id has its place in the exchange");

/* The branch has all that a read of this level would see. */
static void make(exchange *ex) {
        const rq_uuid id = rq_uuid_random();
        params *p = &ex->params;
        p->branch = rq_bytes_text(rq_uuid_text(&id, exchange_own(ex)));
        p->has_branch = true;
        p->branch_step = BRANCH_MAKE;
        operation_prepare(ex)->level = read_level_resolve(read_level_of(p->level), false, ex->gw->node.role);
        operation_prepare(ex)->way = ex->op->request.level == READ_NONE ? WAY_QUERY : WAY_READ;
        backend_start(ex);
}

static void end(exchange *ex) {
        operation_prepare(ex)->way = WAY_QUERY;
        backend_start(ex);
}

static rq_bytes text_at(const json_t *o, const char *key) {
        return rq_bytes_text(json_string_value(json_object_get(o, key)) ?: "");
}

/* A user of the file can use any branch whose id it knows, so only an administrator learns those of others. */
static bool is_listed(const exchange *ex, const json_t *branch) {
        const rq_bytes subject = text_at(branch, "subject");
        if (ex->identity != NULL)
                return rq_bytes_equal(subject, rq_bytes_text(ex->identity->subject));
        return rq_permissions_cover(ex->may, RQ_MAY_ALL) ||
               (subject.size == 0 && ex->user.size > 0 &&
                rq_bytes_equal(text_at(branch, "user"), rq_buf_bytes(&ex->user)));
}

static void list(exchange *ex) {
        json_t *document = documents_of(ex, DOCUMENT_OF_STORE), *all = json_object_get(document, "branches");
        if (document == NULL) {
                api_refuse_for_now(ex, ERROR_UNAVAILABLE, "rq-store does not answer");
                return;
        }
        if (!json_is_array(all)) {
                api_refuse(ex, 501, ERROR_UPGRADE_PENDING,
                           "rq-store is of an older version, which doesn't list branches");
                return;
        }
        for (size_t i = json_array_size(all); i-- > 0;) {
                if (is_listed(ex, json_array_get(all, i)))
                        (void) json_object_del(json_array_get(all, i), "subject");
                else
                        (void) json_array_remove(all, i);
        }
        api_answer_tree(ex, document, 0);
}

const endpoint_functions branch_endpoint = { .complete = make }, branch_end_endpoint = { .complete = end },
                         branch_list_endpoint = { .complete = list };
