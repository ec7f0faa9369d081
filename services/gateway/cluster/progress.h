/* How far an operation has come (core/operation_machine.h). Only the backend's files include this header, and only
 * progress.c assigns to the progress. Each function asserts that its transition is allowed, and keeps the exchange's
 * state in step: it is EX_SENT exactly while a service has the operation. */
#ifndef RQ_GATEWAY_PROGRESS_H
#define RQ_GATEWAY_PROGRESS_H

#include "cluster/operation.h"
#include "ipc/ipc_window.h"

/* Where a message went. */
typedef struct operation_attempt {
        bool skips_consensus;   /* a weak read that went straight to the store */
        uint64_t frame_number;  /* on the link to consensus (ipc_link_sent_count()); 0: it went to the store */
        bool is_at_leader;      /* this node led when it proposed the write, so that is in its log or nowhere */
        uint64_t term;          /* at that time */
        uint64_t rights_index;  /* the catalog index of the rights that it carried */
} operation_attempt;

typedef enum retry_cause {
        RETRY_REFUSED,          /* a service has refused it */
        RETRY_STALE_RIGHTS,     /* likewise, for that reason */
        RETRY_LOST_LINK,        /* a read's link broke */
        RETRY_CANCELED,         /* a read was canceled */
        RETRY_CAUSES,
} retry_cause;

typedef struct operation_progress {
        operation_phase phase;
        uint64_t first_sent_us; /* monotonic; 0: it was never sent */
        uint32_t retries[RETRY_CAUSES];
        bool was_audited;

        /* Of the latest attempt. */
        operation_attempt attempt;
        uint64_t lost_at;       /* OP_IN_DOUBT: the break of the link to consensus that caused it (gateway.breaks) */
        bool has_lost_store;    /* the link to the store has been down since it was sent, at any time */
        bool misses_result;     /* and no result has come for LOST_LINK_WAIT_MS after that */
        uint64_t credit_due;    /* bytes that were passed on, and not yet given back to the store */
        ipc_window window;      /* where the store puts its chunks; without data: they come in messages */
} operation_progress;

/* What follows each exchange in its slot. */
typedef struct operation_slot {
        operation op;
        operation_progress progress;
} operation_slot;

static inline const operation_progress *progress_of(const exchange *ex) {
        return &((const operation_slot *) ex->op)->progress;
}

/* For exchange_hooks. The buffers keep their memory until the slot is destroyed. */
void progress_init_slot(operation *op);
void progress_reset_slot(operation *op);
void progress_destroy_slot(operation *op);

/* --- transitions ------------------------------------------------------------------------------------------------- */

/* Clears an earlier outcome, except for its index. */
void progress_start(exchange *ex);
void progress_redraft(exchange *ex);
/* The time limit is then ex->deadline_us. */
void progress_send(exchange *ex, const operation_attempt *attempt, uint64_t now_us);
/* Whether a refusal may be followed by another attempt: a service has it, and no part of its result counts yet. */
bool progress_may_retry(const exchange *ex);
/* Abandons the attempt. Chunks of it that have arrived are forgotten, and later ones find nobody. */
void progress_retry(exchange *ex, retry_cause cause);
void progress_lose_link(exchange *ex);
void progress_collect(exchange *ex);
/* bytes: of the chunk that is passed on. From then on, the time limit is for the next chunk. */
void progress_stream(exchange *ex, size_t bytes);
/* Before the outcome goes to a function of the request. An exchange that is freed instead needs no transition. */
void progress_end(exchange *ex);

/* --- facts ------------------------------------------------------------------------------------------------------- */

/* True the first time. */
bool progress_take_audit(exchange *ex);
/* After each of these two, a write in OP_SENT reaches a deadline within LOST_LINK_WAIT_MS. */
void progress_lose_store(exchange *ex);
void progress_miss_result(exchange *ex);
void progress_clear_credit(exchange *ex);
/* Takes the window. */
void progress_set_window(exchange *ex, ipc_window *window);

#endif
