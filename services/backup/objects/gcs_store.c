/* Objects in Google Cloud Storage, by its JSON API. An upload goes in chunks, each of which the store may take in
 * part. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "objects/download.h"
#include "objects/google_token.h"
#include "objects/object_kinds.h"

#define SERVER "https://storage.googleapis.com"
#define OWNER_KEY "rq-cluster"
#define TIMELINE_KEY "rq-timeline"
#define KEYS_KEY "rq-foreign-keys"
#define ID_KEY "rqlite-auto-backup-id"

enum {
        CHUNK_BYTES = 8 * 1024 * 1024, /* of 256 KiB a multiple, as Google wants it */
        RANGE_BYTES = 96,
        VAIN_TRIES  = 6,
};

typedef struct gcs_store {
        object_store base;
        object_place place;
        char *server;
        http_client client;
        google_token token;
} gcs_store;

typedef struct gcs_put {
        object_put base;
        char *key;
        object_meta meta;
        char *session;              /* URL that takes the chunks; NULL: none was sent yet */
        uint8_t *chunk;
        size_t size;
        uint64_t sent;
        uint32_t checksum;          /* of all */
} gcs_put;

typedef struct gcs_request {
        const char *method, *key, *url, *type;
        rq_bytes body;
        char range[RANGE_BYTES];    /* value of the header Content-Range or Range, or "" */
} gcs_request;

/* --- a request ------------------------------------------------------------------------------------- */

typedef struct headers_arg { const gcs_store *store; const gcs_request *request;
} headers_arg;

static rq_err make_headers(void *arg, rq_buf *headers) {
        const headers_arg *h = arg;
        const gcs_request *q = h->request;
        RQ_CLEANUP(rq_buf_done) rq_buf value = {0};
        rq_err r = rq_buf_printf(&value, "Bearer %s", h->store->token.text);
        if (r >= 0)
                r = rq_http_add_header(headers, "Authorization", (const char *) value.data);
        if (r >= 0 && q->range[0] != '\0')
                r = rq_http_add_header(headers, strncmp(q->range, "bytes=", 6) == 0 ? "Range" : "Content-Range",
                                       q->range);
        if (value.data != NULL)
                explicit_bzero(value.data, value.size);
        return r < 0 ? r : rq_http_add_header(headers, "Content-Type", q->type != NULL ? q->type : "");
}

static rq_err error_of_status(long status) {
        switch (status) {
        case 401:
        case 403: return RQ_EACCES;
        case 404: return RQ_ENOENT;
        default: return RQ_EIO;
        }
}

static json_t *body_as_json(const http_exchange *x) {
        const rq_buf *body = &x->response.body;
        return json_loadb(body->size > 0 ? (const char *) body->data : "", body->size, 0, NULL);
}

static rq_err judge(const gcs_store *store, const gcs_request *q, const http_exchange *x, rq_err error,
                    rq_buf *problem) {
        if (error == RQ_ENOMEM || error == RQ_ECANCELED)
                return object_complain(problem, error, "%s", rq_err_text(error));
        if (x->response.error < 0) /* the caller's own, who says why */
                return x->response.error;
        if (error >= 0 && ((x->response.status >= 200 && x->response.status < 300) || x->response.status == 308))
                return RQ_OK;
        rq_err r = object_place_text(&store->place, q->key != NULL ? q->key : "", problem);
        if (r < 0)
                return r;
        if (error < 0)
                return object_complain(problem, error, ": %s", x->failure);
        json_t *root = body_as_json(x);
        const char *why = json_string_value(json_object_get(json_object_get(root, "error"), "message"));
        r = object_complain(problem, error_of_status(x->response.status), ": %s (HTTP %ld)",
                            why != NULL ? why : "refused", x->response.status);
        json_decref(root);
        return r;
}

/* RQ_OK: 2xx, or 308, "go on". */
static rq_err run(gcs_store *store, const gcs_request *q, http_exchange *x, rq_buf *problem) {
        headers_arg h = { store, q };
        rq_err r = google_token_refresh(&store->token, &store->place, &store->client, problem);
        if (r < 0)
                return r;
        x->method = q->method;
        x->url = q->url;
        x->body = q->body;
        x->make_headers = make_headers;
        x->make_headers_arg = &h;
        r = http_exchange_run(&store->client, x);
        if (r >= 0 && x->response.status == 401) { /* revoked before its time */
                google_token_forget(&store->token);
                r = google_token_refresh(&store->token, &store->place, &store->client, problem);
                if (r < 0)
                        return r;
                r = http_exchange_run(&store->client, x);
        }
        x->make_headers_arg = NULL;
        return judge(store, q, x, r, problem);
}

