/* Private to http_*.c: makes requests of the bytes of a connection. Knows HTTP/1.x through
 * llhttp, which only this file's source uses. Refuses what isn't HTTP, is too long, or could be
 * read in two ways. */
#ifndef RQ_HTTP_REQUESTS_H
#define RQ_HTTP_REQUESTS_H

#include "server/http_state.h"

void http_requests_init(http_conn *conn);
void requests_done(http_conn *conn);
void requests_forget(http_conn *conn); /* to be called between two requests */

/* Parses until a request is in work, and tells the server's handlers. Returns how many bytes were used. */
size_t requests_parse(http_conn *conn, const uint8_t *data, size_t size);
/* Whether parsing was stopped within a request, and goes on without another byte. */
bool requests_is_due(const http_conn *conn);

/* Takes the next turn's share of a compressed body. arg: the connection. */
void requests_go_on(void *arg);

/* Frees the buffers of a head that no handler uses. An incomplete request gets 503. */
void requests_shed(http_conn *conn);

#endif
