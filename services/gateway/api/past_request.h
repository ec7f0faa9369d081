/* Requests that ask for something else than the database as it is: as_of (docs/undo.md), branches
 * (docs/branches.md). */
#ifndef RQ_GATEWAY_PAST_REQUEST_H
#define RQ_GATEWAY_PAST_REQUEST_H

#include "request/endpoint.h"

/* Finds out what as_of and branch mean; a path may name the branch, too. Returns the text of a 400, or NULL. */
const char *past_request_read(const gateway *gw, const endpoint *e, const http_request *request, rq_bytes path,
                              params *p);

/* The endpoint's route, with the permissions that these parameters need. */
route past_request_route(const endpoint *e, const params *p);

#endif
