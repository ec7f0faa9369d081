/* The stream of committed entries to this node's store: what comes next, and how much may be on its
 * way. Each FETCH begins a new stream. Knows no sockets and no bytes. */
#ifndef RQ_CONSENSUS_CORE_STREAM_H
#define RQ_CONSENSUS_CORE_STREAM_H

#include "base/rng.h"
#include "raft/raft_trail.h"

enum {
        STREAM_WINDOW_BYTES = 16 * 1024 * 1024, /* unacknowledged bytes, or one record */
        STREAM_BATCH_BYTES  = 1024 * 1024,      /* bytes in one message, or one record */
        STREAM_BATCHES_MAX  = 1024,             /* batches that are counted one by one; more are counted together */
};

typedef enum stream_state {
        STREAM_CLOSED,   /* there is no store, or it hasn't asked yet */
        STREAM_OPEN,
        STREAM_MISFIT,   /* the store doesn't fit this log: nothing is sent */
} stream_state;

typedef struct stream_fetch {
        raft_index from;
        raft_term applied_term;
        rq_uuid database_id;  /* zero: the store is fresh */
        uint64_t clock_us;
        raft_index checkpoint;
        /* The store needs another node's database, as of this entry or a later one. 0: it goes on
         * by the log. */
        raft_index wanted;
} stream_fetch;

typedef struct stream {
        stream_state state;
        const char *misfit;      /* why, as static text */
        bool foreign;            /* the store is another cluster's */
        rq_uuid id;
        raft_index taken;        /* Applied.taken_index; it advances although a database stalls */
        bool has_databases;      /* the store has reported ranges */
        bool said_commit;        /* the first COMMITTED was sent */
        raft_index next, applied, checkpoint;
        uint64_t in_flight_bytes;
        uint64_t held_bytes;     /* the next record has so many bytes, and waits for room */
        struct { raft_index last; uint64_t bytes; } sent[STREAM_BATCHES_MAX];
        uint32_t head, tail;     /* they only count up; the place is the remainder */
} stream;

/* Errors: RQ_EDIVERGED (the state is STREAM_MISFIT, and misfit says why). */
rq_err stream_open(stream *s, const stream_fetch *fetch, const rq_uuid *id, const raft_trail *trail,
                   const rq_uuid *database_id);
void stream_close(stream *s);

/* What to send now, if anything: entries from *ret_first on, with at most *ret_bytes unless it is a
 * single record. If *ret_last is below *ret_first, only the commit index is sent. Nothing is sent
 * until a commit index is known since the start. */
bool stream_wants(const stream *s, raft_index commit, bool commit_known, raft_index *ret_first,
                  raft_index *ret_last, uint64_t *ret_bytes);

/* Whether a message of so many bytes fits the window. If not, the stream asks for it again when it
 * does. */
bool stream_fits(stream *s, uint64_t bytes);
void stream_sent(stream *s, uint64_t count, uint64_t bytes); /* count: of indexes */

/* The store has queued the entries up to `taken` for their databases, so they leave the window. Errors: RQ_EPROTO. */
rq_err stream_taken(stream *s, raft_index taken);

/* Errors: RQ_EPROTO (the store can't have applied that). */
rq_err stream_acknowledged(stream *s, raft_index applied, raft_index checkpoint);

#endif
