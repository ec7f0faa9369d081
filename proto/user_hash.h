/* The number that stands for a user's name in the log and in the database. It is the same on every node. */
#ifndef RQ_PROTO_USER_HASH_H
#define RQ_PROTO_USER_HASH_H

#include "base/keyed_hash.h"

/* 0 for an empty name, which is anonymous. */
static inline uint64_t user_hash_of(rq_bytes name) {
        static const rq_hash_key same_everywhere = {0};
        return name.size > 0 ? rq_keyed_hash(&same_everywhere, name).low | 1 : 0;
}

#endif
