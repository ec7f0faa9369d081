/* The parsed body of a Hrana request over HTTP. Any one thread at a time may use it. */
#ifndef RQ_GATEWAY_HRANA_INPUT_H
#define RQ_GATEWAY_HRANA_INPUT_H

#include "hrana/http_body.h"

typedef enum body_form { FORM_PIPELINE, FORM_CURSOR, FORM_SINGLE, FORM_STATEMENTS } body_form;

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
} hrana_input;

/* text is borrowed for as long as the input is used. in_advance: also decodes the requests of a pipeline. */
void hrana_input_read(hrana_input *in, rq_bytes text, bool in_advance);
void hrana_input_done(hrana_input *in);

#endif
