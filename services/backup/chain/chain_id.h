/* Which continuous backup it is: that of a cluster, and of a key if it is encrypted. One with another key is another,
 * and begins with a base copy of its own; so none is ever partly readable. Its text is "CLUSTER", or "CLUSTER.KEY"
 * where KEY tells keys apart and nothing else of them. */
#ifndef RQ_BACKUP_CHAIN_ID_H
#define RQ_BACKUP_CHAIN_ID_H

#include "base/rng.h"
#include "objects/encryption.h"

enum { CHAIN_ID_BYTES = RQ_UUID_TEXT_BYTES + 1 + ENCRYPTION_ID_BYTES };

typedef struct chain_id {
        char text[CHAIN_ID_BYTES];
        rq_uuid cluster;
        bool has_key;
        encryption_key key;
} chain_id;

/* key_file: NULL: not encrypted. Errors: those of encryption_key_read(). */
rq_err chain_id_make(const rq_uuid *cluster, const char *key_file, chain_id *ret_id, rq_buf *problem);
void chain_id_wipe(chain_id *id); /* no key stays in memory */

static inline const encryption_key *chain_id_key(const chain_id *id) { return id->has_key ? &id->key : NULL; }

/* ".KEY" of a text, or "". */
const char *chain_id_key_part(const char *text);
/* The same for the chains that a key file reads. key_file and errors: as for chain_id_make(). */
rq_err chain_id_key_part_of_file(const char *key_file, char part[static CHAIN_ID_BYTES], rq_buf *problem);

/* Whether two texts, each of a chain or of a cluster ID, name the same cluster. */
static inline bool chain_id_is_of(const char *text, const char *cluster) {
        return strncmp(text, cluster, RQ_UUID_TEXT_BYTES - 1) == 0;
}

#endif
