#include <jansson.h>

#include "io/checks.h"

/* This is no warning: a cluster may leave them off on purpose, and monitoring depends on the exit status. */
void check_foreign_keys(findings *f, const json_t *status) {
        static const char check[] = "keys";
        const json_t *store = json_object_get(status, "store"), *keys = json_object_get(store, "foreign_keys");
        const json_t *all = json_object_get(json_object_get(store, "all_databases"), "unenforced_foreign_keys");
        const long long count = json_integer_value(json_object_get(all, "count"));
        if (count > 0 && json_integer_value(json_object_get(json_object_get(store, "databases"), "count")) > 0)
                finding_remedy(findings_add(f, check, FINDING_OK,
                                            "foreign keys are declared but not enforced in %lld database%s", count,
                                            count > 1 ? "s" : ""),
                               "run rqctl status for the names, then rqctl --database NAME foreign-keys on");
        else if (json_integer_value(json_object_get(keys, "tables")) == 0)
                return;
        else if (json_is_true(json_object_get(keys, "enforced")))
                (void) findings_add(f, check, FINDING_OK, "foreign keys are enforced");
        else
                finding_remedy(findings_add(f, check, FINDING_OK, "foreign keys are declared but not enforced"),
                               "run rqctl foreign-keys on to enforce them on all nodes");
}
