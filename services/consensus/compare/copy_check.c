#include "compare/copy_check.h"

#include <inttypes.h>

#include "base/assert.h"
#include "base/clock.h"
#include "context/origin.h"
#include "context/store_stream.h"
#include "log/log_fields.h"

enum {
        RETRY_US     = 2 * 1000 * 1000, /* after the first comparison that fails to verify; doubled after each */
        DOUBLINGS    = 10,
        PAUSE_FACTOR = 4,               /* and at least this many times the duration of that comparison */
};

struct copy_check {
        node_context *node;
        struct comparison *comparison;
        const struct divergence *divergence;
        const struct snapshot_receipt *snapshot_receipt;
        const struct stuck *stuck;

        bool is_in_round, is_disputed;
        bool is_running;      /* a comparison */
        comparison_scope scope;
        report_database copy; /* that is being compared, with COMPARISON_OF_ONE */
        uint64_t next_copy;   /* the lowest number that this round has yet to compare */
        uint64_t databases; /* survey.databases when the last round began */
        uint64_t generation; /* of this node's database at that time */
        uint64_t began_us, due_us;
        unsigned failures;  /* with the same databases */
};

/* The members with a database that can take part in a comparison, this node included. */
typedef struct survey {
        outcomes_set reachable, reachable_voters;
        uint64_t databases;  /* changes when one of them comes, goes or restarts */
        uint64_t generation; /* this node's */
        bool is_complete;    /* no member with a database is missing */
} survey;

static survey survey_members(const struct copy_check *k, const membership *m) {
        const outcomes_table *table = divergence_outcomes(k->divergence);
        survey found = { .is_complete = true };
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                divergence_view view;
                if (m->members[i].witness || comparison_ignores(k->node, id))
                        continue;
                if (!divergence_view_of(k->divergence, id, &view) || view.generation == 0 ||
                    (id != k->node->raft_id && !peers_is_up(k->node->peers, id))) {
                        found.is_complete = false;
                        continue;
                }
                found.reachable |= outcomes_set_of(table, id);
                found.reachable_voters |= m->members[i].voter ? outcomes_set_of(table, id) : 0;
                found.databases += view.generation;
                if (id == k->node->raft_id)
                        found.generation = view.generation;
        }
        return found;
}

static bool can_compare(const struct copy_check *k) {
        return !node_is_stopping(k->node) && !node_is_removed(k->node) && node_leader(k->node) != 0 &&
               driver_stream(k->node->driver)->state == STREAM_OPEN && !store_stream_misfits(k->node) &&
               !snapshot_receipt_is_installing(k->snapshot_receipt) && !stuck_is_here(k->stuck) &&
               !k->node->store.full && !k->node->store.damaged && node_store_link(k->node) != NULL;
}

static void log_dispute(const node_context *node) {
        const char *source = origin_name(node, node->store.origin);
        rq_log_event(LOG_ERR, RQ_MSG_DIVERGED,
                     "The database is an unverified copy from node \"%s\", and another node has different rows. A copy "
                     "cannot outvote it, so nothing is repaired. List the tables with rqctl consistency. Remove each "
                     "node whose rows are wrong, and only then let those nodes rejoin with empty data directories",
                     source != NULL ? source : "?");
}

static void log_disputed_copy(const node_context *node, const report_database *copy) {
        rq_log_event(LOG_ERR, RQ_MSG_DIVERGED,
                     "The database with ID %" PRIu64 " was repaired from node \"%s\", and another node has different "
                     "rows. A copy cannot outvote it, so nothing more is repaired. List the tables with rqctl "
                     "consistency. Remove each node whose rows are wrong, and only then let those nodes rejoin with "
                     "empty data directories", copy->database, node_member_name(node, copy->source));
}

/* If the message is lost, the store keeps listing the copy, and it is compared again. */
static void confirm_copy(const node_context *node, const report_database *copy) {
        Rq__RepairedCopy body = RQ__REPAIRED_COPY__INIT;
        uint8_t packed[48];
        body.database = copy->database;
        body.source = copy->source;
        body.index = copy->index;
        rq_assert(rq__repaired_copy__get_packed_size(&body) <= sizeof packed);
        const size_t size = rq__repaired_copy__pack(&body, packed);
        (void) ipc_link_send(node_store_link(node), IPC_COPY_CONFIRMED, 0, rq_bytes_of(packed, size), (rq_bytes) {0});
}

/* A round compares all databases at once, or each repaired copy and suspected fork in turn. */
static void end_round(struct copy_check *k, uint64_t now_us) {
        const uint64_t backoff_us = (uint64_t) RETRY_US << (k->failures < DOUBLINGS ? k->failures : DOUBLINGS),
                       pause_us = PAUSE_FACTOR * (now_us - k->began_us);
        k->failures++;
        k->is_in_round = false;
        /* A member that was still catching up may answer soon, however long the comparison waited for it. */
        k->due_us = now_us + (k->is_disputed && pause_us > backoff_us ? pause_us : backoff_us);
}

