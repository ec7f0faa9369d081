#include "chain/chain_id.h"

#include <stdio.h>

rq_err chain_id_make(const rq_uuid *cluster, const char *key_file, chain_id *ret_id, rq_buf *problem) {
        char uuid[RQ_UUID_TEXT_BYTES], key[ENCRYPTION_ID_BYTES] = "";
        chain_id id = { .cluster = *cluster, .has_key = key_file != NULL };
        const rq_err r = id.has_key ? encryption_key_read(key_file, &id.key, problem) : RQ_OK;
        if (r < 0)
                return r;
        if (id.has_key)
                encryption_key_id(&id.key, key);
        (void) snprintf(id.text, sizeof id.text, "%s%s%s", rq_uuid_text(cluster, uuid), id.has_key ? "." : "", key);
        *ret_id = id;
        chain_id_wipe(&id);
        return RQ_OK;
}

void chain_id_wipe(chain_id *id) { explicit_bzero(id, sizeof *id); }

const char *chain_id_key_part(const char *text) { return text + strcspn(text, "."); }

rq_err chain_id_key_part_of_file(const char *key_file, char part[static CHAIN_ID_BYTES], rq_buf *problem) {
        const rq_uuid none = {0};
        chain_id id;
        const rq_err r = chain_id_make(&none, key_file, &id, problem);
        if (r >= 0)
                (void) strcpy(part, chain_id_key_part(id.text));
        chain_id_wipe(&id);
        return r;
}
