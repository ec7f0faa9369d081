#include "api/access_members.h"

#include <stdio.h>

#include "api/access_documents.h"
#include "users/users.h"

/* What "*" must not have while access control is enabled: these reach data, or lead to it. */
enum { ACCESS_TO_DATA = RQ_MAY_ALL | RQ_MAY_ACCESS | RQ_MAY_QUERY | RQ_MAY_EXECUTE | RQ_MAY_BACKUP | RQ_MAY_LOAD |
                        RQ_MAY_PAST | RQ_MAY_BRANCH };

json_t *access_members_unconfirmed(const roll *result) {
        json_t *ids = json_array();
        for (size_t i = 0; i < result->count; i++)
                if (!result->members[i].is_confirmed)
                        ids = document_append(ids, json_string(result->members[i].id));
        return ids;
}

const char *access_member_problem(const roll_member *m, bool enables, char ret_text[static FAILURE_TEXT_BYTES]) {
        char names[RQ_PERMISSION_NAMES_BYTES];
        if (!m->has_replied) {
                (void) snprintf(ret_text, FAILURE_TEXT_BYTES, "node \"%.200s\" does not respond, so its users are not "
                                "known: start it, or remove it from the cluster", m->id);
                return "silent_member";
        }
        if (!m->has_admin) {
                (void) snprintf(ret_text, FAILURE_TEXT_BYTES, "node \"%.200s\" has no -auth file with a user who has "
                                "the permission all, so %s: add that user", m->id,
                                enables ? "nobody could log in there without a quorum"
                                        : "it would be open to everybody, or have no administrator");
                return "no_file_admin";
        }
        if (!enables || (m->everybody & ACCESS_TO_DATA) == 0)
                return NULL;
        (void) snprintf(ret_text, FAILURE_TEXT_BYTES, "on node \"%.200s\", the user * of the -auth file has %s, which "
                        "bypasses all grants: remove that from the file", m->id,
                        rq_permission_names(m->everybody & ACCESS_TO_DATA, names));
        return "open_to_everybody";
}

bool access_members_refuse(const roll *result, bool enables, failure_answer *ret_refusal) {
        static const failure_answer unavailable = { .status = 503, .error = ERROR_UNAVAILABLE, .retry_after_s = 1,
                                                    .text = "the members of the cluster are not known: try again" };
        for (size_t i = 0; i < result->count; i++) {
                const roll_member *m = &result->members[i];
                failure_answer refusal = m->has_replied ? (failure_answer) { .status = 409, .error = ERROR_CONFLICT }
                                                        : unavailable;
                if (access_member_problem(m, enables, refusal.text) != NULL) {
                        *ret_refusal = refusal;
                        return true;
                }
        }
        if (result->count == 0)
                *ret_refusal = unavailable;
        return result->count == 0;
}
