/* Checks or hashes passwords on a thread of its own, since one takes up to some 100 ms. At most
 * PASSWORD_JOBS_MAX passwords wait or are checked. All functions are the loop's. */
#ifndef RQ_GATEWAY_PASSWORD_THREAD_H
#define RQ_GATEWAY_PASSWORD_THREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "core/password_places.h"
#include "loop/loop.h"

enum { PASSWORD_JOBS_MAX = 64 };

typedef struct password_thread password_thread;

/* on_checked is called once for each job. Errors: RQ_ENOMEM, or what the kernel says. */
rq_err password_thread_new(rq_loop *loop, void (*on_checked)(void *arg, uint64_t job, bool fits), void *arg,
                           password_thread **ret_thread);

/* Gives up the jobs that wait, and waits for the one at hand. Accepts NULL, returns it. */
password_thread *password_thread_free(password_thread *thread);

/* Addresses are served in turn, known ones before all others. Both texts are copied, and wiped when the job is done.
 * Errors: RQ_EFULL, RQ_ENOMEM. */
rq_err password_thread_check(password_thread *thread, uint64_t job, const char *hash, rq_bytes password,
                             const password_claim *claim);

/* hash: borrowed; NULL: rq_password_hash() has failed. */
typedef void password_hashed(void *arg, uint64_t job, const char *hash);

/* Calls on_hashed once, instead of on_checked, with the same arg. Otherwise as above. */
rq_err password_thread_hash(password_thread *thread, uint64_t job, rq_bytes password, password_hashed *on_hashed);

#endif
