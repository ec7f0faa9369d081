/* Shared by the access_*.c files. An *item* is a user, role, token or key: a message whose first field is its name. */
#ifndef RQ_PROTO_ACCESS_ITEMS_H
#define RQ_PROTO_ACCESS_ITEMS_H

#include <stddef.h>

#include "access.h"

/* The lists of a catalog are read as lists of these. */
typedef void access_item;

enum { ACCESS_NAME_OFFSET = offsetof(Rq__AccessUser, name) };
_Static_assert(offsetof(Rq__AccessRole, name) == ACCESS_NAME_OFFSET &&
               offsetof(Rq__AccessToken, id) == ACCESS_NAME_OFFSET &&
               offsetof(Rq__AccessKey, name) == ACCESS_NAME_OFFSET, "all items begin with their name");

static inline const char *access_item_name(const access_item *item) {
        return *(char *const *) (const void *) ((const char *) item + ACCESS_NAME_OFFSET);
}

/* *ret_position: where the item is, or would be inserted. */
bool access_items_find(access_item *const *items, size_t count, rq_bytes name, size_t *ret_position);

/* The position of the first grant on this database or a later one. */
size_t access_first_grant(const Rq__AccessRole *role, uint64_t database);

#endif
