#include "objects/object_store.h"

#include <stdlib.h>

#include "base/assert.h"
#include "objects/object_kinds.h"
#include "objects/store_notes.h"

enum { KEY_BYTES_MAX = 1024 }; /* of S3 and of Google */

rq_err object_store_open(const object_place *place, object_store **ret_store, rq_buf *problem) {
        switch (place->kind) {
        case OBJECT_FILE:
                return file_store_open(place, ret_store, problem);
        case OBJECT_S3:
                return s3_store_open(place, ret_store, problem);
        case OBJECT_GCS:
                return gcs_store_open(place, ret_store, problem);
        }
        return RQ_EINVAL;
}

/* The texts of a place, in one order for all that is done with each of them. */
enum { TEXTS = 9 };

static void texts_of(object_place *p, char **texts[static TEXTS]) {
        char **const all[TEXTS] = { &p->dir, &p->bucket, &p->endpoint, &p->region, &p->access_key_id,
                                    &p->secret_access_key, &p->credentials_path, &p->ca_file,
                                    &p->scratch_dir };
        memcpy(texts, all, sizeof all);
}

void object_place_done(object_place *place) {
        char **texts[TEXTS];
        texts_of(place, texts);
        for (size_t i = 0; i < TEXTS; i++) {
                if (*texts[i] != NULL)
                        explicit_bzero(*texts[i], strlen(*texts[i]));
                free(*texts[i]);
                *texts[i] = NULL;
        }
        place->notes = store_notes_leave(place->notes);
}

const char *object_place_silence(const object_place *place) {
        return place->notes == NULL || atomic_load(&place->notes->silent_requests) == 0
                       ? "" : "the object store has been unreachable for 45 s; still retrying";
}

rq_err object_place_copy(object_place *copy, const object_place *place) {
        char **texts[TEXTS];
        rq_err r = RQ_OK;
        *copy = *place;
        copy->notes = place->notes != NULL ? store_notes_share(place->notes) : store_notes_new();
        if (copy->notes == NULL)
                r = RQ_ENOMEM;
        texts_of(copy, texts);
        for (size_t i = 0; i < TEXTS; i++) {
                if (*texts[i] == NULL)
                        continue;
                *texts[i] = strdup(*texts[i]);
                if (*texts[i] == NULL)
                        r = RQ_ENOMEM;
        }
        return r;
}

