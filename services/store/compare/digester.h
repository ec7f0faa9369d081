/* Digests pieces of the content beside the writer, for the comparison with other nodes. The
 * writer's thread opens a read transaction right behind the entry that asks for a digest, so that
 * the transaction sees exactly that index. A thread of its own then reads the piece. It works on
 * one piece at a time. What is asked for meanwhile is left out: a missing digest says nothing.
 *
 * A comparison that somebody waits for also checks the whole database (full_check.h), while its pieces are read. */
#ifndef RQ_STORE_DIGESTER_H
#define RQ_STORE_DIGESTER_H

#include "compare/content_digest.h"
#include "digest_entry.h"
#include "disk/damage.h"
#include "loop/loop.h"
#include "storage/files.h"

typedef struct digester digester;

typedef struct digest_result {
        uint64_t index;
        uint64_t database;        /* set by the registry */
        uint64_t tag;             /* of the entry; 0: none */
        uint64_t cpu_us, took_us; /* CPU time of the thread; time in all */
        content_piece piece;      /* hash 0: it failed */
        char damage[DAMAGE_TEXT_BYTES]; /* that is certain by now; "": none */
        bool is_checking;         /* see Digest.is_checking */
} digest_result;

/* wake: signalled when a result is there. Errors: RQ_ENOMEM. */
rq_err digester_new(files *f, rq_wake *wake, digester **ret_digester);
digester *digester_free(digester *d); /* ends the piece at hand; accepts NULL */

/* Begins to digest the piece that body names (digest_entry.h). To be called between the commit of
 * index and the next one, on the writer's thread. outcome_hash: of a named database, whose outcomes 0.4 compares in no
 * other way, and go into the first piece of a pass; 0 for the default one. */
void digester_begin(digester *d, uint64_t index, uint64_t outcome_hash, rq_bytes body);

/* For an entry that the writer cannot reach, because of damage. The result says so, and ends the database. */
void digester_decline(digester *d, uint64_t index, rq_bytes body);

/* The loop's. True: *ret_result is the caller's, who ends it with content_piece_done(). */
bool digester_take(digester *d, digest_result *ret_result);

#endif
