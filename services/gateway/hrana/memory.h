/* The outcome of a request of Hrana with an Idempotency-Key. When it is sent again, it gives the first answers and does
 * nothing twice, and what the first attempt didn't come to is done.
 *
 * Each write that it brings into the log, a whole transaction or a statement by itself, has a key of its own: the
 * client's and its place in the request. With the write's answer the database keeps what the client was told since the
 * write before: of reads, and of the transaction's statements. So the calls of a second attempt find their answers
 * here, by their places. A call that isn't here wasn't done. */
#ifndef RQ_GATEWAY_HRANA_MEMORY_H
#define RQ_GATEWAY_HRANA_MEMORY_H

#include "session/calls.h"

typedef struct hrana_memory {
        rq_buf key;              /* the client's; empty: there is none, and nothing is remembered */
        key_use use;             /* of that key by this request */
        bool for_0_3;            /* a node of that version may replay what is recorded */
        uint64_t deadline_us;    /* the client's, if its attempts are fenced; else 0 */
        bool keeps_order;        /* a failed write is replayed as failed, once a later write has been done */
        uint64_t other_request;  /* not 0: an earlier attempt had this different fingerprint */
        rq_buf write_key;        /* room for that of a write */
        uint32_t request;        /* the one at hand, from 1 on */
        rq_uuid inherited;       /* the transaction that was begun before the first of them, if any */
        uint64_t place;          /* of the next call: its request and step */
        bool in_transaction;     /* it is within one */
        bool ends_inherited;     /* it is the COMMIT of the inherited one */
        rq_buf told;             /* what the client was told since the last write */
        size_t told_before;      /* the call at hand */
        rq_buf known;            /* of an earlier attempt */
        size_t at, told_at;      /* how far the calls have come in it, and in what was told before that write */
} hrana_memory;

void hrana_memory_done(hrana_memory *m);

/* Makes the call the fence of this attempt, which must precede the question if there is a deadline. Errors:
 * RQ_ENOMEM. */
rq_err hrana_memory_fence(hrana_memory *m, call *c);
/* Appends statements that read what an earlier attempt has left. Errors: RQ_ENOMEM. */
rq_err hrana_memory_question(const hrana_memory *m, const gateway *gw, rq_buf *statements);
/* Takes its answer, typed. Errors: RQ_ENOMEM; RQ_ETOOBIG: so much was told between two writes that it isn't known;
 * RQ_EEXIST: the key is another user's; RQ_EIO, RQ_EPROTO: that couldn't be read now;
 * RQ_ETIMEOUT: the deadline has passed, and records may be missing. */
rq_err hrana_memory_learn(hrana_memory *m, rq_bytes document);
static inline bool hrana_memory_is_empty(const hrana_memory *m) { return m->known.size == 0; }

/* As session_protocol.before_call: supplies the result that the call had in an earlier attempt, or names it. */
int hrana_memory_replay(hrana_memory *m, uint32_t step, bool in_transaction, call *c, call_result *ret_result);
/* Whether an earlier attempt has written at a later place of the request at hand. A baton has no savepoints, so a retry
 * may fail to cut a text at the RELEASE that committed. */
bool hrana_memory_skips_write(const hrana_memory *m);
/* Gives the call the key that it needs if it becomes a log entry. Errors: RQ_ENOMEM. */
rq_err hrana_memory_name(hrana_memory *m, call *c);
/* Records the result of a call that was made. Errors: RQ_ENOMEM. */
rq_err hrana_memory_note(hrana_memory *m, const call_result *result);

#endif
