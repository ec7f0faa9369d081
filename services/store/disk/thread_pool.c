#include "disk/thread_pool.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <time.h>

#include "base/assert.h"
#include "base/clock.h"
#include "base/condition.h"

struct thread_pool {
        thread_pool_options options;
        pthread_mutex_t mutex;
        rq_condition work, task_ended;

        /* Under the mutex. */
        rq_list ready, timed; /* timed: by rising due_us */
        pthread_t threads[THREAD_POOL_THREADS_MAX];
        uint32_t thread_count, idle_count; /* a thread that is starting counts as idle */
        uint64_t watched_us;               /* an idle thread wakes by itself at this time; UINT64_MAX: none does */
        bool quit;
};

static pool_task *task_of(rq_list *node) { return RQ_LIST_ENTRY(node, pool_task, node); }

static void make_ready(thread_pool *p, pool_task *task) {
        if (task->phase == TASK_TIMED)
                rq_list_remove(&task->node);
        task->phase = TASK_READY;
        rq_list_append(&p->ready, &task->node);
}

/* Each open database may have a timer, so the search begins at the nearer end. */
static bool is_nearer_to_first(const thread_pool *p, uint64_t due_us) {
        return !rq_list_empty(&p->timed) &&
               due_us < (task_of(p->timed.next)->due_us + task_of(p->timed.prev)->due_us) / 2;
}

static void make_timed(thread_pool *p, pool_task *task, uint32_t ms) {
        rq_list *after = &p->timed;
        task->due_us = rq_clock_mono_us() + (uint64_t) ms * 1000;
        task->phase = TASK_TIMED;
        if (is_nearer_to_first(p, task->due_us)) {
                after = after->next;
                while (task_of(after)->due_us <= task->due_us)
                        after = after->next;
        } else {
                while (after->prev != &p->timed && task_of(after->prev)->due_us > task->due_us)
                        after = after->prev;
        }
        rq_list_append(after, &task->node);
}

static bool has_unwatched_timer(const thread_pool *p) {
        return !rq_list_empty(&p->timed) && task_of(p->timed.next)->due_us < p->watched_us;
}

static void *thread_main(void *arg);

/* The loop takes signals. Only faults are handled by the thread that causes them. */
static bool add_thread(thread_pool *p) {
        static const int faults[] = { SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL };
        pthread_attr_t attributes;
        sigset_t blocked, before;
        (void) sigfillset(&blocked);
        for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
                (void) sigdelset(&blocked, faults[i]);
        (void) pthread_attr_init(&attributes);
        if (p->options.stack_bytes != 0)
                (void) pthread_attr_setstacksize(&attributes, p->options.stack_bytes);
        (void) pthread_sigmask(SIG_SETMASK, &blocked, &before);
        const bool runs = pthread_create(&p->threads[p->thread_count], &attributes, thread_main, p) == 0;
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        (void) pthread_attr_destroy(&attributes);
        p->thread_count += runs;
        p->idle_count += runs;
        return runs;
}

/* Sees to it that a thread looks at the lists. True: the caller is to signal an idle one. */
static bool needs_signal(thread_pool *p) {
        if (rq_list_empty(&p->ready) && !has_unwatched_timer(p))
                return false;
        if (p->idle_count > 0)
                return true;
        if (p->thread_count < p->options.threads_max)
                (void) add_thread(p); /* without it, the task waits for a busy thread */
        return false;
}

static void wait_for_work(thread_pool *p) {
        p->idle_count++;
        if (has_unwatched_timer(p)) {
                const uint64_t due_us = task_of(p->timed.next)->due_us;
                p->watched_us = due_us;
                (void) rq_condition_wait(&p->work, &p->mutex, due_us);
                if (p->watched_us == due_us)
                        p->watched_us = UINT64_MAX;
        } else {
                (void) rq_condition_wait(&p->work, &p->mutex, RQ_CONDITION_FOREVER);
        }
        p->idle_count--;
}

static void take_due(thread_pool *p) {
        if (rq_list_empty(&p->timed))
                return;
        const uint64_t now_us = rq_clock_mono_us();
        while (!rq_list_empty(&p->timed) && task_of(p->timed.next)->due_us <= now_us)
                make_ready(p, task_of(p->timed.next));
}

