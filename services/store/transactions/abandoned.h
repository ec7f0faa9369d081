/* Why a node has ended transactions between their requests. Their clients ask later, when the database may have been
 * closed or replaced, so the reasons belong to the node. Thread-safe. */
#ifndef RQ_STORE_ABANDONED_H
#define RQ_STORE_ABANDONED_H

#include <stdint.h>

#include "base/rng.h"

enum { ABANDONED_MAX = 1024 }; /* the latest ones are kept */

/* Begins as zeroes. */
typedef struct abandoned {
        struct abandoned_entry *ring;
        uint64_t count;
} abandoned;

void abandoned_done(abandoned *a);

/* why: a static text for the client. Without memory, it isn't kept. */
void abandoned_add(abandoned *a, const rq_uuid *id, const char *why);
/* For a transaction that begins again under its id. */
void abandoned_remove(abandoned *a, const rq_uuid *id);
/* NULL: it isn't known. */
const char *abandoned_why(abandoned *a, const rq_uuid *id);

#endif
