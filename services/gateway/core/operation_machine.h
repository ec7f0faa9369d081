/* The phases of an operation (cluster/operation.h), and their transitions. cluster/progress.c fires the events.
 *
 *              START           SEND          COLLECT, STREAM
 *     DRAFT ─────────► PENDING ────► SENT ─────────────────► COLLECTING, STREAMING
 *       ▲                │  ▲        │  │ LOSE_LINK                 ▲
 *       └──── REDRAFT ───┘  └────────┘  └──────────► IN_DOUBT ──────┘
 *                         REFUSE, REPEAT
 *
 * END leads to ENDED from any other phase. Reads and writes have separate tables: a write returns to PENDING only if a
 * service has refused it, so it is never applied twice. */
#ifndef RQ_GATEWAY_OPERATION_MACHINE_H
#define RQ_GATEWAY_OPERATION_MACHINE_H

#include <stdbool.h>

typedef enum operation_phase {
        OP_INVALID,    /* the event cannot happen in this phase */
        OP_DRAFT,      /* its request is being prepared */
        OP_PENDING,    /* it is started, but no service has it. It may wait for a link, a lock, a name or a trial */
        OP_SENT,       /* a service has it */
        OP_IN_DOUBT,   /* likewise, but the link that carried this write broke, so it may never have been logged */
        OP_COLLECTING, /* a part of its result has arrived, and is kept until the rest does */
        OP_STREAMING,  /* a part of its result was passed on */
        OP_ENDED,      /* its caller has the outcome, and may prepare and start it again */
        OP_PHASES,
} operation_phase;

typedef enum operation_event {
        OP_ON_START,
        OP_ON_REDRAFT,   /* its request has to change before it is sent again */
        OP_ON_SEND,
        OP_ON_REFUSE,    /* a service reports that nothing was done, and the cause can be removed */
        OP_ON_REPEAT,    /* a read is abandoned, to be sent again */
        OP_ON_LOSE_LINK,
        OP_ON_COLLECT,
        OP_ON_STREAM,
        OP_ON_END,
        OP_EVENTS,
} operation_event;

operation_phase operation_phase_after(operation_phase phase, operation_event event, bool is_write);

static inline bool operation_phase_is_at_service(operation_phase p) { return p >= OP_SENT && p <= OP_STREAMING; }

#endif
