/* service/service.h and loop/background.h. A simulated gateway has no service around it, and no thread. It needs one
 * only for requests and results that are far larger than those of the simulator. */
#include "service/service.h"

#include <stdlib.h>

#include "loop/background.h"

const rq_config *rq_service_config(rq_service *service) {
        (void) service;
        abort();
}

rq_next_start rq_service_next_start(rq_service *service) {
        (void) service;
        abort();
}

rq_err rq_background_new(rq_loop *loop, const char *name, rq_background **ret_background) {
        (void) loop, (void) name;
        *ret_background = NULL;
        return RQ_OK;
}

rq_background *rq_background_free(rq_background *b) { return b; }

void rq_background_start(rq_background *b, rq_job *job, uint64_t owner) {
        (void) b, (void) job, (void) owner;
        abort();
}

bool rq_background_cancel(rq_background *b, rq_job *job) {
        (void) b, (void) job;
        abort();
}
