/* What sessions have in temporary tables between two requests: for each an image (sqlite/temporary_image.h), in memory,
 * by the number that the session's notes have. A store keeps nothing else of a session.
 *
 * Each state of the tables has a version. Whoever writes a new state names the one that it came from. If there is
 * another one by then, the client has missed the answer to a write, and nobody knows what it expects: the tables are
 * lost. So are the least recently used ones of a database that exceeds its share. Thread-safe. */
#ifndef RQ_STORE_TEMPORARIES_H
#define RQ_STORE_TEMPORARIES_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "catalog.h"
#include "routing_hint.h"

enum {
        TEMPORARIES_IDLE_S    = 600,
        TEMPORARY_BYTES_MAX   = 16 * 1024 * 1024, /* of one session's tables */
};
#define TEMPORARIES_GONE_TEXT                                                                                          \
        "the temporary tables of this session are gone: one node has them, until its rq-store ends or nobody has "     \
        "used them for 10 minutes. Begin a new session. " ROUTING_HINT ". A database also loses its oldest above "     \
        "temporary_sessions or temporary_table_bytes"

typedef struct temporaries temporaries;

temporaries *temporaries_new(void); /* NULL: out of memory */
temporaries *temporaries_free(temporaries *t); /* accepts NULL, returns it */

/* Returns the number of a new session's, which has no tables yet; 0: out of memory. They belong to the user of the
 * encoded rights `asker` (core/owner.h). */
uint64_t temporaries_add(temporaries *t, uint64_t database, rq_bytes asker, uint64_t *ret_version);
/* Whether they belong to another user, who must be told that they are lost. If not, notes its credential. */
bool temporaries_are_foreign(temporaries *t, uint64_t id, rq_bytes asker);
/* Appends the image; nothing: there are no tables. RQ_ENOENT: they are lost, or another node's; RQ_ENOMEM. */
rq_err temporaries_get(temporaries *t, uint64_t id, rq_buf *image, uint64_t *ret_version);
bool temporaries_has(temporaries *t, uint64_t id);
/* The tables were `from`, and are this now. The same may be said twice. Errors: RQ_ENOMEM; they are lost then. */
rq_err temporaries_set(temporaries *t, uint64_t id, uint64_t from, uint64_t version, rq_bytes image);

/* Forgets what nobody has used for a while, and what has lost its database, or the credential that used it last.
 * To be called about each second. date_us: for the expiry of tokens; 0: unknown. */
void temporaries_tend(temporaries *t, const database_catalog *catalog, uint64_t date_us);

#endif
