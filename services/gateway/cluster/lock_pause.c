#include "cluster/lock_pause.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "cluster/write_locks.h"
#include "consensus.pb-c.h"

enum {
        LOOK_US            = 2000,
        TRANSFER_ELECTIONS = 3, /* the pause ends after so many timeouts, even if consensus is silent */
};

static void respond(const gateway *gw, uint64_t request_id, bool is_idle) {
        uint8_t packed[16];
        Rq__Handover body = RQ__HANDOVER__INIT;
        ipc_link *link = ipc_connector_link(gw->consensus);
        body.is_drained = gw->drain.on || gw->stopping;
        body.is_idle = is_idle;
        if (link != NULL && ipc_link_protocol_minor(link) >= IPC_MINOR_HANDOVER)
                (void) ipc_link_send(link, IPC_HANDOVER, request_id,
                                     rq_bytes_of(packed, rq__handover__pack(&body, packed)), (rq_bytes) {0});
}

void lock_pause_report_drain(const gateway *gw) { respond(gw, 0, false); }

void lock_pause_end(gateway *gw) {
        lock_pause *pause = &gw->locks->pause;
        if (!RQ_TAKE(pause->is_on, false))
                return;
        pause->request_id = 0;
        rq_timer_cancel(&pause->timer);
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                lock_coordinator_resume(&lock->coordinator);
}

/* A yielded lock is not idle: the writes that it holds back take their places when its release arrives. */
static bool is_idle(const gateway *gw) {
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                if (lock->coordinator.is_reserved || lock_is_granted(lock->state) || lock_is_yielded(lock->state) ||
                    (lock->queue != NULL && commit_queue_next_due(lock->queue) != NULL))
                        return false;
        return true;
}

static void look(void *arg) {
        gateway *gw = arg;
        lock_pause *pause = &gw->locks->pause;
        if (pause->request_id == 0) {
                lock_pause_end(gw);
        } else if (is_idle(gw)) {
                respond(gw, RQ_TAKE(pause->request_id, 0), true);
                rq_timer_set(&pause->timer, TRANSFER_ELECTIONS * gw->config->heartbeat_timeout_us);
        } else if (rq_clock_mono_us() >= pause->until_us) {
                respond(gw, pause->request_id, false);
                lock_pause_end(gw);
        } else {
                rq_timer_set(&pause->timer, LOOK_US);
        }
}

rq_err lock_pause_on_frame(void *arg, ipc_link *link, const ipc_frame *frame) {
        gateway *gw = arg;
        lock_pause *pause = &gw->locks->pause;
        (void) link;
        Rq__Handover *body = rq__handover__unpack(NULL, frame->body.size, frame->body.data);
        if (body == NULL)
                return RQ_EPROTO;
        const uint64_t pause_us = body->pause_us;
        rq__handover__free_unpacked(body, NULL);
        if (pause_us == 0) {
                lock_pause_end(gw);
                respond(gw, frame->request_id, false);
                return RQ_OK;
        }
        pause->is_on = true;
        pause->request_id = frame->request_id;
        pause->until_us = rq_clock_mono_us() + pause_us;
        for (write_lock *lock = NULL; (lock = write_locks_next(gw, lock)) != NULL;)
                lock_coordinator_write_waits(&lock->coordinator); /* recalls a lock that is only kept */
        look(gw);
        return RQ_OK;
}

rq_err lock_pause_init(gateway *gw) { return rq_timer_init(&gw->locks->pause.timer, gw->loop, look, gw); }
void lock_pause_done(gateway *gw) { rq_timer_done(&gw->locks->pause.timer); }