static void conclude(struct copy_check *k, uint64_t now_us) {
        const comparison_result result = comparison_result_of(k->comparison, k->scope);
        if (result == COMPARISON_PENDING)
                return;
        k->is_running = false;
        node_wake(k->node);
        k->is_disputed |= result == COMPARISON_DISPUTED;
        if (k->scope == COMPARISON_OF_ONE) {
                if (result == COMPARISON_CONFIRMED)
                        confirm_copy(k->node, &k->copy);
                else if (result == COMPARISON_DISPUTED && !k->copy.is_suspected) /* divergence.h reports a fork */
                        log_disputed_copy(k->node, &k->copy);
        } else if (result == COMPARISON_CONFIRMED && origin_set(k->node, ORIGIN_NONE) >= 0) {
                rq_log_notice("The database agrees with the other nodes, and is no longer an unverified copy");
        } else {
                if (result == COMPARISON_DISPUTED)
                        log_dispute(k->node);
                end_round(k, now_us);
        }
}

static void begin_round(struct copy_check *k, const survey *found, uint64_t now_us) {
        rq_assert(!k->is_running && found->generation != 0);
        if (found->databases != k->databases)
                k->failures = 0;
        k->is_in_round = true;
        k->is_disputed = false;
        k->next_copy = 0;
        k->databases = found->databases;
        k->generation = found->generation;
        k->began_us = now_us;
        k->due_us = 0;
}

static bool can_verify(const struct copy_check *k, const survey *found, uint64_t database) {
        return found->is_complete ||
               outcomes_count_independent(divergence_outcomes(k->divergence), found->reachable, database) >= 2;
}

static bool has_third_member(const node_context *node, const membership *m, raft_id source) {
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != node->raft_id && id != source && !m->members[i].witness && !comparison_ignores(node, id))
                        return true;
        }
        return false;
}

static void compare_all(struct copy_check *k) {
        k->is_running = true;
        k->scope = COMPARISON_OF_ALL;
        k->copy = (report_database) {0};
        comparison_restart(k->comparison); /* one that is running may have begun with another database */
}

/* The comparison's entries are proposed now, so they follow the index of the copy. */
static void compare_next_copy(struct copy_check *k, const membership *m, const survey *found, uint64_t now_us) {
        const report_database *copy;
        while ((copy = repair_report_next_unconfirmed(&k->node->store.report, k->next_copy)) != NULL) {
                k->next_copy = copy->database + 1;
                if (!has_third_member(k->node, m, copy->source)) {
                        confirm_copy(k->node, copy);
                } else if (copy->state == REPORT_RUNNING && can_verify(k, found, copy->database)) {
                        k->is_running = true;
                        k->scope = COMPARISON_OF_ONE;
                        k->copy = *copy;
                        comparison_restart_one(k->comparison, copy->database);
                        return;
                }
        }
        end_round(k, now_us);
}

/* A read replica may have a slow link, so it is awaited only if the voters lack a second lineage. */
static void pass_over_others(struct copy_check *k, const membership *m, const survey *found) {
        const bool needs_replicas = outcomes_count_independent(divergence_outcomes(k->divergence),
                                                               found->reachable_voters, k->copy.database) < 2;
        for (uint32_t i = 0; i < m->count; i++) {
                const raft_id id = membership_raft_id(&m->members[i].disk_uuid);
                if (id != k->node->raft_id && !m->members[i].witness &&
                    (!peers_is_up(k->node->peers, id) || (m->members[i].stays && !needs_replicas)))
                        comparison_pass_over(k->comparison, k->scope, id);
        }
}

static void step(void *arg) {
        struct copy_check *k = arg;
        const bool is_all = k->node->store.origin != ORIGIN_NONE;
        const bool has_work = is_all || repair_report_next_unconfirmed(&k->node->store.report, 0) != NULL;
        const membership *m = has_work && !node_is_unformed(k->node) ? node_members(k->node) : NULL;
        if (m == NULL || !can_compare(k)) {
                k->is_running = k->is_in_round = false;
                return;
        }
        const uint64_t now_us = rq_clock_mono_us();
        const survey found = survey_members(k, m);
        if (found.generation != k->generation)
                k->is_running = k->is_in_round = false;
        if (!k->is_in_round && found.generation != 0 && (found.databases != k->databases || now_us >= k->due_us) &&
            (!is_all || can_verify(k, &found, DEFAULT_DATABASE)))
                begin_round(k, &found, now_us);
        if (k->is_in_round && !k->is_running && is_all)
                compare_all(k);
        else if (k->is_in_round && !k->is_running)
                compare_next_copy(k, m, &found, now_us);
        if (!k->is_running)
                return;
        pass_over_others(k, m, &found);
        conclude(k, now_us);
}

rq_err copy_check_init(struct copy_check *k, node_context *node, struct comparison *comparison,
                       const struct divergence *divergence, const struct snapshot_receipt *snapshot_receipt,
                       const struct stuck *stuck) {
        k->node = node;
        k->comparison = comparison;
        k->divergence = divergence;
        k->snapshot_receipt = snapshot_receipt;
        k->stuck = stuck;
        return RQ_OK;
}

const part copy_check_part = { .size = sizeof(struct copy_check), .step = step };