/* "SERVER/prefix/storage/v1/b/BUCKET/o/KEY?query". */
static rq_err make_url(const gcs_store *store, const char *prefix, const char *key, const char *query, rq_buf *url) {
        rq_err r = rq_buf_printf(url, "%s%s/storage/v1/b/", store->server, prefix);
        if (r >= 0)
                r = rq_url_escape(url, rq_bytes_text(store->place.bucket));
        if (r >= 0)
                r = rq_buf_append_text(url, key != NULL ? "/o/" : "/o");
        if (r >= 0 && key != NULL)
                r = rq_url_escape(url, rq_bytes_text(key));
        return r < 0 ? r : rq_buf_printf(url, "%s", query);
}

/* --- upload ------------------------------------------------------------------------------------------ */

static object_put *put_free(object_put *base) {
        gcs_put *put = (gcs_put *) base;
        gcs_store *store = (gcs_store *) base->store;
        if (put->session != NULL) {
                RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
                const gcs_request q = { .method = "DELETE", .key = put->key, .url = put->session };
                http_exchange x = {0};
                store->client.hurry = true;
                (void) run(store, &q, &x, &ignored); /* otherwise Google forgets it after a week */
                store->client.hurry = false;
                http_exchange_done(&x);
        }
        free(put->session);
        free(put->chunk);
        free(put->key);
        free(put);
        return NULL;
}

static void put_freep(gcs_put **put) {
        if (*put != NULL)
                (void) put_free(&(*put)->base);
}

static rq_err put_begin(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                        rq_buf *problem) {
        RQ_CLEANUP(put_freep) gcs_put *put = calloc(1, sizeof *put);
        (void) problem;
        if (put == NULL)
                return RQ_ENOMEM;
        put->base.store = store;
        put->meta = *meta;
        put->key = strdup(key);
        put->chunk = malloc(CHUNK_BYTES);
        if (put->key == NULL || put->chunk == NULL)
                return RQ_ENOMEM;
        *ret_put = &RQ_TAKE(put, NULL)->base;
        return RQ_OK;
}

static rq_err begin_session(gcs_put *put, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        gcs_store *store = (gcs_store *) put->base.store;
        char session[4096];
        http_exchange x = {0};
        rq_err r = make_url(store, "/upload", NULL, "?uploadType=resumable&name=", &url);
        if (r >= 0)
                r = rq_url_escape(&url, rq_bytes_text(put->key));
        if (r >= 0)
                r = put->meta.has_id ? rq_buf_printf(&body, "{\"metadata\":{\"" ID_KEY "\":\"%llu\",\"" OWNER_KEY
                                                            "\":\"%s\"",
                                                     (unsigned long long) put->meta.id, put->meta.owner)
                                     : rq_buf_append_text(&body, "{}");
        if (r >= 0 && put->meta.has_id && put->meta.timeline != 0)
                r = rq_buf_printf(&body, ",\"" TIMELINE_KEY "\":\"%u\"", put->meta.timeline);
        if (r >= 0 && object_keys_text(&put->meta) != NULL)
                r = rq_buf_printf(&body, ",\"" KEYS_KEY "\":\"%s\"", object_keys_text(&put->meta));
        if (r >= 0 && put->meta.has_id)
                r = rq_buf_append_text(&body, "}}");
        if (r < 0)
                return r;
        const gcs_request q = { .method = "POST", .key = put->key, .url = (const char *) url.data,
                                .type = "application/json", .body = rq_buf_bytes(&body) };
        r = run(store, &q, &x, problem);
        if (r >= 0 && !rq_http_header(&x.response.headers, "Location", session, sizeof session))
                r = object_complain(problem, RQ_EIO, "%s: the object store did not start the upload", put->key);
        http_exchange_done(&x);
        if (r < 0)
                return r;
        put->session = strdup(session);
        return put->session != NULL ? RQ_OK : RQ_ENOMEM;
}

