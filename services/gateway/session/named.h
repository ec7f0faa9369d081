/* Sessions with a URL, for clients that open a connection for each statement. All requests below /session/NAME/ belong
 * to one session, whatever their protocol, and run one at a time under the session's lock.
 *
 * A stream is a series of requests by one client. A transaction that a stream begins is owned by it for as long as it
 * stays open. Other requests never run in that transaction: reads run outside of it, and everything else waits. Any
 * other transaction is shared by all requests (docs/internals/sessions.md#session-urls). */
#ifndef RQ_GATEWAY_SESSION_NAMED_H
#define RQ_GATEWAY_SESSION_NAMED_H

#include "base/keyed_hash.h"
#include "loop/loop.h"
#include "session/work.h"

typedef struct named_sessions named_sessions;
typedef struct named_session named_session;

enum {
        NAMED_WAITING_MAX  = 100,  /* requests that wait for the lock of one */
        NAMED_IDLE_S       = 600,  /* then it has ended */
        NAMED_BYTES        = SESSION_ID_DIGITS,
};
#define NAMED_PATH "/session/"

rq_err named_sessions_new(rq_loop *loop, named_sessions **ret_all);
named_sessions *named_sessions_free(named_sessions *all); /* accepts NULL, returns it */

/* Takes /session/NAME from the beginning of a path, if something follows. Returns NAME; empty: the path has none. */
rq_bytes named_take_from_path(char **path, size_t *size);

/* Creates one that only this request's user may use. false: there are too many, or no memory. */
bool named_new(const exchange *ex, char ret_name[static NAMED_BYTES + 1]);

/* Why a request can't use one. */
typedef struct named_refusal {
        unsigned status;
        error_code error;
        const char *text;
} named_refusal;

/* The number of its database; 0 also if there is no such session. */
uint64_t named_database(const gateway *gw, rq_bytes name);

/* NULL: there is none for this user and the request's database, and *ret_refusal says why. */
named_session *named_find(const exchange *ex, rq_bytes name, rq_hash128 owner, named_refusal *ret_refusal);
/* The same for the user of an HTTP request. */
named_session *named_find_for(const exchange *ex, rq_bytes name, named_refusal *ret_refusal);
bool named_in_transaction(const named_session *n);
/* Whether the one of this name has a transaction open. ret_id may be NULL. */
bool named_transaction(const gateway *gw, rq_bytes name, rq_uuid *ret_id);
/* Whether it has temporary objects or an open transaction, which only its own statements can see. */
bool named_has_private_state(const named_session *n);

/* While somebody holds it, it doesn't end for lack of requests. */
void named_hold(named_session *n);
void named_release(named_session *n);

/* Ends it; its transaction, if it has one, is rolled back. A step of that transaction fails; any other
 * request in progress continues. */
void named_end(gateway *gw, named_session *n);

/* Decides whether a request waits while a stream owns the session's transaction. */
typedef enum named_need {
        NAMED_MAY_WRITE,         /* it waits until that transaction has ended */
        NAMED_ONLY_READS,        /* it runs outside of that transaction */
        NAMED_CONTINUES,         /* its stream has a transaction, possibly that one */
} named_need;

/* Gets a refusal, or NULL when the lock is granted and work->session is set. */
typedef void named_granted(session_work *work, const named_refusal *refusal);

/* A request's claim on the lock. */
typedef struct named_lock {
        named_session *named;    /* NULL: the request neither holds a lock nor waits for one */
        bool is_waiting;
        /* Private. */
        session_work *work;
        named_need need;
        named_granted *granted;
        rq_list node;
        exchange_wait wait;
} named_lock;

/* Requests get the lock in order. granted is called once, at once or later, unless named_unlock() comes first. */
void named_acquire(named_session *n, named_lock *lock, session_work *work, named_need need, named_granted *granted);
/* Accepts a lock that is zeroed or released. */
void named_unlock(named_lock *lock);

/* `own` is the stream's own session. While the stream owns the transaction, `own` holds a copy of it that is marked as
 * lost. If the transaction ends between two requests, the stream continues on that copy, which refuses statements until
 * the client rolls back. */

/* Call when a stream has got the lock. Selects work->session. */
void named_resume_stream(named_lock *lock, session *own);
/* Call before it unlocks, if the stream stays open. Errors: RQ_ENOMEM. */
rq_err named_suspend_stream(named_lock *lock, session *own);
/* The stream is closed while it holds the lock: as named_drop_stream(). */
void named_close_stream(named_lock *lock, bool share);
/* The stream ends without the lock. A transaction that it owns is rolled back, or becomes shared if `share` is set. */
void named_drop_stream(named_session *n, const session *own, bool share);

#endif
