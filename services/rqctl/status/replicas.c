#include "status/replicas.h"

enum { BUDGET_MS = 2000, TIMEOUT_MS_MIN = 100 };

/* A leader before 0.7 doesn't say whether a member without a vote is about to get one. */
bool replica_is(const json_value *node, const json_value *seen) {
        const json_value *says = json_member(seen, "read_replica");
        if (says != NULL)
                return document_is_true(says);
        return !document_is_true(json_member(node, "voter")) && !document_is_true(json_member(node, "witness"));
}

replica_state replica_state_of(const json_value *node, const json_value *seen) {
        if (!document_is_true(json_member(seen != NULL ? seen : node, "reachable")))
                return REPLICA_OFFLINE;
        if (json_member(seen, "read_replica") == NULL)
                return REPLICA_UNKNOWN;
        return document_is_true(json_member(seen, "lagging")) ? REPLICA_LAGGING : REPLICA_CURRENT;
}

const char *replica_state_text(replica_state state) {
        static const char *const texts[] = { [REPLICA_CURRENT] = "current", [REPLICA_LAGGING] = "lagging",
                                             [REPLICA_OFFLINE] = "offline", [REPLICA_UNKNOWN] = "reachable" };
        return texts[state];
}

unsigned replicas_timeout_ms(const replicas *r, const json_value *seen, replica_state state) {
        const uint64_t spent_ms = r->spent_us / 1000;
        const bool is_metered = json_member(seen, "contact_interval_us") != NULL;
        if (state == REPLICA_OFFLINE || is_metered || spent_ms + TIMEOUT_MS_MIN > BUDGET_MS)
                return 0;
        return (unsigned) (BUDGET_MS - spent_ms);
}

void replicas_show(const replicas *r, FILE *out) {
        if (r->omitted > 0)
                (void) fprintf(out, "Read replicas without a problem are not listed: %zu of %zu (rqctl nodes lists "
                                    "all).\n", r->omitted, r->count);
        if (r->unasked > 0)
                (void) fprintf(out, "Read replicas known only through the leader: %zu. Their HTTP ports are slow or "
                                    "unreachable, or their links are metered.\n", r->unasked);
}
