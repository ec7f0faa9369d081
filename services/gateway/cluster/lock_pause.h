/* The gateway's part in a return of leadership (HANDOVER in consensus.proto). A new leader knows nothing of the write
 * locks and commit queues, so their transactions could conflict. During a pause, no lock is granted and no transaction
 * becomes concurrent. Those that wait ask the next leader. */
#ifndef RQ_GATEWAY_LOCK_PAUSE_H
#define RQ_GATEWAY_LOCK_PAUSE_H

#include "ipc/ipc_link.h"
#include "loop/loop.h"

typedef struct gateway gateway;

typedef struct lock_pause {
        bool is_on;
        uint64_t request_id; /* 0: consensus has its response */
        uint64_t until_us;
        rq_timer timer;
} lock_pause;

rq_err lock_pause_init(gateway *gw);
void lock_pause_done(gateway *gw);

rq_err lock_pause_on_frame(void *arg, ipc_link *link, const ipc_frame *frame); /* arg: the gateway */
void lock_pause_end(gateway *gw);
/* Tells consensus, unasked, whether this node is drained. */
void lock_pause_report_drain(const gateway *gw);

#endif
