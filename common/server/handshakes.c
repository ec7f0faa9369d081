#include "server/handshakes.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/assert.h"
#include "share/fair_queue.h"

struct handshake_step {
        fair_entry waiting;
        rq_list done;
        SSL *ssl;
        handshake_result result;
        void (*on_done)(void *arg, const handshake_result *result); /* the loop's; NULL: abandoned */
        void *arg;
};

struct handshakes {
        pthread_t thread;
        bool has_thread;
        rq_wake wake;

        pthread_mutex_t lock; /* of the rest */
        pthread_cond_t wanted;
        fair_queue waiting;
        rq_list done;
        bool is_stopping;
};

/* errno and OpenSSL's errors are per thread, so they are read here. */
static void run(handshake_step *step) {
        handshake_result *result = &step->result;
        errno = 0;
        const int n = SSL_do_handshake(step->ssl);
        result->error = errno;
        switch (SSL_get_error(step->ssl, n)) {
        case SSL_ERROR_NONE:
                result->outcome = HANDSHAKE_DONE;
                break;
        case SSL_ERROR_WANT_READ:
                result->outcome = HANDSHAKE_WANTS_READ;
                break;
        case SSL_ERROR_WANT_WRITE:
                result->outcome = HANDSHAKE_WANTS_WRITE;
                break;
        default:
                result->outcome = HANDSHAKE_FAILED;
                (void) rq_tls_failure(step->ssl, result->problem, sizeof result->problem);
        }
        ERR_clear_error();
}

static void *work(void *arg) {
        handshakes *h = arg;
        (void) pthread_mutex_lock(&h->lock);
        while (!h->is_stopping) {
                fair_entry *next = fair_queue_pop(&h->waiting, NULL, NULL);
                if (next == NULL) {
                        (void) pthread_cond_wait(&h->wanted, &h->lock);
                        continue;
                }
                handshake_step *step = RQ_LIST_ENTRY(next, handshake_step, waiting);
                (void) pthread_mutex_unlock(&h->lock);
                run(step);
                (void) pthread_mutex_lock(&h->lock);
                rq_list_append(&h->done, &step->done);
                rq_wake_signal(&h->wake);
        }
        (void) pthread_mutex_unlock(&h->lock);
        return NULL;
}

static void end(handshake_step *step) {
        if (step->on_done != NULL) {
                step->on_done(step->arg, &step->result);
        } else {
                const int fd = SSL_get_fd(step->ssl);
                SSL_free(step->ssl);
                (void) close(fd);
        }
        free(step);
}

static handshake_step *take_done(handshakes *h) {
        handshake_step *step = NULL;
        (void) pthread_mutex_lock(&h->lock);
        if (!rq_list_empty(&h->done)) {
                step = RQ_LIST_ENTRY(h->done.next, handshake_step, done);
                rq_list_remove(&step->done);
        }
        (void) pthread_mutex_unlock(&h->lock);
        return step;
}

static void on_wake(void *arg) {
        for (handshake_step *step; (step = take_done(arg)) != NULL;)
                end(step);
}

rq_err handshakes_new(rq_loop *loop, handshakes **ret_handshakes) {
        handshakes *h = calloc(1, sizeof *h);
        if (h == NULL)
                return RQ_ENOMEM;
        (void) pthread_mutex_init(&h->lock, NULL);
        (void) pthread_cond_init(&h->wanted, NULL);
        fair_queue_init(&h->waiting);
        rq_list_init(&h->done);
        rq_err r = rq_wake_init(&h->wake, loop, on_wake, h);
        if (r >= 0) {
                const int error = pthread_create(&h->thread, NULL, work, h);
                h->has_thread = error == 0;
                r = h->has_thread ? RQ_OK : rq_err_from_errno(error);
        }
        if (r < 0) {
                (void) handshakes_free(h);
                return r;
        }
        (void) pthread_setname_np(h->thread, "handshakes");
        *ret_handshakes = h;
        return RQ_OK;
}

handshakes *handshakes_free(handshakes *h) {
        if (h == NULL)
                return NULL;
        if (h->has_thread) {
                (void) pthread_mutex_lock(&h->lock);
                h->is_stopping = true;
                (void) pthread_cond_signal(&h->wanted);
                (void) pthread_mutex_unlock(&h->lock);
                (void) pthread_join(h->thread, NULL);
        }
        for (handshake_step *step; (step = take_done(h)) != NULL;) {
                rq_assert(step->on_done == NULL);
                end(step);
        }
        fair_queue_done(&h->waiting);
        rq_wake_done(&h->wake);
        (void) pthread_cond_destroy(&h->wanted);
        (void) pthread_mutex_destroy(&h->lock);
        free(h);
        return NULL;
}

rq_err handshake_step_start(handshakes *h, SSL *ssl, uint64_t owner,
                            void (*on_done)(void *arg, const handshake_result *result), void *arg,
                            handshake_step **ret_step) {
        handshake_step *step = malloc(sizeof *step);
        if (step == NULL)
                return RQ_ENOMEM;
        *step = (handshake_step) { .ssl = ssl, .on_done = on_done, .arg = arg };
        /* A handshake that has begun has a turn of its own, or it would end only after all others have begun. */
        const uint64_t lane = SSL_in_before(ssl) ? owner : ~owner;
        (void) pthread_mutex_lock(&h->lock);
        fair_queue_push(&h->waiting, &step->waiting, lane);
        (void) pthread_cond_signal(&h->wanted);
        (void) pthread_mutex_unlock(&h->lock);
        *ret_step = step;
        return RQ_OK;
}

void handshake_step_abandon(handshakes *h, handshake_step *step) {
        (void) pthread_mutex_lock(&h->lock);
        const bool was_waiting = fair_entry_is_queued(&step->waiting);
        fair_queue_remove(&h->waiting, &step->waiting);
        (void) pthread_mutex_unlock(&h->lock);
        step->on_done = NULL;
        if (was_waiting)
                end(step);
}