/* The answer to the last chunk describes the object. */
static rq_err check_object(gcs_put *put, const http_exchange *x, rq_buf *problem) {
        const uint32_t c = put->checksum;
        const uint8_t bytes[4] = { (uint8_t) (c >> 24), (uint8_t) (c >> 16), (uint8_t) (c >> 8), (uint8_t) c };
        static const char digits[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        const char own[] = { digits[bytes[0] >> 2], digits[(bytes[0] & 3) << 4 | bytes[1] >> 4],
                             digits[(bytes[1] & 15) << 2 | bytes[2] >> 6], digits[bytes[2] & 63], digits[bytes[3] >> 2],
                             digits[(bytes[3] & 3) << 4], '=', '=', '\0' };
        json_t *root = body_as_json(x);
        const char *theirs = json_string_value(json_object_get(root, "crc32c"));
        const bool differs = theirs != NULL && strcmp(theirs, own) != 0;
        json_decref(root);
        if (!differs)
                return RQ_OK;
        (void) object_delete(put->base.store, put->key, problem);
        return object_complain(problem, RQ_ECORRUPT, "%s: the upload was corrupted in transit, and was deleted",
                               put->key);
}

/* The bytes that the store has after a chunk, maybe fewer than were sent. Without a Range it has nothing. */
static uint64_t received(const http_exchange *x) {
        char range[64];
        return rq_http_header(&x->response.headers, "Range", range, sizeof range) && strchr(range, '-') != NULL
                       ? strtoull(strchr(range, '-') + 1, NULL, 10) + 1
                       : 0;
}

/* It answers "go on" and has kept nothing. */
static rq_err wait_for_store(const gcs_put *put, http_exchange *x, unsigned vain, rq_buf *problem) {
        if (vain == VAIN_TRIES)
                return object_complain(problem, RQ_EIO, "%s: the object store accepts no data for the upload",
                                       put->key);
        http_exchange_wait(x, vain);
        return RQ_OK;
}

static rq_err send_chunk(gcs_put *put, bool is_last, rq_buf *problem) {
        rq_err r = put->session == NULL ? begin_session(put, problem) : RQ_OK;
        const uint64_t end = put->sent + put->size;
        unsigned vain = 0;          /* tries in a row of which the store kept nothing */
        size_t from = 0;
        if (r >= 0)
                put->checksum = rq_crc32c(put->checksum, put->chunk, put->size);
        while (r >= 0) {
                gcs_request q = { .method = "PUT", .key = put->key, .url = put->session,
                                  .body = rq_bytes_of(put->chunk + from, put->size - from) };
                char total[24] = "*";
                http_exchange x = {0};
                if (is_last)
                        (void) snprintf(total, sizeof total, "%llu", (unsigned long long) end);
                if (q.body.size > 0)
                        (void) snprintf(q.range, sizeof q.range, "bytes %llu-%llu/%s",
                                        (unsigned long long) (put->sent + from), (unsigned long long) end - 1, total);
                else
                        (void) snprintf(q.range, sizeof q.range, "bytes */%s", total);
                r = run((gcs_store *) put->base.store, &q, &x, problem);
                const bool goes_on = x.response.status == 308;
                const uint64_t there = goes_on ? received(&x) : end;
                if (r >= 0 && !goes_on && is_last) {
                        free(put->session);
                        put->session = NULL;
                        r = check_object(put, &x, problem);
                }
                const bool over = r >= 0 && ((is_last && !goes_on) || (!is_last && there == end));
                if (r >= 0 && !over && (there < put->sent + from || there > end))
                        r = object_complain(problem, RQ_EIO, "%s: the store lost a part of the upload", put->key);
                vain = there == put->sent + from ? vain + 1 : 0;
                if (r >= 0 && !over && vain > 0)
                        r = wait_for_store(put, &x, vain, problem);
                http_exchange_done(&x);
                if (over)
                        break;
                from = r >= 0 ? (size_t) (there - put->sent) : 0;
        }
        put->sent = end;
        put->size = 0;
        return r;
}

static rq_err put_piece(object_put *base, rq_bytes piece, rq_buf *problem) {
        gcs_put *put = (gcs_put *) base;
        while (piece.size > 0) {
                const rq_err r = put->size == CHUNK_BYTES ? send_chunk(put, false, problem) : RQ_OK;
                if (r < 0)
                        return r;
                const size_t room = CHUNK_BYTES - put->size, n = piece.size < room ? piece.size : room;
                memcpy(put->chunk + put->size, piece.data, n);
                put->size += n;
                piece = rq_bytes_of(piece.data + n, piece.size - n);
        }
        return RQ_OK;
}

static rq_err put_finish(object_put *base, rq_buf *problem) { return send_chunk((gcs_put *) base, true, problem); }

/* --- what is there -------------------------------------------------------------------------------------- */

static void read_meta(const json_t *item, object_meta *meta) {
        const char *size = json_string_value(json_object_get(item, "size"));
        const char *updated = json_string_value(json_object_get(item, "updated"));
        const char *id = json_string_value(json_object_get(json_object_get(item, "metadata"), ID_KEY));
        struct tm tm = {0};
        char *end;
        *meta = (object_meta) { .size = size != NULL ? strtoull(size, NULL, 10) : 0 };
        if (updated != NULL && strptime(updated, "%Y-%m-%dT%H:%M:%S", &tm) != NULL)
                meta->modified_ms = (int64_t) timegm(&tm) * 1000;
        object_set_owner(meta, json_string_value(json_object_get(json_object_get(item, "metadata"), OWNER_KEY)));
        object_set_timeline(meta, json_string_value(json_object_get(json_object_get(item, "metadata"), TIMELINE_KEY)));
        object_set_keys(meta, json_string_value(json_object_get(json_object_get(item, "metadata"), KEYS_KEY)));
        if (id != NULL && id[0] >= '0' && id[0] <= '9') {
                errno = 0;
                meta->id = strtoull(id, &end, 10);
                meta->has_id = errno == 0 && *end == '\0';
        }
}

static rq_err run_json(gcs_store *store, const gcs_request *q, json_t **ret_root, rq_buf *problem) {
        http_exchange x = {0};
        rq_err r = run(store, q, &x, problem);
        if (r >= 0) {
                *ret_root = body_as_json(&x);
                if (*ret_root == NULL)
                        r = object_complain(problem, RQ_EIO, "%s: the response is not JSON: check \"endpoint\"",
                                            q->url);
        }
        http_exchange_done(&x);
        return r;
}

static rq_err describe(gcs_store *store, const char *key, object_meta *ret_meta, char version[static VERSION_BYTES],
                       rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        json_t *root = NULL;
        rq_err r = make_url(store, "", key, "", &url);
        if (r < 0)
                return r;
        const gcs_request q = { .method = "GET", .key = key, .url = (const char *) url.data };
        r = run_json(store, &q, &root, problem);
        if (r >= 0) {
                const char *generation = json_string_value(json_object_get(root, "generation"));
                read_meta(root, ret_meta);
                (void) snprintf(version, VERSION_BYTES, "%s", generation != NULL ? generation : "");
        }
        json_decref(root);
        return r;
}

static rq_err head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem) {
        char version[VERSION_BYTES];
        return describe((gcs_store *) store, key, ret_meta, version, problem);
}