void object_set_owner(object_meta *meta, const char *text) {
        static const char allowed[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-";
        const size_t size = text != NULL ? strspn(text, allowed) : 0;
        meta->owner[0] = '\0';
        if (size > 0 && size < sizeof meta->owner && text[size] == '\0')
                memcpy(meta->owner, text, size + 1);
}

const char *object_keys_text(const object_meta *meta) {
        return !meta->has_id || meta->keys == OBJECT_KEYS_UNKNOWN ? NULL : meta->keys == OBJECT_KEYS_ON ? "on" : "off";
}

void object_set_keys(object_meta *meta, const char *text) {
        meta->keys = OBJECT_KEYS_UNKNOWN;
        if (text != NULL && strcmp(text, "on") == 0)
                meta->keys = OBJECT_KEYS_ON;
        else if (text != NULL && strcmp(text, "off") == 0)
                meta->keys = OBJECT_KEYS_OFF;
}

void object_set_timeline(object_meta *meta, const char *text) {
        const unsigned long long timeline = text != NULL ? strtoull(text, NULL, 10) : 0;
        meta->timeline = timeline < UINT32_MAX ? (uint32_t) timeline : 0;
}

object_store *object_store_free(object_store *store) { return store != NULL ? store->functions->free(store) : NULL; }

void object_store_cancel(object_store *store) { atomic_store(&store->cancelled, true); }

static rq_err begin(object_store *store, rq_buf *problem) {
        return atomic_load(&store->cancelled) ? object_complain(problem, RQ_ECANCELED, "cancelled") : RQ_OK;
}

static rq_err check_key(const char *key, rq_buf *problem) {
        return key[0] == '\0' || strlen(key) > KEY_BYTES_MAX
                       ? object_complain(problem, RQ_ECONFIG, "an object name must have 1 to %d bytes, not %zu",
                                         KEY_BYTES_MAX, strlen(key))
                       : RQ_OK;
}

static rq_err begin_with(object_store *store, const char *key, rq_buf *problem) {
        const rq_err r = begin(store, problem);
        return r < 0 ? r : check_key(key, problem);
}

rq_err object_put_begin(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                        rq_buf *problem) {
        static const object_meta nothing;
        const rq_err r = begin_with(store, key, problem);
        return r < 0 ? r : store->functions->put_begin(store, key, meta != NULL ? meta : &nothing, ret_put, problem);
}

rq_err object_put_piece(object_put *put, rq_bytes piece, rq_buf *problem) {
        const rq_err r = begin(put->store, problem);
        rq_assert(!put->finished);
        return r < 0 || piece.size == 0 ? r : put->store->functions->put_piece(put, piece, problem);
}

rq_err object_put_finish(object_put *put, rq_buf *problem) {
        const rq_err r = begin(put->store, problem);
        rq_assert(!put->finished);
        if (r < 0)
                return r;
        put->finished = true;
        return put->store->functions->put_finish(put, problem);
}

object_put *object_put_free(object_put *put) { return put != NULL ? put->store->functions->put_free(put) : NULL; }

rq_err object_get(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                  rq_buf *problem) {
        object_meta meta;
        const rq_err r = begin_with(store, key, problem);
        return r < 0 ? r
                     : store->functions->get(store, key, ret_meta != NULL ? ret_meta : &meta, on_piece, arg, problem);
}

rq_err object_head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem) {
        const rq_err r = begin_with(store, key, problem);
        return r < 0 ? r : store->functions->head(store, key, ret_meta, problem);
}

rq_err object_list(object_store *store, const char *prefix, object_found_fn *on_object, void *arg, rq_buf *problem) {
        const rq_err r = begin(store, problem);
        return r < 0 ? r : store->functions->list(store, prefix, on_object, arg, problem);
}

rq_err object_delete(object_store *store, const char *key, rq_buf *problem) {
        const rq_err r = begin_with(store, key, problem);
        return r < 0 ? r : store->functions->delete(store, key, problem);
}

rq_err object_store_advice(object_store *store, rq_buf *line) {
        return store->functions->keeps_versions != NULL && store->functions->keeps_versions(store)
                       ? rq_buf_append_text(line, "\nthe bucket keeps old versions of its objects, and no lifecycle "
                                            "rule removes them: replaced and deleted backups use storage indefinitely")
                       : RQ_OK;
}

/* Without "name:password@": logs and /status tell it. */
static rq_err put_endpoint(const char *endpoint, const char *bucket, const char *key, rq_buf *text) {
        const char *slashes = strstr(endpoint, "://"), *host = slashes != NULL ? slashes + 3 : endpoint,
                   *at = memrchr(host, '@', strcspn(host, "/"));
        return rq_buf_printf(text, "%.*s%s/%s/%s", slashes != NULL ? (int) (host - endpoint) : 8,
                             slashes != NULL ? endpoint : "https://", at != NULL ? at + 1 : host, bucket, key);
}

rq_err object_place_text(const object_place *place, const char *key, rq_buf *text) {
        switch (place->kind) {
        case OBJECT_FILE:
                return rq_buf_printf(text, "dir:%s, file:%s", place->dir, key);
        case OBJECT_S3:
                return place->endpoint == NULL
                               ? rq_buf_printf(text, "s3://%s/%s", place->bucket, key)
                               : put_endpoint(place->endpoint, place->bucket, key, text);
        case OBJECT_GCS:
                return rq_buf_printf(text, "gs://%s/%s", place->bucket, key);
        }
        return RQ_EINVAL;
}
