#include "server/handshakes.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

struct handshake_step {
        rq_job job;
        SSL *ssl;
        handshake_result result;
        void (*on_done)(void *arg, const handshake_result *result); /* the loop's; NULL: abandoned */
        void *arg;
};

/* errno and OpenSSL's errors are per thread, so they are read here. */
static void run(rq_job *job) {
        handshake_step *step = RQ_LIST_ENTRY(job, handshake_step, job);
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

static void end(rq_job *job) {
        handshake_step *step = RQ_LIST_ENTRY(job, handshake_step, job);
        if (step->on_done != NULL) {
                step->on_done(step->arg, &step->result);
        } else {
                const int fd = SSL_get_fd(step->ssl);
                SSL_free(step->ssl);
                (void) close(fd);
        }
        free(step);
}

rq_err handshake_step_start(rq_background *thread, SSL *ssl, uint64_t owner,
                            void (*on_done)(void *arg, const handshake_result *result), void *arg,
                            handshake_step **ret_step) {
        handshake_step *step = malloc(sizeof *step);
        if (step == NULL)
                return RQ_ENOMEM;
        *step = (handshake_step) { .job = { .run = run, .done = end }, .ssl = ssl, .on_done = on_done, .arg = arg };
        /* A handshake that has begun has a turn of its own, or it would end only after all others have begun. */
        rq_background_start(thread, &step->job, SSL_in_before(ssl) ? owner : ~owner);
        *ret_step = step;
        return RQ_OK;
}

void handshake_step_abandon(rq_background *thread, handshake_step *step) {
        step->on_done = NULL;
        if (rq_background_cancel(thread, &step->job))
                end(&step->job);
}
