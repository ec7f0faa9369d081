#include "core/preference.h"

#include <stddef.h>

static bool is_healthy(voter_fitness fitness) { return fitness == VOTER_FIT || fitness == VOTER_BEHIND; }

void preference_observe(preference_voter *v, voter_fitness fitness, uint64_t now_us) {
        v->fitness = fitness;
        if (!is_healthy(fitness))
                v->healthy_since_us = 0;
        else if (v->healthy_since_us == 0)
                v->healthy_since_us = now_us;
}

static bool is_better(const preference_voter *a, const preference_voter *b) {
        if (is_healthy(a->fitness) != is_healthy(b->fitness))
                return is_healthy(a->fitness);
        if (a->priority != b->priority)
                return a->priority > b->priority;
        if ((a->fitness == VOTER_FIT) != (b->fitness == VOTER_FIT))
                return a->fitness == VOTER_FIT;
        return a->healthy_since_us < b->healthy_since_us;
}

/* A lesser voter is not chosen just because it has settled earlier: leadership would move twice. */
preference_decision preference_decide(const preference_facts *f) {
        const preference_voter *best = NULL;
        for (const preference_voter *v = f->voters; v < f->voters + f->voter_count; v++)
                if (v->priority > f->own_priority && (best == NULL || is_better(v, best)))
                        best = v;
        if (best == NULL)
                return (preference_decision) { .verdict = PREFERENCE_NONE };
        const uint32_t doublings =
                f->recent_returns < PREFERENCE_DOUBLINGS_MAX ? f->recent_returns : PREFERENCE_DOUBLINGS_MAX;
        const uint64_t settled_us = best->healthy_since_us + ((uint64_t) PREFERENCE_STABLE_US << doublings);
        const preference_verdict verdict = f->is_pinned                   ? PREFERENCE_PINNED
                                           : f->is_upgrading              ? PREFERENCE_UPGRADING
                                           : best->fitness != VOTER_FIT   ? PREFERENCE_UNFIT
                                           : f->now_us < settled_us       ? PREFERENCE_SETTLING
                                           : f->changes_members           ? PREFERENCE_MEMBERS_CHANGE
                                           : f->now_us < f->busy_until_us ? PREFERENCE_BUSY
                                                                          : PREFERENCE_RETURN;
        return (preference_decision) { verdict, *best, verdict == PREFERENCE_SETTLING ? settled_us - f->now_us : 0 };
}

raft_id preference_successor(const preference_voter *voters, uint32_t count) {
        const preference_voter *best = NULL;
        for (const preference_voter *v = voters; v < voters + count; v++)
                if (v->priority > 0 && v->fitness == VOTER_FIT && (best == NULL || is_better(v, best)))
                        best = v;
        return best != NULL ? best->id : 0;
}

static const char *fitness_text(voter_fitness fitness) {
        switch (fitness) {
        case VOTER_FIT: break;
        case VOTER_SILENT: return "it does not respond";
        case VOTER_BEHIND: return "it has not caught up";
        case VOTER_DRAINED: return "it is drained or stopping";
        case VOTER_NO_GATEWAY: return "its gateway does not respond";
        case VOTER_BAD_STORE: return "its database is unavailable, damaged or different";
        case VOTER_BAD_LOG: return "its log cannot be read or written";
        case VOTER_DISK_FULL: return "its disk is full";
        case VOTER_CLOCK_OFF: return "its clock is wrong";
        case VOTER_ISOLATED: return "it cannot reach a majority of the voters";
        case VOTER_AFTER_FAULT: return "it gave up leadership because of a fault in the last five minutes";
        }
        return "it reports a problem"; /* of a later version */
}

const char *preference_reason(const preference_decision *d) {
        switch (d->verdict) {
        case PREFERENCE_NONE: break;
        case PREFERENCE_PINNED: return "leadership was transferred manually";
        case PREFERENCE_UPGRADING: return "a member runs a version before 0.7";
        case PREFERENCE_UNFIT: return fitness_text(d->voter.fitness);
        case PREFERENCE_SETTLING: return "it has not been healthy for long enough";
        case PREFERENCE_MEMBERS_CHANGE: return "a membership change is in progress";
        case PREFERENCE_BUSY: return "transactions are still open";
        case PREFERENCE_RETURN: return "the transfer is in progress";
        }
        return "";
}
