/* The user that a transaction, a branch or temporary tables belong to. Rights are encoded as in proto/rights.h. */
#ifndef RQ_STORE_OWNER_H
#define RQ_STORE_OWNER_H

#include "access.h"
#include "catalog.h"

typedef struct owner {
        uint8_t size; /* 0: a client without restrictions */
        uint8_t name[RIGHTS_NAME_BYTES_MAX];
        uint64_t catalog_index; /* the access catalog had the user then */
} owner;

static inline void owner_set(owner *o, rq_bytes encoded) {
        const rights r = rights_decode(encoded);
        const rq_bytes user = r.user;
        o->catalog_index = r.catalog_index;
        o->size = (uint8_t) user.size;
        if (user.size > 0)
                memcpy(o->name, user.data, user.size);
}

/* A user of the catalog is admitted to what it has made itself, with any of its tokens. A client without restrictions
 * is admitted to everything. */
static inline bool owner_admits(const owner *o, rq_bytes encoded) {
        return encoded.size == 0 ||
               (o->size > 0 && rq_bytes_equal(rq_bytes_of(o->name, o->size), rights_decode(encoded).user));
}

/* Why nobody can return to what this user has in that database, as a static text. NULL: somebody can.
 * After a restart, the gateway may have known a later catalog than the store. */
static inline const char *owner_why_gone(const owner *o, const database_catalog *c, uint64_t database) {
        if (catalog_has_dropped(c, database))
                return "its database was dropped";
        const bool is_gone = o->size > 0 && c->access != NULL && access_catalog_index(c->access) >= o->catalog_index &&
                             !access_has_subject(access_catalog_content(c->access), rq_bytes_of(o->name, o->size));
        return is_gone ? "its user was dropped" : NULL;
}

#endif
