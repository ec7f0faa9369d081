/* The user that a transaction or a branch belongs to. Rights are encoded as in proto/rights.h. */
#ifndef RQ_STORE_OWNER_H
#define RQ_STORE_OWNER_H

#include "rights.h"

typedef struct owner {
        uint8_t size; /* 0: a client without restrictions */
        uint8_t name[RIGHTS_NAME_BYTES_MAX];
} owner;

static inline void owner_set(owner *o, rq_bytes encoded) {
        const rq_bytes user = rights_decode(encoded).user;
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

#endif
