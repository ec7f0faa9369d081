#include "seeker.h"

#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "directory/directory.h"

_Static_assert((int) DIRECTORY_ADDRESSES_MAX * (int) RQ_ADDRESS_BYTES_MAX > (int) SEEKER_LIST_BYTES,
               "names of hosts are shorter than they may be");

enum {
        SOON_MS   = 1000,   /* while the node looks for others; up to twice as long, so that nodes don't ask together */
        AGAIN_MS  = 3000,   /* after a question without an answer, while the cluster runs */
        LATER_MS  = 30000,  /* a cluster that runs */
        END_MS    = 500,
};

struct seeker {
        seeker_options o;
        pthread_t thread;
        atomic_bool stop;
        pthread_mutex_t lock;
        pthread_cond_t changed;
        bool poked;          /* the node is another than at the last question */
        plan_node node;
        seeker_view view;
        uint64_t empty_since_us; /* the thread's own; 0: the last request failed, or found a record */
};

/* --- one question ---------------------------------------------------------------------- */

static void join_list(const char (*addresses)[RQ_ADDRESS_BYTES_MAX], size_t count,
                      char list[static SEEKER_LIST_BYTES]) {
        size_t size = 0;
        list[0] = '\0';
        for (size_t i = 0; i < count && size + RQ_ADDRESS_BYTES_MAX + 1 < SEEKER_LIST_BYTES; i++)
                size += (size_t) snprintf(list + size, SEEKER_LIST_BYTES - size, "%s%s", i > 0 ? "," : "",
                                          addresses[i]);
}

static rq_err by_names(directory *d, seeker_view *view, rq_buf *problem) {
        char addresses[DIRECTORY_ADDRESSES_MAX][RQ_ADDRESS_BYTES_MAX];
        size_t count;
        const rq_err r = directory_addresses(d, addresses, &count, problem);
        if (r < 0)
                return r;
        join_list(addresses, count, view->list);
        return RQ_OK;
}

static void wait_for_leader(const seeker *s, const plan_records *records, const char *why, seeker_view *view) {
        if (records->founded && records->leader[0] == '\0')
                (void) snprintf(view->waits_for, sizeof view->waits_for,
                                "%s: node \"%s\" has founded it. If that cluster is gone for good, remove the key "
                                "%s%s/cluster, and a new one is founded",
                                why, records->founder, s->o.config->mode == DISCO_ETCD ? "/" : "",
                                s->o.config->prefix);
        else
                (void) snprintf(view->waits_for, sizeof view->waits_for, "%s", why);
}

static rq_err by_records(seeker *s, directory *d, const plan_node *node, seeker_view *view, rq_buf *problem) {
        const directory_node self = { .id = s->o.node_id, .disk = node->disk, .api_url = s->o.api_url,
                                      .raft_addr = s->o.raft_addr };
        plan_records records;
        const char *why;
        bool won = false;
        if (node->leads)
                return directory_report(d, &self, problem);
        const uint64_t asked_us = rq_clock_mono_us();
        rq_err r = directory_look(d, &records, problem);
        if (r < 0 || records.founded || records.leader[0] != '\0')
                s->empty_since_us = 0;
        else if (s->empty_since_us == 0)
                s->empty_since_us = rq_clock_mono_us();
        if (r < 0)
                return r;
        if (records.leader[0] != '\0')
                (void) snprintf(view->list, sizeof view->list, "%s", records.leader);
        if (node->formed) /* its cluster may have no leader to restore the record, or one that is cut off */
                return records.founded ? RQ_OK : directory_claim(d, &self, &won, problem);
        const uint64_t empty_us = s->empty_since_us != 0 && asked_us > s->empty_since_us ? asked_us - s->empty_since_us
                                                                                         : 0;
        switch (plan_by_records(node, &records, s->o.raft_addr, empty_us / 1000, &why)) {
        case PLAN_WAIT:
                wait_for_leader(s, &records, why, view);
                break;
        case PLAN_CLAIM:
                r = directory_claim(d, &self, &won, problem);
                view->alone = r >= 0 && won; /* else the next question tells who has */
                break;
        case PLAN_FOUND:
                view->alone = true;
                break;
        case PLAN_JOIN:
                break;
        }
        return r;
}

static void ask(seeker *s, directory *d, const plan_node *node) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        seeker_view view;
        (void) pthread_mutex_lock(&s->lock);
        view = s->view;
        (void) pthread_mutex_unlock(&s->lock);
        view.alone = false;
        view.waits_for[0] = view.problem[0] = '\0';
        const rq_err r = directory_has_records(s->o.config) ? by_records(s, d, node, &view, &problem)
                                                            : by_names(d, &view, &problem);
        if (r >= 0)
                view.answered_wall_us = rq_clock_wall_us();
        else
                (void) snprintf(view.problem, sizeof view.problem, "%s",
                                problem.size > 0 ? (const char *) problem.data : rq_err_text(r));
        (void) pthread_mutex_lock(&s->lock);
        s->view = view;
        if (!atomic_load(&s->stop))
                rq_wake_signal(s->o.wake);
        (void) pthread_mutex_unlock(&s->lock);
}

/* --- the thread -------------------------------------------------------------------------- */

