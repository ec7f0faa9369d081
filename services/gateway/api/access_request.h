/* What the endpoints of /access share. */
#ifndef RQ_GATEWAY_ACCESS_REQUEST_H
#define RQ_GATEWAY_ACCESS_REQUEST_H

#include <jansson.h>

#include "access.h"
#include "cluster/catalog_requests.h"

/* Follows the name of a user that the -auth file has, too. */
#define ACCESS_SHADOWED \
        "is also in this node's -auth file, which alone decides Basic logins with that name. Only Bearer tokens get " \
        "this user's roles"

/* /access/COLLECTION/NAME/ACTION. Absent parts are empty. */
typedef struct access_path {
        char collection[16], name[2 * ACCESS_NAME_BYTES_MAX], action[16];
} access_path;

/* Checks the query parameters, and splits the path. False: the request was refused. */
bool access_request_read(exchange *ex, access_path *ret_path);
void access_request_refuse_path(exchange *ex);

/* Both are borrowed for the call. A cluster without an access catalog has an empty one. */
typedef void access_request_then(exchange *ex, const Rq__AccessCatalog *access, const database_catalog *databases);

/* Reads both catalogs, linearizably, and refuses the request if that fails. *slot must be the first member of the
 * endpoint's state in exchange_own(). */
void access_request_load(exchange *ex, access_request_then **slot, access_request_then *then);

/* A NULL document means that memory was short. index: of the change; 0 for a read. */
void access_request_respond(exchange *ex, unsigned status, uint64_t index, json_t *take_document);

/* The same, but the members of `start` come first. That is an object from access_request_dump() with at least one. */
void access_request_respond_after(exchange *ex, uint64_t index, const char *start, json_t *take_document);
/* On any thread. NULL: out of memory. */
char *access_request_dump(const json_t *document, bool pretty);

#endif
