/* Streams between two requests over HTTP. A client names its stream by the baton that it got with the last answer,
 * which is good for one request. A stream without a transaction or stored texts needs no memory here: its baton says
 * all there is to know, and is good at every node, and for ever. That of a transaction names it: so its client can end
 * it, and go on, also where it isn't open any more. */
#ifndef RQ_GATEWAY_HRANA_STREAMS_H
#define RQ_GATEWAY_HRANA_STREAMS_H

#include "base/bytes.h"
#include "base/list.h"
#include "base/table.h"
#include "database_mark.h"
#include "hrana/stream.h"
#include "request/exchange.h"
#include "session/work.h"

typedef struct hrana_streams {
        rq_table by_baton;
        rq_list kept;            /* the longest unused first */
        rq_list claims;          /* hrana_claim */
        uint64_t count;          /* batons given for streams with nothing to remember */
} hrana_streams;

enum {
        HRANA_BATON_BYTES  = 64 + SESSION_NOTES_BYTES + DATABASE_MARK_BYTES_MAX,
        HRANA_KEPT_S       = 600,
};

hrana_streams *hrana_streams_new(void); /* NULL: out of memory */
hrana_streams *hrana_streams_free(hrana_streams *streams); /* accepts NULL, returns it */

static inline bool hrana_baton_has_transaction(rq_bytes baton) { return baton.size > 0 && baton.data[0] == 't'; }

/* The transaction that a client's request continues: that of its session URL, or else of its baton. False: none. */
bool hrana_transaction_of(const exchange *client, rq_bytes baton, rq_uuid *ret_id);

/* A request in progress that came with the baton of a transaction. If another request brings a baton of the same
 * transaction, the client has given up on the first one: it is rolling back, or sending the request again. The first
 * one must not go on to take the write lock, since nobody would get its new baton. */
typedef struct hrana_claim {
        rq_list node;
        rq_uuid transaction;
        session_work *work;      /* NULL: it claims nothing */
        /* Must respond to the request, which rolls its transaction back. is_same: that is still the baton's. */
        void (*supersede)(exchange *client, bool is_same);
} hrana_claim;

#define HRANA_SUPERSEDED_TEXT                                                                                          \
        "a later request has used the same baton or session text, and the open transaction was rolled back"

/* Supersedes the earlier request with this baton's transaction, unless that is ending it or has none open, and
 * registers this one. Does nothing for other batons. To be called before the request waits for anything. */
void hrana_claim_take(hrana_claim *claim, session_work *work, rq_bytes baton,
                      void (*supersede)(exchange *client, bool is_same));
void hrana_claim_release(hrana_claim *claim); /* accepts a zeroed one */

/* Takes the stream out; baton: empty: a new one. A transaction that nobody knows here any more is in doubt.
 * false: there is no other stream of this baton (any more); *ret_stream then has the notes and settings that the
 * baton carries. The caller has checked that the baton's mark is that of the client's database. */
bool hrana_streams_take(const exchange *client, rq_bytes baton, hrana_stream *ret_stream);

/* For a stream whose transaction is certainly lost. If that had run no statement when the baton was given, begins a new
 * one in its place, and returns true. */
bool hrana_stream_begin_again(hrana_stream *stream, rq_bytes baton);

/* Keeps *take_stream, which is empty then, for the client's next request. Errors: RQ_ENOMEM; the stream has ended. */
rq_err hrana_streams_keep(const exchange *client, hrana_stream *take_stream,
                          char ret_baton[static HRANA_BATON_BYTES]);

/* The same for a stream in a transaction whose client gets no new baton: the one that it has stays good. */
void hrana_streams_put_back(const exchange *client, hrana_stream *take_stream);

#endif
