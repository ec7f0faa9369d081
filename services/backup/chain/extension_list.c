#include "chain/extension_list.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "objects/sealed.h"
#include "restored_extensions.h"

#define PREFIX_FORMAT "%s.continuous/extensions/%s/"
#define NAME_FORMAT   "%010" PRIu64 "-%020" PRIu64

rq_err extension_list_of_status(rq_bytes status, rq_buf *names) {
        json_auto_t *root = json_loadb((const char *) status.data, status.size, 0, NULL);
        const json_t *list = json_object_get(json_object_get(root, "sqlite3"), "extensions"), *name;
        rq_err r = json_is_array(list) ? RQ_OK : RQ_ENOENT;
        size_t i;
        json_array_foreach(list, i, name)
                if (r >= 0 && json_is_string(name))
                        r = rq_buf_printf(names, "%s\n", json_string_value(name));
        return r;
}

/* Reads the lists that are valid for any of the entries after base_index, up to last_index. */
typedef struct reading {
        object_store *store;
        const char *key_file;
        uint64_t base_index, last_index;
        rq_buf *problem;
        uint64_t number; /* of the last list that was read; 0: none */
        bool complete;   /* a list is valid from base_index on */
        rq_buf names;
} reading;

static void reading_done(reading *x) { rq_buf_done(&x->names); }

static rq_err on_piece(void *arg, rq_bytes piece) {
        reading *x = arg;
        return x->names.size + piece.size > RESTORED_EXTENSIONS_BYTES_MAX / 2 ? RQ_ETOOBIG
                                                                              : rq_buf_append_bytes(&x->names, piece);
}

/* They come in the order of their numbers. */
static rq_err on_list(void *arg, const char *object, const object_meta *listed) {
        reading *x = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf cause = {0};
        char *end;
        object_meta meta;
        (void) listed;
        const uint64_t number = strtoull(strrchr(object, '/') + 1, &end, 10);
        const uint64_t index = *end == '-' ? strtoull(end + 1, &end, 10) : 0;
        if (number == 0 || *end != '\0') /* some other object */
                return RQ_OK;
        if (index <= x->base_index) {
                x->complete = true;
                x->names.size = 0;
        } else if (index >= x->last_index) {
                return RQ_OK;
        }
        x->number = number;
        const rq_err r = sealed_get(x->store, x->key_file, object, &meta, on_piece, x, &cause, x->problem);
        if (r < 0 && x->problem->size == 0)
                (void) rq_buf_printf(x->problem, "the list of extensions %s can't be used: %s", object,
                                     cause.size > 0 ? (const char *) cause.data : rq_err_text(r));
        return r;
}

static rq_err read_lists(reading *x, const char *key, const char *chain) {
        RQ_CLEANUP(rq_buf_done) rq_buf prefix = {0};
        const rq_err r = rq_buf_printf(&prefix, PREFIX_FORMAT, key, chain);
        return r < 0 ? r : object_list(x->store, (const char *) prefix.data, on_list, x, x->problem);
}

static void sealed_put_freep(sealed_put **put) { *put = sealed_put_free(*put); }

rq_err extension_list_store(object_store *store, const char *key, const char *key_file, const chain_id *chain,
                            uint64_t index, rq_bytes names, rq_buf *problem) {
        RQ_CLEANUP(reading_done) reading last = { .store = store, .key_file = key_file, .base_index = UINT64_MAX,
                                                  .problem = problem };
        RQ_CLEANUP(rq_buf_done) rq_buf object = {0};
        RQ_CLEANUP(sealed_put_freep) sealed_put *put = NULL;
        rq_err r = read_lists(&last, key, chain->text);
        if (r < 0 || rq_bytes_equal(rq_buf_bytes(&last.names), names))
                return r;
        r = rq_buf_printf(&object, PREFIX_FORMAT NAME_FORMAT, key, chain->text, last.number + 1, index);
        if (r >= 0)
                r = sealed_put_begin(store, chain_id_key(chain), (const char *) object.data, NULL, &put, problem);
        if (r >= 0)
                r = sealed_put_piece(put, names, problem);
        return r < 0 ? r : sealed_put_finish(put, problem);
}

rq_err extension_list_needed(object_store *store, const char *key, const char *key_file, const char *chain,
                             uint64_t base_index, uint64_t last_index, rq_buf *content, rq_buf *problem) {
        RQ_CLEANUP(reading_done) reading x = { .store = store, .key_file = key_file, .base_index = base_index,
                                               .last_index = last_index, .problem = problem };
        rq_err r = read_lists(&x, key, chain);
        if (r < 0 || x.number == 0)
                return r;
        r = rq_buf_append_text(content, x.complete ? RESTORED_EXTENSIONS_ALL : RESTORED_EXTENSIONS_SOME);
        return r < 0 ? r : rq_buf_append_bytes(content, rq_buf_bytes(&x.names));
}
