#include "change_readers/change_plans.h"

#include <stdlib.h>

#include "base/list.h"
#include "disk/damage.h"
#include "undo/planner.h"

enum {
        PLANS_MAX    = 32, /* RESOURCE_LOADS with its reserve, and as many that are being cancelled */
        PREVIEWS_MAX = 8,  /* counted apart, so that they never keep an undo from running */
};

typedef struct plan {
        rq_list node;
        const ipc_link *link; /* NULL: it is cancelled */
        uint64_t request_id;
        const database *database;
        change_log *branch;
        planner *planner;
        bool in_use, finishes, is_damaged, is_preview;
        planner_state state;
} plan;

void change_plans_init(change_plans *plans) { rq_list_init(&plans->all); }

static void plan_free(plan *p) {
        rq_list_remove(&p->node);
        (void) planner_free(p->planner);
        (void) change_log_free(p->branch);
        free(p);
}

/* NULL: there are too many, or memory is short. */
static plan *plan_new(change_plans *plans, database *d, const Rq__ChangesRead *m, uint64_t branch_base,
                      change_log *branch) {
        size_t count = 0;
        for (rq_list *at = plans->all.next; at != &plans->all; at = at->next)
                count += RQ_LIST_ENTRY(at, plan, node)->is_preview == (bool) m->preview;
        plan *p = count < (m->preview ? PREVIEWS_MAX : PLANS_MAX) ? calloc(1, sizeof *p) : NULL;
        if (p == NULL)
                return NULL;
        rq_list_append(&plans->all, &p->node);
        p->database = d;
        p->is_preview = m->preview;
        p->branch = branch != NULL ? change_log_hold(branch) : NULL;
        p->planner = planner_new(&(planner_request) {
                .files = d->files, .database = database_changes(d),
                .branch = branch, .first = m->from_index,
                .last = branch != NULL && m->last_index == 0 ? change_log_span_get(branch).newest : m->last_index,
                .branch_id = rq_bytes_of(m->branch.data, m->branch.len), .branch_base = branch_base,
                .is_strict = m->strict, .is_forced = m->force, .is_preview = m->preview,
                .foreign_keys = applier_foreign_keys(d->applier),
        });
        if (p->planner != NULL)
                return p;
        plan_free(p);
        return NULL;
}

static plan *find(change_plans *plans, const ipc_link *link, uint64_t request_id) {
        for (rq_list *at = plans->all.next; at != &plans->all; at = at->next) {
                plan *p = RQ_LIST_ENTRY(at, plan, node);
                if (p->link == link && p->request_id == request_id)
                        return p;
        }
        return NULL;
}

static bool step(change_ask *ask) {
        plan *p = ask->step_arg;
        if (p == NULL)
                return true;
        (void) damage_was_met(true);
        p->state = planner_step(p->planner, &ask->filter, p->finishes, &ask->lines);
        p->is_damaged = damage_was_met(true);
        if (p->is_damaged)
                p->state = PLANNER_RETRY;
        if (p->state > PLANNER_FINISHED)
                ask->lines.size = 0;
        return true;
}

void change_plans_ask(change_plans *plans, database *d, const ipc_link *link, uint64_t request_id,
                      const Rq__ChangesRead *message, uint64_t branch_base, change_ask *ask) {
        plan *p = find(plans, link, request_id);
        ask->form = CHANGES_BY_STEP;
        ask->step = step;
        if (p == NULL && message->form == RQ__CHANGES_READ__FORM__PLAN_BEGIN &&
            (!ask->of_branch || ask->branch != NULL))
                p = plan_new(plans, d, message, branch_base, ask->branch);
        if (p == NULL || p->in_use || p->database != d)
                return;
        p->link = link;
        p->request_id = request_id;
        p->in_use = true;
        p->finishes = message->form == RQ__CHANGES_READ__FORM__PLAN_FINISH;
        p->state = PLANNER_RETRY; /* unless the thread gets to it */
        ask->step_arg = p;
}

void change_plans_answer(const change_ask *ask, Rq__Changes *response) {
        static const Rq__Changes__Outcome outcomes[] = {
                [PLANNER_WORKING]       = RQ__CHANGES__OUTCOME__PLAN_PART,
                [PLANNER_CAUGHT_UP]     = RQ__CHANGES__OUTCOME__PLAN_CAUGHT_UP,
                [PLANNER_FINISHED]      = RQ__CHANGES__OUTCOME__PLAN_FINISHED,
                [PLANNER_GONE]          = RQ__CHANGES__OUTCOME__GONE,
                [PLANNER_BASE_GONE]     = RQ__CHANGES__OUTCOME__BASE_GONE,
                [PLANNER_REPLACED]      = RQ__CHANGES__OUTCOME__REPLACED,
                [PLANNER_BRANCH_SCHEMA] = RQ__CHANGES__OUTCOME__BRANCH_SCHEMA,
                [PLANNER_TOO_MANY]      = RQ__CHANGES__OUTCOME__TOO_MANY,
                [PLANNER_RETRY]         = RQ__CHANGES__OUTCOME__RETRY,
        };
        const plan *p = ask->step_arg;
        response->outcome = ask->answer == CHANGES_OFF ? RQ__CHANGES__OUTCOME__OFF
                            : p != NULL                ? outcomes[p->state]
                                                       : RQ__CHANGES__OUTCOME__RETRY;
        response->damaged = p != NULL && p->is_damaged;
        response->next_index = p != NULL ? planner_index(p->planner) : 0;
        response->growth_bytes = p != NULL ? planner_growth_bytes(p->planner) : 0;
}

void change_plans_release(change_ask *ask) {
        plan *p = ask->step_arg;
        if (p == NULL)
                return;
        p->in_use = false;
        if (p->link == NULL || p->state >= PLANNER_FINISHED)
                plan_free(p);
}

static void cancel(plan *p) {
        p->link = NULL;
        if (!p->in_use)
                plan_free(p);
}

void change_plans_cancel(change_plans *plans, const ipc_link *link, uint64_t request_id) {
        plan *p = find(plans, link, request_id);
        if (p != NULL)
                cancel(p);
}

static void cancel_those_of(change_plans *plans, const ipc_link *link, const database *d) {
        for (rq_list *at = plans->all.next, *next; at != &plans->all; at = next) {
                plan *p = RQ_LIST_ENTRY(at, plan, node);
                next = at->next;
                if (link != NULL ? p->link == link : p->database == d)
                        cancel(p);
        }
}

void change_plans_link_down(change_plans *plans, const ipc_link *link) { cancel_those_of(plans, link, NULL); }
void change_plans_cancel_all(change_plans *plans, const database *d) { cancel_those_of(plans, NULL, d); }

bool change_plans_exist(const change_plans *plans, const database *d) {
        for (rq_list *at = plans->all.next; at != &plans->all; at = at->next)
                if (RQ_LIST_ENTRY(at, plan, node)->database == d)
                        return true;
        return false;
}
