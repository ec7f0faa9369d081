/* The write locks of all databases: their lifetime, the messages and events that reach them, and the detection of
 * silent processes.
 *
 * A silent process must not hold up writes. While a lock is in use, a timer ticks: the coordinator probes all gateways,
 * each gateway expects those probes, and probes its own store. Silence is counted in ticks, not in time, so a gateway
 * that was paused itself suspects nobody.
 *
 * A named database's lock exists from its first use until it has been idle for a while. Without memory for it, a
 * transaction runs without the lock. */
#ifndef RQ_GATEWAY_WRITE_LOCKS_H
#define RQ_GATEWAY_WRITE_LOCKS_H

#include "base/table.h"
#include "cluster/contention.h"
#include "cluster/lock_pause.h"
#include "cluster/write_lock.h"

typedef struct write_locks {
        write_lock of_default;
        rq_table named;       /* by the database's number */
        rq_list all;
        rq_list sent_writes;  /* operation.sent_write; idle streams must not make the search for them slow */
        uint64_t term;        /* whose leader coordinates; 0: there is none */
        uint64_t last_number; /* of a request at any coordinator */
        uint64_t last_key;    /* of a plain insert in any commit queue */
        bool owes_ready;      /* some lock may */
        rq_task look;         /* whether the writes in progress have ended */
        rq_timer tick;
        bool ticking;
        uint32_t store_ticks; /* ticks since the store was probed; 0: it has replied */
        lock_pause pause;
        open_writers writers;
} write_locks;

/* To be called when a write was sent. */
void write_locks_note_write(exchange *ex);

rq_err write_locks_init(gateway *gw);
void write_locks_done(gateway *gw);
void write_locks_stop(gateway *gw); /* the gateway stops: nobody waits any more */

write_lock *write_locks_find(const gateway *gw, uint64_t database);   /* NULL: nobody has used it lately */
write_lock *write_locks_find_or_add(gateway *gw, uint64_t database); /* NULL: out of memory */
/* The lock after this one, or the first one after NULL. NULL at the end. */
write_lock *write_locks_next(const gateway *gw, const write_lock *lock);

void write_locks_start_ticking(gateway *gw);
bool write_locks_store_is_silent(const gateway *gw);
bool writes_are_in_progress(const gateway *gw, uint64_t database); /* of this node */

/* To be called when an exchange has ended: it may have been the last write in progress. */
void write_locks_look_soon(gateway *gw);

rq_err write_locks_on_frame(void *arg, ipc_link *link, const ipc_frame *frame); /* TURN; arg: the gateway */
void write_locks_on_node_state(gateway *gw);
/* The store is gone, and with it all transactions of this node. */
void write_locks_on_store_gone(gateway *gw);
/* The store has replied to a STATUS_GET with this request id, which no exchange has. */
enum { LOCK_STORE_PROBE_ID = 0 };
void write_locks_on_store_reply(gateway *gw);

#endif
