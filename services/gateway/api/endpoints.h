/* Lookups in the table of all endpoints. */
#ifndef RQ_GATEWAY_ENDPOINTS_H
#define RQ_GATEWAY_ENDPOINTS_H

#include "request/endpoint.h"

extern const endpoint_functions backup_endpoint, readyz_endpoint, status_endpoint;

/* The endpoint that takes this method at this path. If none does, it is one of that path, which
 * knows the allowed methods. NULL: there is no such path. path: percent-decoded. */
const endpoint *endpoint_find(rq_bytes path, unsigned method);

/* All methods that are allowed at the path of e. */
unsigned endpoint_methods(const endpoint *e);

const endpoint *endpoint_at(size_t index); /* walks over the table; NULL: its end */
size_t endpoint_index(const endpoint *e);

/* Gives each entry of m->server.endpoints its path. */
void endpoints_name_metrics(metrics *m);

#endif