/* The version is part of the request, so what comes is of it; the size is known before. */
static void read_headers(const http_exchange *x, object_meta *meta, char version[static VERSION_BYTES]) {
        const download *d = x->arg;
        *meta = *d->meta;
        memcpy(version, d->version, VERSION_BYTES);
}

static rq_err request_piece(download *d, http_exchange *x, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        rq_err r = make_url(d->store, "", d->key, "?alt=media", &url);
        if (r >= 0 && d->version[0] != '\0')
                r = rq_buf_printf(&url, "&generation=%s", d->version);
        if (r < 0)
                return r;
        gcs_request q = { .method = "GET", .key = d->key, .url = (const char *) url.data };
        (void) snprintf(q.range, sizeof q.range, "bytes=%llu-", (unsigned long long) d->got);
        r = run(d->store, &q, x, problem);
        x->url = NULL;
        return r;
}

static rq_err get(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                  rq_buf *problem) {
        download d = { .request = request_piece, .read_headers = read_headers, .store = store, .key = key,
                       .on_piece = on_piece, .arg = arg, .meta = ret_meta };
        const rq_err r = describe((gcs_store *) store, key, ret_meta, d.version, problem);
        d.begun = true;
        return r < 0 || ret_meta->size == 0 ? r : download_run(&d, problem);
}

static rq_err delete(object_store *store, const char *key, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        http_exchange x = {0};
        const size_t said = problem->size;
        rq_err r = make_url((gcs_store *) store, "", key, "", &url);
        if (r < 0)
                return r;
        const gcs_request q = { .method = "DELETE", .key = key, .url = (const char *) url.data };
        r = run((gcs_store *) store, &q, &x, problem);
        http_exchange_done(&x);
        if (r != RQ_ENOENT)
                return r;
        problem->size = said;
        return RQ_OK;
}

