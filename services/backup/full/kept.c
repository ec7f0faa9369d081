#include "full/kept.h"

#include <stdio.h>

#include "base/cleanup.h"
#include "full/archive_file.h"
#include "full/stamped.h"

#define SUFFIX ".kept"

enum { NAME_BYTES = 1025 };

typedef struct copying {
        object_put *put;
        rq_buf *problem;
} copying;

static void put_freep(object_put **put) { *put = object_put_free(*put); }

rq_err kept_name(const char *key, const char *name, uint64_t wall_us, rq_buf *kept) {
        uint64_t made_us;
        const rq_err r = stamped_is(key, name, &made_us) ? rq_buf_append_text(kept, name)
                                                         : stamped_name(name, wall_us, kept);
        return r < 0 ? r : rq_buf_printf(kept, SUFFIX);
}

bool kept_is(const char *key, const char *name, uint64_t *ret_wall_us) {
        char original[NAME_BYTES];
        const char *suffix = strrchr(name, '.');
        if (suffix == NULL || strcmp(suffix, SUFFIX) != 0)
                return false;
        (void) snprintf(original, sizeof original, "%.*s", (int) (suffix - name), name);
        return stamped_is(key, original, ret_wall_us);
}

bool kept_is_partial(const char *key, const char *name, uint64_t *ret_wall_us) {
        char partial[NAME_BYTES];
        (void) snprintf(partial, sizeof partial, "%s" PARTIAL_BACKUP_SUFFIX, key);
        return kept_is(partial, name, ret_wall_us);
}

static rq_err on_piece(void *arg, rq_bytes piece) {
        const copying *c = arg;
        return object_put_piece(c->put, piece, c->problem);
}

rq_err kept_copy(object_store *source, object_store *store, const char *name, const char *kept, rq_buf *problem) {
        RQ_CLEANUP(put_freep) object_put *put = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        object_meta meta, there;
        rq_err r = object_head(store, name, &meta, problem);
        if (r < 0 || (object_head(store, kept, &there, &ignored) >= 0 && there.size == meta.size))
                return r;
        r = object_put_begin(store, kept, &meta, &put, problem);
        copying c = { .put = put, .problem = problem };
        if (r >= 0)
                r = object_get(source, name, NULL, on_piece, &c, problem);
        return r < 0 ? r : object_put_finish(put, problem);
}
