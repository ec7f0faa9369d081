/* Hrana's Protobuf: what clients send. The schema is that of libSQL's docs/HRANA_3_SPEC.md; fields that aren't known
 * are ignored, as the protocol wants it. */
#ifndef RQ_HRANA_PROTOBUF_H
#define RQ_HRANA_PROTOBUF_H

#include "arena.h"
#include "hrana/request.h"

/* Each: what isn't in the arena lies in message. problem: not empty: what is wrong with it. Errors: RQ_ENOMEM. */

/* A StreamRequest, of HTTP. */
rq_err hrana_protobuf_request(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                              char problem[static HRANA_PROBLEM_BYTES]);
/* A RequestMsg, of a WebSocket. */
rq_err hrana_protobuf_socket_request(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                                     char problem[static HRANA_PROBLEM_BYTES]);
/* A Batch, of a cursor over HTTP. */
rq_err hrana_protobuf_batch(rq_arena *arena, rq_bytes message, hrana_request *ret_request,
                            char problem[static HRANA_PROBLEM_BYTES]);

typedef struct hrana_field {
        uint32_t number;
        bool is_bytes;           /* else value */
        uint64_t value;
        rq_bytes bytes;
} hrana_field;

/* Walks a message; *at starts at 0. false: its end, or, if *at isn't there, it is malformed. */
bool hrana_protobuf_next(rq_bytes message, size_t *at, hrana_field *ret_field);

/* Which field a request of this kind is in a StreamRequest and a StreamResponse, in a RequestMsg and a ResponseOkMsg;
 * 0: none. */
uint32_t hrana_protobuf_place(hrana_kind kind, bool of_socket);

#endif
