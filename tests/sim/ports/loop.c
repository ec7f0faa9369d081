/* loop/loop.h in virtual time. As with libevent, a posted task runs after all input that is ready: here, after all
 * that arrives within a short delay. Tasks run in order, and those that they post follow without input in between. */
#include <stdlib.h>

#include "base/assert.h"
#include "ports/ports.h"

enum {
        PENDING_MAX = 512,
        TASKS_US    = 40,
        LATE_US     = 600 * 1000, /* see is_held_back() */
};

#define TIMER_US_MAX UINT64_C(100000000000)

typedef struct armed_timer {
        rq_timer *timer;
        uint64_t due_us; /* by the node's clock */
} armed_timer;

struct rq_loop {
        sim_node *n;
        loop_owner owner;
        rq_task *tasks[PENDING_MAX];
        armed_timer timers[PENDING_MAX];
        size_t task_count, timer_count;
        bool has_planned_tasks;
        rq_timer late;        /* queues the task that is held back, which is its argument */
        uint64_t timer_at_us; /* of the planned event, in virtual time; UINT64_MAX: none */
};

rq_loop *port_loop_new(sim_node *n, loop_owner owner) {
        rq_loop *loop = calloc(1, sizeof *loop);
        rq_assert(loop != NULL);
        loop->n = n;
        loop->owner = owner;
        loop->timer_at_us = UINT64_MAX;
        return loop;
}

/* The HTTP server would watch its listening sockets with it, but it has none here. */
struct event_base *rq_loop_base(rq_loop *loop) {
        (void) loop;
        return NULL;
}

static void enter(world *w, const rq_loop *loop) {
        if (loop->owner == LOOP_OF_GATEWAY)
                process_enter(loop->n);
        else
                node_enter(w, loop->n);
}

static void leave(world *w, const rq_loop *loop) {
        (loop->owner == LOOP_OF_GATEWAY ? process_leave : node_leave)(w, loop->n);
}

static bool is_ending(const rq_loop *loop) {
        const sim_node *n = loop->n;
        return loop->owner == LOOP_OF_GATEWAY ? n->process.dying || n->process.exits : n->dying || n->exits;
}

static bool has_ended(const rq_loop *loop) {
        return is_ending(loop) || (loop->owner == LOOP_OF_CONSENSUS && disk_is_dead(loop->n->disk));
}

static void unpost(rq_task *task);

rq_loop *port_loop_free(rq_loop *loop) {
        /* A link that was given up in the callback in which its process ended frees itself in a task. */
        while (is_ending(loop) && loop->task_count > 0) {
                rq_task *task = loop->tasks[0];
                unpost(task);
                task->run(task->arg);
        }
        rq_assert(loop->task_count == 0 && loop->timer_count == 0);
        free(loop);
        return NULL;
}

/* --- tasks ------------------------------------------------------------------ */

rq_err rq_task_init(rq_task *task, rq_loop *loop, void (*run)(void *arg), void *arg) {
        *task = (rq_task) { .loop = loop, .run = run, .arg = arg };
        return RQ_OK;
}

static void enqueue(void *arg) {
        rq_task *task = arg;
        rq_loop *loop = task->loop;
        rq_assert(loop->task_count < PENDING_MAX);
        loop->tasks[loop->task_count++] = task;
        if (loop->late.arg == task)
                loop->late = (rq_timer) {0};
}

/* The task that resets the log often waits much longer than in a real loop, so that appends arrive before it runs. */
static bool is_held_back(world *w, const rq_task *task) {
        const sim_node *n = task->loop->n;
        return !w->healed && n->consensus != NULL && task->arg == node_parts(n)->snapshot_receipt &&
               world_chance(w, 250);
}

void rq_task_post(rq_task *task) {
        world *w = world_running();
        rq_loop *loop = task->loop;
        if (task->pending)
                return;
        task->pending = true;
        if (!is_held_back(w, task)) {
                enqueue(task);
                return;
        }
        const uint64_t after_us = world_random(w, LATE_US);
        loop->n->disturbed_us = w->now_us + after_us;
        (void) rq_timer_init(&loop->late, loop, enqueue, task);
        rq_timer_set(&loop->late, after_us * w->tuning.pace);
}

static void unpost(rq_task *task) {
        rq_loop *loop = task->loop;
        size_t at = 0;
        while (loop->tasks[at] != task)
                at++;
        for (loop->task_count--; at < loop->task_count; at++)
                loop->tasks[at] = loop->tasks[at + 1];
        task->pending = false;
}

