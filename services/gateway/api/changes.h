/* A browser's EventSource that gets another status than 200 gives up for ever. So one that is refused for a while only
 * gets an empty answer, and comes back. */
#ifndef RQ_GATEWAY_API_CHANGES_H
#define RQ_GATEWAY_API_CHANGES_H

#include "core/params.h"
#include "server/http_conn.h"

struct endpoint_functions;

bool changes_is_stream(const struct endpoint_functions *functions);
bool changes_wants_events(const http_request *request, const params *p);
void changes_send_back(http_conn *conn, error_code why);

#endif
