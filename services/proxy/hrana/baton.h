/* Batons of nodes, and those that the proxy gives to HTTP clients. Pure functions.
 *
 * A node's baton is portable if it holds only counters and settings. It then grants nothing, works at every node, and
 * reaches the client unchanged. Any other baton is sealed: the proxy adds the node and the name of the stored SQL, and
 * authenticates all of it together with the stream's owner. services/gateway/hrana/streams.c defines a node's forms. */
#ifndef RQ_PROXY_HRANA_BATON_H
#define RQ_PROXY_HRANA_BATON_H

#include "base/keyed_hash.h"
#include "core/retry.h"

enum { BATON_BYTES = 256, BATON_SEALED_BYTES = BATON_BYTES + 64 }; /* with the NUL */

/* Where a stream continues. {0}: a new stream. */
typedef struct stream_position {
        node_id node;            /* that gave the baton */
        char baton[BATON_BYTES];
} stream_position;

/* Copies a node's baton. false: it is too long, or has characters that no node uses. */
bool baton_copy(rq_bytes text, char ret_baton[static BATON_BYTES]);

bool baton_has_transaction(const char *baton);
bool baton_has_temporary(const char *baton);
bool baton_is_portable(const char *baton); /* also true for "" */

/* texts: the name of the stream's stored SQL; 0: it has none. */
void baton_seal(const rq_hash_key *key, rq_hash128 owner, const stream_position *position, uint64_t texts,
                char ret_sealed[static BATON_SEALED_BYTES]);

/* Reads a client's baton. false: it is neither portable, nor sealed with this key for this owner. */
bool baton_open(const rq_hash_key *key, rq_hash128 owner, rq_bytes text, stream_position *ret_position,
                uint64_t *ret_texts);

#endif
