/* Lookups in the table of all endpoints. */
#ifndef RQ_GATEWAY_ENDPOINTS_H
#define RQ_GATEWAY_ENDPOINTS_H

#include "request/endpoint.h"

extern const endpoint_functions backup_endpoint, readyz_endpoint, status_endpoint;

/* The endpoint that takes this method at this path. If none does, it is one of that path, which
 * knows the allowed methods. NULL: there is no such path. path: percent-decoded. */
const endpoint *endpoint_find(rq_bytes path, unsigned method);

/* What an endpoint does with a request that names a database. */
typedef enum endpoint_scope {
        SCOPE_CLUSTER,    /* refuses it */
        SCOPE_CATALOG,    /* finds the names in its own path */
        SCOPE_NODE,       /* touches no data, and needs the name to exist. Only /status and /readyz get its number */
        SCOPE_DATABASE,   /* gets a confirmed number in params.database */
        SCOPE_STATEMENTS, /* may get a hint (cluster/database_names.h) */
} endpoint_scope;

endpoint_scope endpoint_scope_of(const endpoint *e);

/* Whether it only reads, whatever the method. */
bool endpoint_only_reads(const endpoint *e);

/* Whether it takes the parameter as_of; branch. */
bool endpoint_reads_past(const endpoint *e);
bool endpoint_takes_branch(const endpoint *e);

/* All methods that are allowed at the path of e. */
unsigned endpoint_methods(const endpoint *e);

const endpoint *endpoint_at(size_t index); /* walks over the table; NULL: its end */
size_t endpoint_index(const endpoint *e);

/* Gives each entry of m->server.endpoints its path. */
void endpoints_name_metrics(metrics *m);

#endif
