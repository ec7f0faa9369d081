#include "io/document.h"

bool document_ask(http_client *http, const char *method, const char *path, http_answer *answer, answer_tree *tree,
                  const json_value **ret_root) {
        http_send(http, &(http_request) { .method = method, .path = rq_bytes_text(path) }, answer);
        const json_value *root;
        if (answer->status != 200 || answer_tree_read(tree, &answer->body, JSON_NO_BLOBS, &root) != RQ_OK)
                return false;
        if (json_member(root, "reduced") == NULL) {
                *ret_root = root;
                return true;
        }
        answer->status = 403;
        answer->error = ERROR_SQLITE_AUTH;
        answer->body.size = 0;
        (void) rq_buf_append_text(&answer->body, "the user lacks the permission status");
        return false;
}

rq_bytes document_text(const json_value *object, const char *member) {
        const json_value *value = json_member(object, member);
        return value != NULL && value->text.size > 0 ? value->text : rq_bytes_text("");
}
