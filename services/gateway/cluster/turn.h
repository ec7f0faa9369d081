/* Transactions that begin with a write take turns (BEGIN IMMEDIATE). While a transaction has its
 * turn, all other writes to its database wait, so that it can't clash with them. That lasts no longer
 * than -transaction-turn-timeout; then the others go on, and it may clash. Exchanges that wait go on
 * in the order in which they came.
 *
 * A turn costs some messages between all nodes. So when its transaction has ended, the next one of
 * the same node goes on in it, unless a fiftieth of -transaction-turn-timeout has passed since it
 * was granted. That is all that other nodes wait for one beyond its first transaction and its last.
 *
 * The leader's gateway hands out turns (turn_desk.h). Where nobody answers for it, or a member is of
 * a version that doesn't know of this, only the writes of this node wait. Nothing but waiting
 * depends on a turn: what is kept of a transaction is decided by the log alone.
 *
 * A silent process must not hold up writes. While the lock is in use, a timer ticks: the desk probes all gateways, each
 * gateway expects those probes, and probes its own store. Silence is counted in ticks, not in time, so a gateway that
 * was paused itself suspects nobody.
 *
 * Each database has a lock of its own. That of a named database exists from its first use until it has been idle for a
 * while. Without memory for it, a transaction runs without the lock. */
#ifndef RQ_GATEWAY_TURN_H
#define RQ_GATEWAY_TURN_H

#include "base/table.h"
#include "cluster/operation.h"
#include "cluster/turn_desk.h"
#include "loop/loop.h"

typedef struct write_turn {
        gateway *gw;
        uint64_t database;
        rq_list node;      /* of write_turns.all */
        uint64_t used_us;  /* when it was last needed, or found busy */
        rq_uuid holder;    /* the transaction that has its turn, here or at another node; zero: none has */
        rq_uuid first;     /* the one that it was granted for, by which the desk knows the turn */
        uint64_t shared_until_us; /* until then others of this node may follow it */
        bool lets_go;      /* writes that came before the next transaction go on, though it has the turn */
        bool follows_commit; /* it is being passed on by a holder whose commit this node has applied */
        bool granted;      /* it is one of ours, and may go on */
        bool owes_ready;   /* the desk waits to hear that no write is on its way from here */
        uint64_t desk_member; /* the member that has the desk; 0: it has sent nothing in this term */
        rq_timer timer;
        rq_uuid brief_holder;    /* the transaction that last took the lock briefly */
        rq_timer brief_timer;
        uint64_t brief_after_us; /* nobody takes it briefly before */
        rq_list waiting;   /* exchanges that wait: writes, and transactions that want a turn */
        rq_uuid asked;     /* the transaction that the desk was asked about; zero: none */
        rq_timer patience; /* for its answer */
        uint64_t alone_until_us; /* the desk isn't asked before */
        turn_desk desk;    /* if this node leads */
        uint32_t desk_ticks; /* ticks spent waiting for the desk since its last message */
} write_turn;

typedef struct write_turns {
        write_turn of_default;
        rq_table named;    /* by the database's number */
        rq_list all;
        uint64_t term;     /* whose leader has the desks; 0: there is none */
        uint64_t last_number; /* of a turn at any desk */
        bool owes_ready;   /* some lock may */
        rq_task look;      /* whether no write is on its way any more */
        rq_timer tick;
        bool ticking;
        uint32_t store_ticks; /* ticks since the store was probed; 0: it has replied */
} write_turns;

rq_err turn_init(gateway *gw);
void turn_done(gateway *gw);

/* Takes the turn for the transaction of ex. True: it has the turn, or needn't wait any longer.
 * False: it waits, and `again` is called, at the latest when the client's patience ends. */
bool turn_take(exchange *ex, void (*again)(exchange *ex));

/* For a write. False: it may go on. True: it waits, and `again` is called. */
bool turn_wait(exchange *ex, void (*again)(exchange *ex));

bool turn_is_taken(const gateway *gw, uint64_t database);
bool turn_is_held_by(const exchange *ex); /* by its transaction */

/* For a transaction whose client has not asked for the lock (late_lock.h). After turn_take(), this limits it to a fifth
 * of -transaction-turn-timeout, and returns that time. If a transaction exceeds it, no brief lock is allowed for ten
 * times as long, so that slow clients can't hold up all writes. */
uint64_t turn_make_brief(const exchange *ex);
bool turn_allows_brief(const exchange *ex);

/* Ends the turn of this transaction, if it has it, or wants it. */
void turn_give_back(gateway *gw, uint64_t database, const rq_uuid *transaction);
/* The same for a transaction whose entry this node's store has just applied. */
void turn_give_back_committed(gateway *gw, uint64_t database, const rq_uuid *transaction);
/* To be called right after turn_take(). Whether the store is known to have applied all writes from before the lock. */
bool turn_is_caught_up(const exchange *ex);
/* The store is gone, and with it all transactions of this node. */
void turn_store_gone(gateway *gw);
/* The store has replied to a STATUS_GET with this request id, which no exchange has. */
enum { TURN_STORE_PROBE_ID = 0 };
void turn_store_replied(gateway *gw);
void turn_stop(gateway *gw); /* the gateway stops: nobody waits any more */

void turn_node_changed(gateway *gw);
rq_err turn_on_word(void *arg, ipc_link *link, const ipc_frame *frame); /* TURN; arg: the gateway */

/* To be called when an exchange has ended: it may have been the last write on its way. */
void turn_look_soon(gateway *gw);

bool turn_writes_are_under_way(const gateway *gw, uint64_t database); /* of this node */

#endif
