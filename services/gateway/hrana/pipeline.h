/* The Hrana requests of one HTTP body, and the stream that runs them. All forms of a body have a pipeline. */
#ifndef RQ_GATEWAY_HRANA_PIPELINE_H
#define RQ_GATEWAY_HRANA_PIPELINE_H

#include "hrana/input.h"
#include "hrana/memory.h"
#include "hrana/relayed.h"
#include "hrana/run.h"
#include "hrana/streams.h"

#define PROTOCOL_ERROR "HRANA_PROTO_ERROR"

typedef struct pipeline {
        hrana_run run;
        hrana_stream stream;
        hrana_claim claim;
        hrana_memory memory;     /* with an Idempotency-Key */
        bool lost_texts;         /* sent again, and the stream's stored SQL is gone */
        bool is_open;            /* the baton's stream was found */
        bool expired;            /* sent again, with a baton whose transaction wasn't committed */
        bool is_of_socket;       /* rq-proxy relays it from a WebSocket */
        socket_relay relay;
        socket_report report;
        hrana_input in;          /* rq-proxy checks credentials with an empty one */
        rq_arena *arena;         /* of a request in Protobuf; NULL for JSON, which uses the input's */
        hrana_request request;
        rq_buf results;
        rq_buf base_url;         /* of a named database */
        rq_err err;              /* of putting results together */
        uint32_t done_count;     /* of requests */
        bool prepares_rollback;  /* the only one so far has described a ROLLBACK on a new stream */
        bool closed, inside;
        bool again;              /* a request is done, and the next has not started */
} pipeline;

typedef struct hrana_exchange {
        pipeline *pipeline;
        hrana_encoding encoding;
        bool before_hrana;       /* POST / */
} hrana_exchange;

_Static_assert(sizeof(hrana_exchange) <= EXCHANGE_OWN_BYTES, "it has its place in the exchange");

static inline pipeline *pipeline_of(exchange *ex) { return ((hrana_exchange *) exchange_own(ex))->pipeline; }

/* NULL: no memory. */
pipeline *pipeline_new(exchange *ex, hrana_encoding encoding);
/* For ex->on_free. */
void pipeline_free(exchange *ex);

static inline bool pipeline_has(pipeline *p, hrana_property property) {
        return hrana_input_has(&p->in, property, &p->stream);
}

/* Whether the stream ends with this body. Also true if a request of a pipeline cannot be read. */
bool pipeline_closes(pipeline *p);

/* Runs the requests one after the other on the stream, which pipeline_start() has taken, and responds. */
void pipeline_run(exchange *ex);

#endif