void rq_task_done(rq_task *task) {
        if (task->pending && task->loop->late.arg == task)
                rq_timer_done(&task->loop->late);
        else if (task->pending)
                unpost(task);
        *task = (rq_task) {0};
}

void port_loop_on_tasks(world *w, rq_loop *loop) {
        enter(w, loop);
        for (unsigned count = 0; loop->task_count > 0 && !has_ended(loop) && !w->failed; count++) {
                rq_task *task = loop->tasks[0];
                if (count == 100 * PENDING_MAX)
                        world_fail(w, "progress", "node %u: its tasks post each other without end", loop->n->number);
                unpost(task);
                task->run(task->arg);
        }
        loop->has_planned_tasks = false;
        leave(w, loop);
}

/* --- wake-ups: the log writer's port signals from within the process --------- */

rq_err rq_wake_init(rq_wake *wake, rq_loop *loop, void (*on_wake)(void *arg), void *arg) {
        (void) loop;
        *wake = (rq_wake) { .fd = -1, .on_wake = on_wake, .arg = arg };
        return RQ_OK;
}

void rq_wake_done(rq_wake *wake) { *wake = (rq_wake) { .fd = -1 }; }
void rq_wake_signal(rq_wake *wake) { wake->on_wake(wake->arg); }

/* --- timers: `event` points to the loop -------------------------------------- */

static rq_loop *loop_of(const rq_timer *timer) { return (rq_loop *) (void *) timer->event; }

rq_err rq_timer_init(rq_timer *timer, rq_loop *loop, void (*fire)(void *arg), void *arg) {
        *timer = (rq_timer) { .event = (void *) loop, .fire = fire, .arg = arg };
        return RQ_OK;
}

void rq_timer_cancel(rq_timer *timer) {
        rq_loop *loop = loop_of(timer);
        for (size_t i = 0; i < loop->timer_count; i++)
                if (loop->timers[i].timer == timer)
                        loop->timers[i] = loop->timers[--loop->timer_count];
}

void rq_timer_done(rq_timer *timer) {
        if (timer->event != NULL)
                rq_timer_cancel(timer);
        *timer = (rq_timer) {0};
}

void rq_timer_set(rq_timer *timer, uint64_t after_us) {
        rq_loop *loop = loop_of(timer);
        rq_timer_cancel(timer);
        rq_assert(loop->timer_count < PENDING_MAX);
        after_us = after_us < TIMER_US_MAX ? after_us : TIMER_US_MAX;
        loop->timers[loop->timer_count++] = (armed_timer) { timer, node_now_us(world_running(), loop->n) + after_us };
}

static const armed_timer *earliest(const rq_loop *loop) {
        const armed_timer *found = NULL;
        for (size_t i = 0; i < loop->timer_count; i++)
                if (found == NULL || loop->timers[i].due_us < found->due_us)
                        found = &loop->timers[i];
        return found;
}

void port_loop_on_timer(world *w, rq_loop *loop, uint64_t at_us) {
        if (at_us != loop->timer_at_us)
                return;
        loop->timer_at_us = UINT64_MAX;
        enter(w, loop);
        const armed_timer *first = earliest(loop);
        if (first != NULL && first->due_us <= node_now_us(w, loop->n)) {
                rq_timer *timer = first->timer;
                rq_timer_cancel(timer);
                timer->fire(timer->arg);
        }
        leave(w, loop);
}

/* --- planning --------------------------------------------------------------- */

void port_loop_plan(world *w, rq_loop *loop) {
        const sim_node *n = loop->n;
        const bool is_of_gateway = loop->owner == LOOP_OF_GATEWAY;
        event e = { .type = is_of_gateway ? EVENT_GATEWAY_TASKS : EVENT_TASKS, .node = (uint8_t) n->number,
                    .tag = is_of_gateway ? n->process.incarnation : n->incarnation };
        if (loop->task_count > 0 && !loop->has_planned_tasks) {
                loop->has_planned_tasks = true;
                world_plan(w, world_random(w, TASKS_US), e);
        }
        const armed_timer *first = earliest(loop);
        if (first == NULL)
                return;
        const uint64_t now_us = node_now_us(w, n), left_us = first->due_us > now_us ? first->due_us - now_us : 0;
        const uint64_t after_us = left_us * 1000000 / (n->clock_ppm * w->tuning.pace) + 1;
        if (w->now_us + after_us + 1 >= loop->timer_at_us)
                return;
        e.type = is_of_gateway ? EVENT_GATEWAY_TIMER : EVENT_TIMER;
        e.number = loop->timer_at_us = w->now_us + after_us;
        world_plan(w, after_us, e);
}
