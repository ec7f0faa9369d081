#include "load/load_check.h"

#include <errno.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "disk/files_io.h"

enum {
        STACK_BYTES = 256 * 1024 * 1024, /* as large as the writer's, since expressions of the file run here, too */
        NICENESS    = 10,                /* writes and reads come first */
};

struct load_check {
        int fd;
        char *path;
        db_verify_rules rules;
        pthread_t thread;
        bool is_joined;
        atomic_bool stop, done;
        rq_err result;
        char problem[DB_VERIFY_PROBLEM_BYTES];
};

static void *run(void *arg) {
        load_check *c = arg;
        (void) pthread_setname_np(pthread_self(), "rq-load-check");
        (void) setpriority(PRIO_PROCESS, 0, NICENESS); /* on Linux that is this thread, and those that it makes */
        c->result = db_verify(c->fd, c->path, &c->rules, c->problem);
        /* So the writer has little to sync (load_swap.h). The kernel tells of a failure once: the writer's own sync
         * would succeed. */
        if (c->result >= 0 && c->problem[0] == '\0' && fdatasync(c->fd) < 0)
                c->result = files_io_error(errno);
        atomic_store(&c->done, true);
        return NULL;
}

static void join(load_check *c) {
        if (!c->is_joined)
                rq_assert(pthread_join(c->thread, NULL) == 0);
        c->is_joined = true;
}

load_check *load_check_new(int fd, const char *path, const db_verify_rules *rules) {
        load_check *c = calloc(1, sizeof *c);
        if (c == NULL)
                return NULL;
        c->fd = fd;
        c->rules = *rules;
        c->rules.stop = &c->stop;
        c->path = strdup(path);
        sigset_t all, before;
        (void) sigfillset(&all);
        /* execute/crash.h must see these signals. */
        static const int faults[] = { SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL };
        for (size_t i = 0; i < sizeof faults / sizeof faults[0]; i++)
                (void) sigdelset(&all, faults[i]);
        (void) pthread_sigmask(SIG_SETMASK, &all, &before);
        pthread_attr_t attributes;
        (void) pthread_attr_init(&attributes);
        (void) pthread_attr_setstacksize(&attributes, STACK_BYTES);
        c->is_joined = c->path == NULL || pthread_create(&c->thread, &attributes, run, c) != 0;
        (void) pthread_attr_destroy(&attributes);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        return c->is_joined ? load_check_free(c) : c;
}

load_check *load_check_free(load_check *c) {
        if (c == NULL)
                return NULL;
        atomic_store(&c->stop, true);
        join(c);
        free(c->path);
        free(c);
        return NULL;
}

bool load_check_is_done(load_check *c) { return atomic_load(&c->done); }

bool load_check_verdict(load_check *c, const db_verify_rules *rules, char ret_problem[static DB_VERIFY_PROBLEM_BYTES]) {
        const db_verify_rules *r = &c->rules;
        if (r->extensions != rules->extensions || r->any_function != rules->any_function ||
            r->any_rowid != rules->any_rowid || r->may_rebuild != rules->may_rebuild ||
            r->any_column != rules->any_column || r->bundled_functions != rules->bundled_functions ||
            r->corrected_regexp != rules->corrected_regexp)
                return false;
        join(c);
        if (c->result < 0)
                return false;
        memcpy(ret_problem, c->problem, sizeof c->problem);
        return true;
}
