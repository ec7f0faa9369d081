/* Private to http_*.c: compresses answers and inflates bodies, with gzip. */
#ifndef RQ_HTTP_ENCODING_H
#define RQ_HTTP_ENCODING_H

#include "server/http_state.h"

/* Chooses by the request's Content-Encoding and Accept-Encoding. False: the body has an encoding
 * that we don't know. */
bool encoding_choose(http_conn *conn, rq_bytes of_body, rq_bytes accepted);
bool encoding_is_of_body(const http_conn *conn);
void encoding_leave_body(http_conn *conn); /* the body is taken as it comes */

/* Takes a piece of a body that is gzip. Its content goes to the handlers, at most
 * HTTP_INFLATE_BYTES in a turn of the loop. If something is left then, it is kept, the connection
 * is held, and goes on in the next turn. Returns the status of a refusal; 0: none. */
unsigned encoding_take(http_conn *conn, rq_bytes piece);
/* Goes on with the rest, if the connection is held for that. */
unsigned encoding_go_on(http_conn *conn);
/* The body is complete. Returns the status of a refusal; 0: the gzip is complete, too. */
unsigned encoding_end(http_conn *conn);

/* Whether an answer with this head, of at least size bytes, is to be compressed. */
bool encoding_wanted(const http_conn *conn, const http_head *head, size_t size);
/* Begins to compress. False: it can't be done now, so send the answer as it is. */
bool encoding_begin(http_conn *conn);
bool encoding_is_on(const http_conn *conn); /* the answer is compressed */
/* Compresses both parts, as far as gzip gives output now. last: nothing follows. *ret_piece is
 * valid until the next call for any connection. Errors: RQ_ENOMEM. */
rq_err encoding_put(http_conn *conn, rq_bytes first, rq_bytes second, bool last, rq_bytes *ret_piece);
/* Ends the encodings of a request and its answer. True: the connection was held for the rest of the
 * body. */
bool encoding_done(http_conn *conn);

#endif
