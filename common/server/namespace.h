/* Finds database names, which libSQL calls namespaces, in header values and paths. Nodes and rq-proxy must agree on
 * them. Pure; the caller validates the names. */
#ifndef RQ_NAMESPACE_H
#define RQ_NAMESPACE_H

#include "base/bytes.h"

#define NAMESPACE_DOMAIN_RULE "must be a DNS name such as db.example.com, without a wildcard, scheme or port"

/* A list has each name after a comma. Adds the name, unless it is the list's only one. Bytes that are unsafe in a
 * header become '?'. Errors: RQ_ENOMEM. */
rq_err namespace_add(rq_buf *list, rq_bytes name, bool lowercases);

/* Adds the names of another list, which are in base64. A malformed one is added as an invalid name. */
rq_err namespace_add_encoded(rq_buf *list, rq_bytes encoded);

/* "" is valid, and matches no host. */
bool namespace_domain_is_valid(const char *domain);

/* The DNS name in a value of Host or X-Forwarded-Host. Empty for an IP address. */
rq_bytes namespace_host_name(rq_bytes host);

/* NAME if the host is NAME.domain; otherwise empty. */
rq_bytes namespace_of_host(rq_bytes host, const char *domain);

/* Whether a WebSocket may be opened at this decoded path, which follows the base URL. Any other one may be an attempt
 * to name a database. */
bool namespace_is_socket_path(rq_bytes path);
#define NAMESPACE_SOCKET_PATH_TEXT "no WebSocket at this path: use /, or /databases/NAME/ to name a database"

#endif
