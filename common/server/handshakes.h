/* Runs the steps of TLS handshakes on a thread, in turn by owner. A key exchange takes between 0.1 ms and 10 ms,
 * depending on the curve that the machine's OpenSSL prefers, so a burst of connections would stall a loop for seconds.
 * A step never waits for its socket. All functions belong to the loop's thread. */
#ifndef RQ_SERVER_HANDSHAKES_H
#define RQ_SERVER_HANDSHAKES_H

#include "loop/background.h"
#include "tls/tls.h"

typedef struct handshake_step handshake_step;

typedef struct handshake_result {
        enum { HANDSHAKE_DONE, HANDSHAKE_WANTS_READ, HANDSHAKE_WANTS_WRITE, HANDSHAKE_FAILED } outcome;
        int error;         /* errno after the step */
        char problem[256]; /* with HANDSHAKE_FAILED: from rq_tls_failure() */
} handshake_result;

/* Calls SSL_do_handshake() once. The thread has ssl and its socket until on_done, which runs on the loop and ends the
 * step. Errors: RQ_ENOMEM. */
rq_err handshake_step_start(rq_background *thread, struct ssl_st *ssl, uint64_t owner,
                            void (*on_done)(void *arg, const handshake_result *result), void *arg,
                            handshake_step **ret_step);

/* Ends a step without on_done, and without waiting for the thread. Takes its ssl, and closes its socket. */
void handshake_step_abandon(rq_background *thread, handshake_step *step);

#endif
