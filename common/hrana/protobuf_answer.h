/* Hrana's Protobuf: what clients are sent. Answers are made as JSON of one fixed form, by the store
 * (services/store/core/typed_rows.h) and hrana/run; here they are put into messages, value by value. */
#ifndef RQ_HRANA_PROTOBUF_ANSWER_H
#define RQ_HRANA_PROTOBUF_ANSWER_H

#include "hrana/request.h"

/* Errors of all: RQ_ENOMEM, RQ_EPROTO (the JSON is of another form). */

/* The response to a request, as this field. answer: what it says: a result, is_autocommit; empty: nothing. */
rq_err hrana_protobuf_put_response(rq_buf *out, uint32_t field, hrana_kind kind, rq_bytes answer);

/* {"message":...,"code":...} as this field; 0: as a message of its own. */
rq_err hrana_protobuf_put_error(rq_buf *out, uint32_t field, rq_bytes error);

/* A line of a cursor, as this field; 0: with its length alone before it. */
rq_err hrana_protobuf_put_entry(rq_buf *out, uint32_t field, rq_bytes line);

/* A message as this field, or, without one, with its length alone before it; wire_end() follows. */
rq_err hrana_protobuf_begin(rq_buf *out, uint32_t field, size_t *ret_start);

/* Single fields; a text is there even if it is empty. */
rq_err hrana_protobuf_put_text(rq_buf *out, uint32_t field, rq_bytes text);
rq_err hrana_protobuf_put_number(rq_buf *out, uint32_t field, uint64_t number);

#endif