/* Leaves the mutex meanwhile. */
static void run_task(thread_pool *p, pool_task *task) {
        rq_list_remove(&task->node);
        task->phase = TASK_RUNNING;
        task->again = false;
        if (needs_signal(p))
                rq_condition_signal(&p->work);
        (void) pthread_mutex_unlock(&p->mutex);
        const uint32_t ms = task->run(task->arg);
        (void) pthread_mutex_lock(&p->mutex);
        task->phase = TASK_ASLEEP;
        if (task->stopped)
                rq_condition_broadcast(&p->task_ended);
        else if (ms == 0 || task->again)
                make_ready(p, task);
        else if (ms != POOL_TASK_SLEEP)
                make_timed(p, task, ms);
}

static void *thread_main(void *arg) {
        thread_pool *p = arg;
        (void) pthread_setname_np(pthread_self(), p->options.name);
        if (p->options.on_start != NULL)
                p->options.on_start();
        (void) pthread_mutex_lock(&p->mutex);
        p->idle_count--;
        while (!p->quit) {
                take_due(p);
                if (rq_list_empty(&p->ready))
                        wait_for_work(p);
                else
                        run_task(p, task_of(p->ready.next));
        }
        (void) pthread_mutex_unlock(&p->mutex);
        return NULL;
}

static void unlock_and_notify(thread_pool *p) {
        const bool signals = needs_signal(p);
        (void) pthread_mutex_unlock(&p->mutex);
        if (signals)
                rq_condition_signal(&p->work);
}

void pool_task_wake(pool_task *task) {
        thread_pool *p = task->pool;
        (void) pthread_mutex_lock(&p->mutex);
        if (task->phase == TASK_RUNNING)
                task->again = true;
        else if (task->phase != TASK_READY && !task->stopped)
                make_ready(p, task);
        unlock_and_notify(p);
}

void pool_task_wake_in(pool_task *task, uint32_t ms) {
        thread_pool *p = task->pool;
        (void) pthread_mutex_lock(&p->mutex);
        rq_assert(task->phase == TASK_ASLEEP && !task->stopped);
        make_timed(p, task, ms);
        unlock_and_notify(p);
}

void pool_task_stop(pool_task *task) {
        thread_pool *p = task->pool;
        if (p == NULL)
                return;
        (void) pthread_mutex_lock(&p->mutex);
        task->stopped = true;
        while (task->phase == TASK_RUNNING)
                (void) rq_condition_wait(&p->task_ended, &p->mutex, RQ_CONDITION_FOREVER);
        if (task->phase != TASK_ASLEEP)
                rq_list_remove(&task->node);
        task->phase = TASK_ASLEEP;
        (void) pthread_mutex_unlock(&p->mutex);
}

rq_err thread_pool_new(const thread_pool_options *options, thread_pool **ret_pool) {
        rq_assert(options->threads_max > 0 && options->threads_max <= THREAD_POOL_THREADS_MAX);
        thread_pool *p = calloc(1, sizeof *p);
        if (p == NULL)
                return RQ_ENOMEM;
        p->options = *options;
        p->watched_us = UINT64_MAX;
        rq_list_init(&p->ready);
        rq_list_init(&p->timed);
        (void) pthread_mutex_init(&p->mutex, NULL);
        (void) pthread_mutex_lock(&p->mutex);
        const bool runs = add_thread(p);
        (void) pthread_mutex_unlock(&p->mutex);
        if (!runs) {
                (void) thread_pool_free(p);
                return RQ_ENOMEM;
        }
        *ret_pool = p;
        return RQ_OK;
}

thread_pool *thread_pool_free(thread_pool *p) {
        if (p == NULL)
                return NULL;
        (void) pthread_mutex_lock(&p->mutex);
        rq_assert(rq_list_empty(&p->ready) && rq_list_empty(&p->timed));
        p->quit = true;
        rq_condition_broadcast(&p->work);
        (void) pthread_mutex_unlock(&p->mutex);
        for (uint32_t i = 0; i < p->thread_count; i++)
                (void) pthread_join(p->threads[i], NULL);
        (void) pthread_mutex_destroy(&p->mutex);
        free(p);
        return NULL;
}

uint32_t thread_pool_threads(thread_pool *p) {
        (void) pthread_mutex_lock(&p->mutex);
        const uint32_t count = p->thread_count;
        (void) pthread_mutex_unlock(&p->mutex);
        return count;
}

uint64_t thread_pool_cpu_ns(thread_pool *p) {
        uint64_t sum = 0;
        for (uint32_t i = 0, count = thread_pool_threads(p); i < count; i++) {
                clockid_t clock;
                struct timespec used;
                if (pthread_getcpuclockid(p->threads[i], &clock) == 0 && clock_gettime(clock, &used) == 0)
                        sum += (uint64_t) used.tv_sec * 1000000000 + (uint64_t) used.tv_nsec;
        }
        return sum;
}
