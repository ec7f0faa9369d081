/* A small request on a connection that libcurl has only made (rq_http_connect()). A whole transfer of libcurl takes
 * more processor time than a node needs for an INSERT, which would distort what `rqctl bench` measures. */
#ifndef RQ_CLIENT_IO_HTTP_QUICK_H
#define RQ_CLIENT_IO_HTTP_QUICK_H

#include "io/http.h"

/* Whether the client's connection can take a request: it exists, and the node hasn't closed it. */
bool http_quick_is_open(const http_client *client);

/* Sends the request to `target`, the part of its URL behind the host, and reads the answer. *ret_reusable: the
 * connection may take another request. A response of more than 64 MiB fails with RQ_HTTP_TOO_LARGE. */
rq_http_result http_quick_exchange(const http_client *client, const http_request *request, const char *target,
                                   rq_http_response *response, bool *ret_reusable);

#endif
