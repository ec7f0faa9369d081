/* The parsed body of a Hrana request over HTTP. Any one thread at a time may use it. */
#ifndef RQ_GATEWAY_HRANA_INPUT_H
#define RQ_GATEWAY_HRANA_INPUT_H

#include "hrana/http_body.h"
#include "hrana/stream.h"

typedef enum body_form { FORM_PIPELINE, FORM_CURSOR, FORM_SINGLE, FORM_STATEMENTS } body_form;

/* What may hold for all requests of a body, before any has run. None does if a request cannot be read. */
typedef enum hrana_property {
        ALL_LEAVE_OPEN,     /* none is a close */
        ALL_RUN,            /* none is a describe */
        ALL_ONLY_READ,      /* hrana/look_ahead.h */
        ALL_ONLY_END,       /* likewise */
        ALL_WRITE_NOTHING,  /* likewise */
        HRANA_PROPERTIES,
} hrana_property;

typedef struct hrana_input {
        /* The caller sets these, and zeroes the rest. */
        hrana_encoding encoding;
        body_form form;
        hrana_kind kind;         /* of the request of FORM_SINGLE */

        rq_arena *arena;
        hrana_body body;
        rq_err err;              /* RQ_ENOMEM or RQ_ETOOBIG */
        char problem[JSON_TREE_PROBLEM_BYTES]; /* of the body as a whole; empty: none */
        bool is_empty;           /* a pipeline in JSON without requests */
        hrana_request sole;      /* of the other forms */
        char sole_problem[HRANA_PROBLEM_BYTES];

        uint8_t known, holding;  /* bits of hrana_property */
        bool has_fingerprint;
        uint64_t fingerprint;
} hrana_input;

/* text is borrowed for as long as the input is used. in_advance: also decodes the requests of a pipeline, and
 * prepares the results of the functions below. */
void hrana_input_read(hrana_input *in, rq_bytes text, bool in_advance);
void hrana_input_done(hrana_input *in);

/* Passes each request to visit, before any has run. Returns false if visit does, or if a request cannot be read. */
bool hrana_input_visit(const hrana_input *in, bool (*visit)(const hrana_request *request, void *arg), void *arg);

/* stream: has the stored SQL. */
bool hrana_input_has(hrana_input *in, hrana_property property, const hrana_stream *stream);

/* Of the statements, for an Idempotency-Key; 0: a request cannot be read. */
uint64_t hrana_input_fingerprint(hrana_input *in);

#endif
