#include <jansson.h>

#include "io/checks.h"

/* This is no warning: a cluster may leave them off on purpose, and monitoring depends on the exit status. */
void check_foreign_keys(findings *f, const json_t *status) {
        static const char check[] = "keys";
        const json_t *keys = json_object_get(json_object_get(status, "store"), "foreign_keys");
        const json_t *named = json_object_get(json_object_get(status, "store"), "databases");
        const bool has_named = json_integer_value(json_object_get(named, "count")) > 0;
        const char *where = has_named ? " in the default database" : ""; /* the status covers no other */
        if (json_integer_value(json_object_get(keys, "tables")) == 0)
                return;
        if (json_is_true(json_object_get(keys, "enforced")))
                (void) findings_add(f, check, FINDING_OK, "foreign keys are enforced%s", where);
        else
                finding_remedy(findings_add(f, check, FINDING_OK, "foreign keys are declared but not enforced%s",
                                            where),
                               "run rqctl %sforeign-keys on to enforce them on all nodes",
                               has_named ? "--database default " : "");
}
