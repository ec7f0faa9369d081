#include "restore/fetch_thread.h"

#include <pthread.h>
#include <stdlib.h>

#include "base/cleanup.h"

struct fetch_thread {
        fetch_source source;
        const char *path;
        fetch_wish wish;
        void (*on_done)(void *arg, const fetch_result *result);
        void *arg;
        rq_wake done;
        rq_timer limit;
        pthread_t thread;
        bool running;
        atomic_bool stop;
        bool late;
        /* The thread's, until it has signalled done. */
        rq_err error;
        char *key;
        fetched fetched;
        rq_buf warning, problem;
};

static rq_err choose(fetch_thread *t) {
        RQ_CLEANUP(inventory_done) inventory all = {0};
        backup_choice choice;
        rq_err r = inventory_read(&all, &t->source, &t->problem);
        if (r >= 0)
                r = backup_choose(&all, t->wish.choice, &choice, &t->warning, &t->problem);
        if (r < 0)
                return r;
        if (all.list_error < 0 && t->warning.size == 0)
                (void) rq_buf_printf(&t->warning, "cannot check for backups of other clusters: %.*s",
                                     (int) all.list_problem.size, (const char *) all.list_problem.data);
        t->key = strdup(choice.full->key);
        return t->key != NULL ? RQ_OK : RQ_ENOMEM;
}

static void *run(void *arg) {
        fetch_thread *t = arg;
        t->error = t->wish.choice != NULL ? choose(t) : inventory_check_listed(&t->source, t->wish.name, &t->problem);
        t->source.key = t->key ?: t->wish.name ?: t->source.key;
        if (t->error >= 0)
                t->error = fetch_database(&t->source, t->path, &t->stop, &t->fetched, &t->problem);
        rq_wake_signal(&t->done);
        return NULL;
}

void fetch_thread_stop(fetch_thread *t) {
        atomic_store(&t->stop, true);
        object_store_cancel(t->source.store);
}

static void on_limit(void *arg) {
        fetch_thread *t = arg;
        t->late = true;
        fetch_thread_stop(t);
}

static void on_wake(void *arg) {
        fetch_thread *t = arg;
        (void) pthread_join(t->thread, NULL);
        t->running = false;
        rq_timer_cancel(&t->limit);
        const char *problem = t->late && t->error < 0 ? "timed out: raise \"timeout\" in the configuration file"
                            : t->problem.size > 0     ? (const char *) t->problem.data
                            : t->error < 0            ? rq_err_text(t->error)
                                                      : "";
        const fetch_result result = { .error = t->late && t->error < 0 ? RQ_ETIMEOUT : t->error, .key = t->source.key,
                                      .problem = problem, .fetched = t->fetched,
                                      .warning = t->warning.size > 0 ? (const char *) t->warning.data : "" };
        t->on_done(t->arg, &result);
}

rq_err fetch_thread_new(rq_loop *loop, const fetch_source *source, const char *path, fetch_wish wish,
                        uint64_t timeout_us, void (*on_done)(void *arg, const fetch_result *result), void *arg,
                        fetch_thread **ret_thread) {
        fetch_thread *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        t->source = *source;
        t->source.store = NULL;
        t->path = path;
        t->wish = wish;
        t->on_done = on_done;
        t->arg = arg;
        t->done.fd = -1;
        rq_err r = rq_wake_init(&t->done, loop, on_wake, t);
        if (r >= 0)
                r = rq_timer_init(&t->limit, loop, on_limit, t);
        if (r >= 0)
                r = object_store_open(source->place, &t->source.store, &t->problem);
        if (r >= 0 && pthread_create(&t->thread, NULL, run, t) != 0)
                r = RQ_ENOMEM;
        if (r < 0) {
                (void) fetch_thread_free(t);
                return r;
        }
        t->running = true;
        if (timeout_us > 0)
                rq_timer_set(&t->limit, timeout_us);
        *ret_thread = t;
        return RQ_OK;
}

fetch_thread *fetch_thread_free(fetch_thread *t) {
        if (t == NULL)
                return NULL;
        if (t->running) {
                fetch_thread_stop(t);
                (void) pthread_join(t->thread, NULL);
        }
        if (t->done.event != NULL)
                rq_wake_done(&t->done);
        if (t->limit.event != NULL)
                rq_timer_done(&t->limit);
        (void) object_store_free(t->source.store);
        free(t->key);
        rq_buf_done(&t->warning);
        rq_buf_done(&t->problem);
        free(t);
        return NULL;
}