static rq_err list_page(gcs_store *store, const char *prefix, rq_buf *token, object_found_fn *on_object, void *arg,
                        rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        json_t *root = NULL;
        const json_t *item;
        size_t i;
        rq_err r = make_url(store, "", NULL, "?fields=items(name,size,updated),nextPageToken&prefix=", &url);
        if (r >= 0)
                r = rq_url_escape(&url, rq_bytes_text(prefix));
        if (r >= 0 && token->size > 0)
                r = rq_buf_append_text(&url, "&pageToken=");
        if (r >= 0 && token->size > 0)
                r = rq_url_escape(&url, rq_buf_bytes(token));
        if (r < 0)
                return r;
        const gcs_request q = { .method = "GET", .url = (const char *) url.data };
        r = run_json(store, &q, &root, problem);
        const char *next = json_string_value(json_object_get(root, "nextPageToken"));
        token->size = 0;
        if (r >= 0 && next != NULL)
                r = rq_buf_append_text(token, next);
        json_array_foreach(json_object_get(root, "items"), i, item) {
                const char *name = json_string_value(json_object_get(item, "name"));
                object_meta meta;
                read_meta(item, &meta);
                if (r >= 0 && name != NULL)
                        r = on_object(arg, name, &meta);
        }
        json_decref(root);
        return r;
}

static rq_err list_objects(object_store *store, const char *prefix, object_found_fn *on_object, void *arg,
                           rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf token = {0};
        rq_err r;
        do
                r = list_page((gcs_store *) store, prefix, &token, on_object, arg, problem);
        while (r >= 0 && token.size > 0);
        return r;
}

/* --- versions --------------------------------------------------------------------------------------------- */

static bool ends_versions(const json_t *rule) {
        static const char *const conditions[] = { "numNewerVersions", "daysSinceNoncurrentTime",
                                                  "noncurrentTimeBefore" };
        const json_t *condition = json_object_get(rule, "condition");
        for (size_t i = 0; i < sizeof conditions / sizeof conditions[0]; i++)
                if (json_object_get(condition, conditions[i]) != NULL)
                        return true;
        return json_is_false(json_object_get(condition, "isLive"));
}

static bool keeps_versions(object_store *base) {
        gcs_store *store = (gcs_store *) base;
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        json_t *root = NULL;
        const json_t *rule;
        size_t i;
        if (rq_buf_printf(&url, "%s/storage/v1/b/", store->server) < 0 ||
            rq_url_escape(&url, rq_bytes_text(store->place.bucket)) < 0 ||
            rq_buf_append_text(&url, "?fields=versioning,lifecycle") < 0 || rq_buf_append(&url, "", 1) < 0)
                return false;
        const gcs_request q = { .method = "GET", .url = (const char *) url.data };
        if (run_json(store, &q, &root, &ignored) < 0)
                return false;
        bool keeps = json_is_true(json_object_get(json_object_get(root, "versioning"), "enabled"));
        json_array_foreach(json_object_get(json_object_get(root, "lifecycle"), "rule"), i, rule)
                keeps = keeps && !ends_versions(rule);
        json_decref(root);
        return keeps;
}

/* --- the store -------------------------------------------------------------------------------------------- */

static object_store *store_free(object_store *base) {
        gcs_store *store = (gcs_store *) base;
        http_client_close(&store->client);
        google_token_forget(&store->token);
        object_place_done(&store->place);
        free(store->server);
        free(store);
        return NULL;
}

static void store_freep(gcs_store **store) {
        if (*store != NULL)
                (void) store_free(&(*store)->base);
}

rq_err gcs_store_open(const object_place *place, object_store **ret_store, rq_buf *problem) {
        static const object_functions functions = {
                .free = store_free, .put_begin = put_begin, .put_piece = put_piece, .put_finish = put_finish,
                .put_free = put_free, .get = get, .head = head, .list = list_objects, .delete = delete,
                .keeps_versions = keeps_versions,
        };
        RQ_CLEANUP(store_freep) gcs_store *store = calloc(1, sizeof *store);
        const char *endpoint = place->endpoint != NULL ? place->endpoint : SERVER;
        (void) problem;
        if (store == NULL)
                return RQ_ENOMEM;
        store->base.functions = &functions;
        rq_err r = object_place_copy(&store->place, place);
        size_t size = strlen(endpoint);
        while (size > 0 && endpoint[size - 1] == '/')
                size--;
        if (r >= 0 && asprintf(&store->server, "%s%.*s", strstr(endpoint, "://") != NULL ? "" : "https://", (int) size,
                               endpoint) < 0) {
                store->server = NULL;
                r = RQ_ENOMEM;
        }
        if (r >= 0)
                r = http_client_open(&store->client, &store->base.cancelled, place->ca_file);
        store->client.notes = store->place.notes;
        if (r >= 0)
                *ret_store = &RQ_TAKE(store, NULL)->base;
        return r;
}
