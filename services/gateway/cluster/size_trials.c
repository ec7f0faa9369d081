#include "cluster/size_trials.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "cluster/backend.h"
#include "cluster/backend_messages.h"
#include "size_limit.h"

/* The writes of one database, in the order of their arrival. Only the first one is active. */
typedef struct trial_queue {
        rq_list node, trials;
        uint64_t database;
} trial_queue;

typedef struct size_trial {
        rq_list node;
        exchange *write;
        exchange *step; /* at the store; NULL: not yet, or no longer */
        bool has_started;
        trial_done *done;
} size_trial;

typedef struct size_trials {
        rq_list queues;
        rq_task advance;
} size_trials;

static void refuse(exchange *write, trial_done *done, failure_reason reason) {
        const char *text = reason == FAILED_DATABASE_FULL      ? SIZE_LIMIT_EXCEEDED_TEXT
                           : reason == FAILED_DATABASE_DAMAGED ? "the database is damaged on this node"
                                                               : TRIAL_UNFINISHED_TEXT;
        if (write->state == EX_HELD)
                exchange_end_wait(write);
        done(write, &(failure) { .outcome = FAILED_REFUSED, .reason = reason, .text = rq_bytes_text(text) });
}

static void on_deadline(exchange *write) { refuse(write, write->op->trial->done, FAILED_TIMEOUT); }
static const exchange_wait for_trial = { .on_deadline = on_deadline };

static void on_step_done(exchange *step, unsigned status, rq_bytes answer) {
        size_trial *t = *(size_trial **) exchange_own(step);
        const operation_outcome *outcome = &step->op->outcome;
        const bool has_passed = status == 200 && outcome->status.transaction == TX_PREPARED,
                   is_transient = status == 503 || status == 504 || outcome->reason == FAILED_TIMEOUT,
                   is_damaged = status != 200 && outcome->reason == FAILED_DATABASE_DAMAGED;
        (void) answer;
        t->step = NULL;
        exchange_free(step);
        if (has_passed) {
                t->write->op->passed_trial = true;
                exchange_end_wait(t->write);
                t->done(t->write, NULL);
        } else if (is_damaged) {
                refuse(t->write, t->done, FAILED_DATABASE_DAMAGED);
        } else if (status == 200 || !is_transient) {
                refuse(t->write, t->done, FAILED_DATABASE_FULL);
        } else {
                refuse(t->write, t->done, exchange_time_left_us(t->write) == 0 ? FAILED_TIMEOUT : FAILED_OTHER);
        }
}

static void start(size_trial *t) {
        exchange *write = t->write, *step = exchange_open_internal(write->gw, exchange_time_left_us(write));
        t->has_started = true;
        t->step = step;
        if (step == NULL || backend_put_entry(write, &operation_prepare(step)->more) < 0) {
                refuse(write, t->done, FAILED_OTHER);
                return;
        }
        *(size_trial **) exchange_own(step) = t;
        step->params.database = write->params.database;
        step->params.transaction = write->op->request.send != NULL; /* a load may run on where its trial has failed */
        operation_request *request = operation_prepare(step);
        request->kind = EXCHANGE_OWN;
        /* A node that lags would miss freed pages, and the idempotency record of a write that is being retried. */
        operation_read_committed(step, READ_LINEARIZABLE);
        request->interactive = (message_interactive) { .step = STEP_TRIAL,
                                                       .step_budget = write->gw->config->write_step_budget };
        backend_start_call(step, on_step_done);
}

/* Only this function frees a queue, since a trial may end within start(). */
static void advance(void *arg) {
        size_trials *all = arg;
        for (rq_list *at = all->queues.next, *next; at != &all->queues; at = next) {
                trial_queue *q = RQ_LIST_ENTRY(at, trial_queue, node);
                next = at->next;
                if (rq_list_empty(&q->trials)) {
                        rq_list_remove(&q->node);
                        free(q);
                } else if (!RQ_LIST_ENTRY(q->trials.next, size_trial, node)->has_started) {
                        start(RQ_LIST_ENTRY(q->trials.next, size_trial, node));
                }
        }
}

/* NULL: out of memory. */
static trial_queue *queue_of(size_trials *all, uint64_t database) {
        for (rq_list *at = all->queues.next; at != &all->queues; at = at->next)
                if (RQ_LIST_ENTRY(at, trial_queue, node)->database == database)
                        return RQ_LIST_ENTRY(at, trial_queue, node);
        trial_queue *q = calloc(1, sizeof *q);
        if (q == NULL)
                return NULL;
        q->database = database;
        rq_list_init(&q->trials);
        rq_list_append(&all->queues, &q->node);
        return q;
}

void size_trials_enter(exchange *ex, trial_done *done) {
        size_trials *all = ex->gw->trials;
        trial_queue *q = queue_of(all, ex->params.database);
        size_trial *t = q != NULL ? malloc(sizeof *t) : NULL;
        rq_task_post(&all->advance);
        if (t == NULL) {
                refuse(ex, done, FAILED_OVERLOADED);
                return;
        }
        *t = (size_trial) { .write = ex, .done = done };
        rq_list_append(&q->trials, &t->node);
        ex->op->trial = t;
        exchange_hold(ex, &for_trial, exchange_time_left_us(ex));
}

void size_trials_remove(exchange *ex) {
        size_trial *t = RQ_TAKE(ex->op->trial, NULL);
        if (t->step != NULL)
                backend_on_gone(t->step);
        rq_list_remove(&t->node);
        free(t);
        rq_task_post(&ex->gw->trials->advance);
}

rq_err size_trials_init(gateway *gw) {
        size_trials *all = gw->trials = calloc(1, sizeof *all);
        if (all == NULL)
                return RQ_ENOMEM;
        rq_list_init(&all->queues);
        return rq_task_init(&all->advance, gw->loop, advance, all);
}

/* The exchanges are freed with their pool. */
void size_trials_done(gateway *gw) {
        size_trials *all = RQ_TAKE(gw->trials, NULL);
        if (all == NULL)
                return;
        for (rq_list *at = all->queues.next, *next; at != &all->queues; at = next) {
                trial_queue *q = RQ_LIST_ENTRY(at, trial_queue, node);
                next = at->next;
                for (rq_list *one = q->trials.next, *later; one != &q->trials; one = later) {
                        size_trial *t = RQ_LIST_ENTRY(one, size_trial, node);
                        later = one->next;
                        t->write->op->trial = NULL;
                        free(t);
                }
                free(q);
        }
        rq_task_done(&all->advance);
        free(all);
}