static uint64_t pause_ms(const seeker *s, const plan_node *node) {
        uint32_t random;
        rq_random_bytes(&random, sizeof random);
        if (s->view.problem[0] == '\0' && (node->leads || (node->formed && node->led)) &&
            directory_has_records(s->o.config))
                return PLAN_REFRESH_MS;
        if (node->formed && node->led)
                return s->view.problem[0] == '\0' ? LATER_MS : AGAIN_MS + random % SOON_MS;
        return SOON_MS + random % SOON_MS;
}

/* Until the pause is over, the node has changed, or it is all over. */
static void rest(seeker *s, const plan_node *node) {
        struct timespec until;
        (void) clock_gettime(CLOCK_MONOTONIC, &until);
        const uint64_t ms = pause_ms(s, node);
        until.tv_sec += (time_t) (ms / 1000);
        until.tv_nsec += (long) (ms % 1000) * 1000000;
        if (until.tv_nsec >= 1000000000) {
                until.tv_sec++;
                until.tv_nsec -= 1000000000;
        }
        while (!atomic_load(&s->stop) && !s->poked && pthread_cond_timedwait(&s->changed, &s->lock, &until) == 0)
                ;
}

static void *run(void *arg) {
        seeker *s = arg;
        directory *d = NULL;
        while (!atomic_load(&s->stop)) {
                (void) pthread_mutex_lock(&s->lock);
                const plan_node node = s->node;
                s->poked = false;
                (void) pthread_mutex_unlock(&s->lock);
                /* Without rq-consensus there is nobody to tell. */
                if (node.known && (d != NULL || directory_new(s->o.config, &s->stop, &d) >= 0))
                        ask(s, d, &node);
                (void) pthread_mutex_lock(&s->lock);
                rest(s, &node);
                (void) pthread_mutex_unlock(&s->lock);
        }
        (void) directory_free(d);
        return NULL;
}

void seeker_set_node(seeker *s, const plan_node *node) {
        (void) pthread_mutex_lock(&s->lock);
        if (s->node.known != node->known || s->node.formed != node->formed || s->node.leads != node->leads ||
            s->node.led != node->led || strcmp(s->node.disk, node->disk) != 0) {
                s->node = *node;
                s->poked = true;
                (void) pthread_cond_signal(&s->changed);
        }
        (void) pthread_mutex_unlock(&s->lock);
}

void seeker_look(seeker *s, seeker_view *ret_view) {
        (void) pthread_mutex_lock(&s->lock);
        *ret_view = s->view;
        (void) pthread_mutex_unlock(&s->lock);
}

rq_err seeker_new(const seeker_options *options, seeker **ret_seeker) {
        pthread_condattr_t monotonic;
        sigset_t all, before;
        seeker *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->o = *options;
        (void) pthread_mutex_init(&s->lock, NULL);
        (void) pthread_condattr_init(&monotonic);
        (void) pthread_condattr_setclock(&monotonic, CLOCK_MONOTONIC);
        (void) pthread_cond_init(&s->changed, &monotonic);
        (void) pthread_condattr_destroy(&monotonic);
        (void) sigfillset(&all); /* signals are the loop's */
        (void) pthread_sigmask(SIG_BLOCK, &all, &before);
        const int code = pthread_create(&s->thread, NULL, run, s);
        (void) pthread_sigmask(SIG_SETMASK, &before, NULL);
        if (code != 0) {
                free(s);
                return rq_err_from_errno(code);
        }
        *ret_seeker = s;
        return RQ_OK;
}

bool seeker_free(seeker *s) {
        struct timespec until;
        if (s == NULL)
                return true;
        (void) pthread_mutex_lock(&s->lock);
        atomic_store(&s->stop, true);
        (void) pthread_cond_signal(&s->changed);
        (void) pthread_mutex_unlock(&s->lock);
        (void) clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec += (until.tv_nsec + END_MS * 1000000L) / 1000000000;
        until.tv_nsec = (until.tv_nsec + END_MS * 1000000L) % 1000000000;
        if (pthread_timedjoin_np(s->thread, NULL, &until) != 0)
                return false;
        (void) pthread_cond_destroy(&s->changed);
        (void) pthread_mutex_destroy(&s->lock);
        free(s);
        return true;
}

/* --- for people ---------------------------------------------------------------------------- */

static void directory_freep(directory **d) { *d = directory_free(*d); }

rq_err seeker_ask_once(const disco_config *config, rq_buf *found, rq_buf *problem) {
        static const atomic_bool never = false;
        RQ_CLEANUP(directory_freep) directory *d = NULL;
        char addresses[DIRECTORY_ADDRESSES_MAX][RQ_ADDRESS_BYTES_MAX], list[SEEKER_LIST_BYTES];
        plan_records records;
        size_t count;
        rq_err r = directory_new(config, &never, &d);
        if (r < 0)
                return r;
        if (!directory_has_records(config)) {
                r = directory_addresses(d, addresses, &count, problem);
                if (r < 0)
                        return r;
                join_list(addresses, count, list);
                return rq_buf_printf(found, "nodes may be at %s", list);
        }
        r = directory_look(d, &records, problem);
        if (r < 0)
                return r;
        if (records.leader[0] != '\0')
                return rq_buf_printf(found, "the leader is at %s", records.leader);
        return records.founded ? rq_buf_printf(found, "there is a cluster, which has no leader at present")
                               : rq_buf_printf(found, "there is no cluster yet");
}
