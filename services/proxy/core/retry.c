#include "core/retry.h"

static bool has_effect(const retry *r) { return !r->only_reads && r->mode != RETRY_READ && r->mode != RETRY_LOOKUP; }
static bool is_repeatable(const retry *r) { return r->mode != RETRY_ONCE && r->mode != RETRY_LOOKUP; }

/* Whether this attempt had no effect, and another node may do better than a later attempt at this one. */
static bool is_wrong_node(const retry *r, const attempt_result *a) {
        if (a->error == ERROR_UPGRADE_PENDING || a->error == ERROR_DISK_FULL ||
            (a->error == ERROR_OVERLOADED && r->needs_slot))
                return a->status >= 500 && is_repeatable(r);
        if ((a->status == 503 && a->error == ERROR_DATABASE_DAMAGED) || (a->status == 410 && a->error == ERROR_GONE))
                return !r->needs_state; /* other nodes have their own files, and their own history */
        return a->status == 421 || (r->searches && a->status == 404) || (r->is_stream && a->status == 410);
}

/* Whether this attempt had no effect, and a later one may succeed. */
static bool is_transient(const retry *r, const attempt_result *a) {
        if (r->is_stream && a->status == 200) /* a 503 in the form that makes a browser reconnect */
                return true;
        if (a->error == ERROR_WRONG_EPOCH)
                return a->status == 409 && a->has_own_epoch;
        if (!is_repeatable(r))
                return r->mode == RETRY_ONCE && a->status == 503 &&
                       (a->error == ERROR_STOPPING ? !r->is_bound : a->error == ERROR_OVERLOADED && r->is_ending);
        if (a->error == ERROR_NONE)
                return a->status == 503;
        if (a->error == ERROR_DATABASE_DAMAGED)
                return false;
        return (a->status == 503 || r->is_stream) && error_code_effect(a->error) == EFFECT_RETRY &&
               a->error != ERROR_RATE_LIMITED;
}

/* Whether this attempt may have taken effect, and a later one would find out. */
static bool is_inconclusive(const attempt_result *a) {
        if (a->error == ERROR_OUTCOME_UNKNOWN || a->error == ERROR_SUPERSEDED)
                return a->status != 408; /* which means that the write is still in the node's queue */
        if (a->error == ERROR_RESULT_LOST)
                return a->status == 500; /* otherwise the idempotency record says so */
        return a->error == ERROR_NONE && (a->status == 502 || a->status == 504);
}

/* Whether the response says only that this attempt did nothing, and an earlier one might have been accepted. */
static bool says_nothing_of_others(const attempt_result *a) {
        if (a->error == ERROR_NOT_COMMITTED)
                return false;
        return a->status == 401 || a->status == 403 || a->status == 408 || a->status == 421 || a->status == 429 ||
               a->status > 500 || a->error == ERROR_WRONG_EPOCH || a->error == ERROR_CANCELED;
}

/* Whether the node that holds the request's state was replaced under the same address, or cannot be asked. */
static bool has_lost_its_node(const retry *r, const attempt_result *a, const roster *nodes) {
        return r->is_pinned && a->status == 421 && (r->is_bound || (roster_all(nodes) & ~r->refused) != 0);
}

static retry_verdict judge_response(retry *r, int slot, const attempt_result *a, const roster *nodes) {
        if (a->error == ERROR_DEADLINE_PASSED) {
                r->is_uncertain |= !r->only_reads;
                return RETRY_GIVE_UP;
        }
        if (a->is_spent)
                return RETRY_DELIVER;
        if (is_wrong_node(r, a)) {
                r->refused |= UINT64_C(1) << slot;
                /* While the outcome is unknown, the node that knows it may come back. */
                const bool waits = r->is_uncertain && a->status != 410;
                /* After an election, a damaged node may be the first one that passes a probe. */
                const slot_set others = a->error == ERROR_DATABASE_DAMAGED ? roster_candidates(nodes)
                                                                           : roster_usable(nodes);
                if (!r->is_bound && ((others & ~r->refused) != 0 || waits))
                        return RETRY_AGAIN;
                if (has_lost_its_node(r, a, nodes))
                        return RETRY_GIVE_UP;
        } else if (is_transient(r, a)) {
                return RETRY_AGAIN;
        } else if (is_repeatable(r) && is_inconclusive(a)) {
                r->is_uncertain |= has_effect(r);
                return RETRY_AGAIN;
        }
        return r->is_uncertain && says_nothing_of_others(a) ? RETRY_GIVE_UP : RETRY_DELIVER;
}

retry_verdict retry_judge(retry *r, int slot, const attempt_result *result, const roster *nodes) {
        r->tried |= UINT64_C(1) << slot;
        if (result->end == ATTEMPT_RESPONDED)
                return judge_response(r, slot, result, nodes);
        if (result->end == ATTEMPT_NOT_SENT)
                return RETRY_AGAIN;
        r->is_uncertain |= has_effect(r);
        if (result->is_spent)
                return RETRY_GIVE_UP;
        return r->mode == RETRY_ONCE || ++r->losses == RETRY_LOSSES_MAX ? RETRY_GIVE_UP : RETRY_AGAIN;
}

uint32_t retry_pause(retry *r) {
        r->tried = r->refused = 0;
        r->pause_us = r->pause_us == 0 ? RETRY_PAUSE_MIN_US : r->pause_us * 2;
        if (r->pause_us > RETRY_PAUSE_MAX_US)
                r->pause_us = RETRY_PAUSE_MAX_US;
        return r->pause_us;
}
