/* Requests a JSON document from a node. */
#ifndef RQ_CLIENT_IO_DOCUMENT_H
#define RQ_CLIENT_IO_DOCUMENT_H

#include "core/answer_tree.h"
#include "io/http.h"

/* method: GET, POST or DELETE. Returns whether the response is 200 and JSON; *ret_root lives as long as tree and
 * answer. A tenant's reduced /status becomes a 403: it has no alarms, and must not pass for a healthy node. */
bool document_ask(http_client *http, const char *method, const char *path, http_answer *answer, answer_tree *tree,
                  const json_value **ret_root);

/* The text of a member; empty if there is none. TEXT_OF() gives the arguments of %.*s for it. */
rq_bytes document_text(const json_value *object, const char *member);
#define TEXT_OF(bytes) (int) (bytes).size, (const char *) (bytes).data

#endif
