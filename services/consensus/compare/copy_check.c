#include "compare/copy_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "compare/comparison.h"
#include "compare/divergence.h"
#include "compare/stuck.h"
#include "log/log_fields.h"
#include "node/origin.h"
#include "node/store_stream.h"
#include "snapshot/snapshot_in.h"

enum {
        RETRY_US     = 2 * 1000 * 1000, /* after the first comparison that fails to verify; doubled after each */
        DOUBLINGS    = 10,
        PAUSE_FACTOR = 4,               /* and at least this many times the duration of that comparison */
};

struct copy_check {
        bool is_running;
        uint64_t databases; /* survey.databases when the last comparison began */
        uint64_t generation; /* of this node's database at that time */
        uint64_t began_us, due_us;
        unsigned failures;  /* with the same databases */
};

/* The members with a database that can take part in a comparison, this node included. */
typedef struct survey {
        outcomes_set reachable;
        uint64_t databases;  /* changes when one of them comes, goes or restarts */
        uint64_t generation; /* this node's */
        bool is_complete;    /* no member with a database is missing */
} survey;

copy_check *copy_check_new(void) { return calloc(1, sizeof(copy_check)); }

static survey survey_members(const consensus *c, const membership *m) {
        const outcomes_table *table = divergence_outcomes(c->divergence);
        survey found = { .is_complete = true };
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                divergence_view view;
                if (m->members[i].witness)
                        continue;
                if (!divergence_view_of(c->divergence, id, &view) || view.generation == 0 ||
                    (id != c->raft_id && !peers_is_up(c->peers, id))) {
                        found.is_complete = false;
                        continue;
                }
                found.reachable |= outcomes_set_of(table, id);
                found.databases ^= view.generation;
                if (id == c->raft_id)
                        found.generation = view.generation;
        }
        return found;
}

static bool can_compare(const consensus *c) {
        return !c->stopping && !c->removed && raft_leader_of(driver_raft(c->driver)) != 0 &&
               driver_stream(c->driver)->state == STREAM_OPEN && !store_stream_misfits(c) &&
               !snapshot_receipt_is_installing(c->receipt) && !stuck_is_here(c) && !c->store_full &&
               !c->store_damaged;
}

static void log_dispute(const consensus *c) {
        const char *source = origin_name(c, c->origin);
        rq_log_event(LOG_ERR, RQ_MSG_DIVERGED,
                     "The database is an unverified copy from node \"%s\", and another node has different rows. A copy "
                     "cannot outvote it, so nothing is repaired. List the tables with rqctl consistency. Remove each "
                     "node whose rows are wrong, and only then let those nodes rejoin with empty data directories",
                     source != NULL ? source : "?");
}

static void conclude(consensus *c, uint64_t now_us) {
        copy_check *k = c->copy_check;
        const comparison_result result = comparison_result_of(c);
        if (result == COMPARISON_PENDING)
                return;
        k->is_running = false;
        if (result == COMPARISON_CONFIRMED && origin_set(c, ORIGIN_NONE) >= 0) {
                rq_log_notice("The database agrees with the other nodes, and is no longer an unverified copy");
                return;
        }
        if (result == COMPARISON_DISPUTED)
                log_dispute(c);
        const uint64_t backoff_us = (uint64_t) RETRY_US << (k->failures < DOUBLINGS ? k->failures : DOUBLINGS),
                       pause_us = PAUSE_FACTOR * (now_us - k->began_us);
        k->failures++;
        /* A member that was still catching up may answer soon, however long the comparison waited for it. */
        k->due_us = now_us + (result == COMPARISON_DISPUTED && pause_us > backoff_us ? pause_us : backoff_us);
}

static void begin(consensus *c, const survey *found, uint64_t now_us) {
        copy_check *k = c->copy_check;
        *k = (copy_check) { .is_running = true,
                            .databases = found->databases,
                            .generation = found->generation,
                            .began_us = now_us,
                            .failures = found->databases == k->databases ? k->failures : 0 };
        comparison_restart(c); /* one that is running may have begun with another database */
}

static void pass_over_unreachable(consensus *c, const membership *m) {
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != c->raft_id && !m->members[i].witness && !peers_is_up(c->peers, id))
                        comparison_pass_over(c, id);
        }
}

void copy_check_turn(consensus *c) {
        copy_check *k = c->copy_check;
        const membership *m = c->origin == ORIGIN_NONE || c->unformed ? NULL : driver_membership(c->driver, NULL);
        if (m == NULL || !can_compare(c)) {
                k->is_running = false;
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        const survey found = survey_members(c, m);
        const bool can_verify = found.generation != 0 &&
                                (found.is_complete ||
                                 outcomes_count_independent(divergence_outcomes(c->divergence), found.reachable) >= 2);
        k->is_running = k->is_running && found.generation == k->generation;
        if (!k->is_running && can_verify && (found.databases != k->databases || now_us >= k->due_us))
                begin(c, &found, now_us);
        if (!k->is_running)
                return;
        pass_over_unreachable(c, m);
        conclude(c, now_us);
}
