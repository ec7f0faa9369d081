/* Which database a request names: by the base URL /databases/NAME/, or by the header X-Namespace. Pure. */
#ifndef RQ_GATEWAY_DATABASE_PATH_H
#define RQ_GATEWAY_DATABASE_PATH_H

#include <stdbool.h>

#include "base/bytes.h"
#include "catalog.h"

#define DATABASES_PATH "/databases/"
#define DATABASE_NAME_RULE \
        "a database name has 1 to 63 of the characters a-z, 0-9, - and _, and begins with a letter or digit"
#define DATABASE_OTHER_SELECTORS "X-Namespace-Bin, the host name or rq-proxy -database"
#define DATABASE_NAMES_DIFFER \
        "the path and X-Namespace name different databases (" DATABASE_OTHER_SELECTORS " may stand for X-Namespace)"
/* The token may have committed before its database was moved here, and got another number. */
#define DATABASE_TOKEN_IS_FOREIGN(what)                                                                                \
        "this " what " belongs to another database, or to one that was dropped. Nothing was done by this request. "    \
        "If it is a retry, an earlier attempt may have been applied: check that before you repeat the write"

typedef struct database_name { char text[DATABASE_NAME_BYTES_MAX + 1]; } database_name;

/* False: it is no valid name. */
bool database_name_read(rq_bytes text, database_name *ret_name);
bool database_name_is_default(rq_bytes text);

typedef struct database_path {
        rq_bytes name;     /* a valid name, inside one of the arguments; empty: the request names none */
        size_t base_bytes; /* the length of the base URL, which the endpoint's path follows; 0: there is none */
        bool is_catalog;   /* the path is about the database itself, as /databases/NAME/undrop is */
} database_path;

/* path: percent-decoded. namespaces: as in http_request. is_socket: the request opens a WebSocket, for which any path
 * will do. Returns the text of a 400, or NULL. */
const char *database_path_read(rq_bytes path, rq_bytes namespaces, bool is_socket, database_path *ret_path);

/* Splits "NAME/rest" into NAME and "/rest". */
rq_bytes database_path_take_name(rq_bytes *path);

#endif
