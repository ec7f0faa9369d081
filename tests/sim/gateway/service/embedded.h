/* Production's gateway, as its main() would run it. The headers of the gateway and of consensus use the same names, so
 * only embedded.c includes those of the gateway. */
#ifndef RQ_SIM_EMBEDDED_H
#define RQ_SIM_EMBEDDED_H

#include "base/rng.h"
#include "loop/loop.h"

typedef struct embedded embedded;

typedef struct embedded_options {
        rq_loop *loop;
        rq_uuid incarnation;
        const char *node_id; /* borrowed */
        uint64_t election_us, lock_timeout_us;
        uint32_t queue_capacity;
} embedded_options;

/* What the checkers see of the default database's write lock, and of the requests in progress. */
typedef struct embedded_view {
        unsigned lock_state;    /* as in core/lock_machine.h */
        bool uses_lock;         /* it is held, requested or reserved, or the commit queue has members */
        uint64_t lock_timeouts; /* holders and members of the queue that have exceeded their time */
        uint32_t requests;      /* including the gateway's own, and queued writes */
} embedded_view;

embedded *embedded_new(const embedded_options *options);
embedded *embedded_free(embedded *e);
void embedded_stop(embedded *e, void (*on_stopped)(void *arg), void *arg); /* SIGTERM */
void embedded_accept(embedded *e, int fd);
embedded_view embedded_look(const embedded *e);

#endif
