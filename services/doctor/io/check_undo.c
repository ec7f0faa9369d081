#include <inttypes.h>

#include <jansson.h>

#include "io/checks.h"

/* Warns early: once the wrong rows are deleted, it is too late to switch undo on. */
void check_undo(findings *f, const json_t *status) {
        static const char check[] = "undo";
        const json_t *changes = json_object_get(json_object_get(status, "store"), "changes");
        if (changes == NULL)
                return;
        if (json_is_true(json_object_get(changes, "on")))
                (void) findings_add(f, check, FINDING_OK,
                                    "rqctl undo can take back what was changed from index %" PRIi64 " on",
                                    (int64_t) json_integer_value(json_object_get(changes, "oldest_index")));
        else
                finding_remedy(findings_add(f, check, FINDING_OK,
                                            "changes of rows aren't kept: rqctl undo could take back no mistake"),
                               "curl -X PUT http://ADDRESS/db/changes switches them on, for all nodes");
}
