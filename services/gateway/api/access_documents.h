/* The objects of the access catalog as JSON. None contains a hash. Each function returns the caller's reference, or
 * NULL if memory is short: a list never lacks an item. */
#ifndef RQ_GATEWAY_ACCESS_DOCUMENTS_H
#define RQ_GATEWAY_ACCESS_DOCUMENTS_H

#include <jansson.h>

#include "access.h"
#include "catalog.h"
#include "users/permissions.h"

/* Each takes both references, and accepts NULL for them. */
json_t *document_append(json_t *take_array, json_t *take_item);
json_t *document_set(json_t *take_object, const char *name, json_t *take_value);

/* The name of a live database; NULL for any other. */
const char *document_live_name(const database_catalog *databases, uint64_t number);

json_t *document_of_permissions(rq_permissions permissions);
json_t *document_of_grant(const database_catalog *databases, uint64_t database, rq_bytes table, unsigned privileges);
json_t *document_of_role(const Rq__AccessRole *role, const database_catalog *databases, bool with_dropped);
json_t *document_of_user(const Rq__AccessUser *user);
json_t *document_of_token(const Rq__AccessToken *token);
json_t *document_of_key(const Rq__AccessKey *key);
/* With the secret, for the response that creates it. */
json_t *document_of_new_token(const Rq__AccessOperation *creation, const char *text);

#endif
