/* Objects in S3 and what speaks like it. An object up to a part's size is sent at once, a larger one in parts, which
 * the store puts together when all are there. */
#include <arpa/inet.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "base/cleanup.h"
#include "objects/download.h"
#include "objects/endpoint.h"
#include "objects/s3_parts.h"
#include "objects/xml_text.h"

enum {
        UPLOAD_ID_BYTES = 2048,
        COMPLETE_TRIES  = 3,
};

typedef struct s3_put {
        object_put base;
        char *key;
        object_meta meta;
        s3_parts *parts;
        uint64_t total;
        char *upload_query;         /* "uploadId=…", NULL: no part was sent yet */
} s3_put;

/* --- upload ------------------------------------------------------------------------------------ */

static object_put *put_free(object_put *base) {
        s3_put *put = (s3_put *) base;
        s3_store *store = (s3_store *) base->store;
        put->parts = s3_parts_free(put->parts); /* first: one that arrives later would stay */
        if (put->upload_query != NULL) {
                RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
                const s3_request q = { .method = "DELETE", .key = put->key, .query = put->upload_query };
                http_exchange x = {0};
                store->client.hurry = true;
                (void) s3_run(store, &q, &x, &ignored); /* what stays is for the bucket's rules to remove */
                store->client.hurry = false;
                http_exchange_done(&x);
        }
        free(put->upload_query);
        free(put->key);
        free(put);
        return NULL;
}

static void put_freep(s3_put **put) {
        if (*put != NULL)
                (void) put_free(&(*put)->base);
}

static rq_err put_begin(object_store *store, const char *key, const object_meta *meta, object_put **ret_put,
                        rq_buf *problem) {
        RQ_CLEANUP(put_freep) s3_put *put = calloc(1, sizeof *put);
        (void) problem;
        if (put == NULL)
                return RQ_ENOMEM;
        put->base.store = store;
        put->meta = *meta;
        put->key = strdup(key);
        if (put->key == NULL || s3_parts_new((s3_store *) store, put->key, meta->size, &put->parts) < 0)
                return RQ_ENOMEM;
        *ret_put = &RQ_TAKE(put, NULL)->base;
        return RQ_OK;
}

static rq_err begin_parts(s3_put *put, rq_buf *problem) {
        const s3_request q = { .method = "POST", .key = put->key, .query = "uploads=", .meta = &put->meta };
        RQ_CLEANUP(rq_buf_done) rq_buf query = {0};
        http_exchange x = {0};
        char id[UPLOAD_ID_BYTES] = "";
        rq_err r = s3_run((s3_store *) put->base.store, &q, &x, problem);
        if (r >= 0)
                xml_first(rq_buf_bytes(&x.response.body), "UploadId", id, sizeof id);
        http_exchange_done(&x);
        if (r < 0)
                return r;
        if (id[0] == '\0' || strlen(id) + 1 == sizeof id)
                return object_complain(problem, RQ_EIO, "%s: the object store did not start the multipart upload",
                                       put->key);
        r = rq_buf_append_text(&query, "uploadId=");
        if (r >= 0)
                r = rq_url_escape(&query, rq_bytes_text(id));
        if (r >= 0)
                put->upload_query = (char *) RQ_TAKE(query, (rq_buf) {0}).data;
        return r;
}

static rq_err send_part(s3_put *put, rq_buf *problem) {
        const rq_err r = put->upload_query == NULL ? begin_parts(put, problem) : RQ_OK;
        return r < 0 ? r : s3_parts_send(put->parts, put->upload_query, problem);
}

static rq_err put_piece(object_put *base, rq_bytes piece, rq_buf *problem) {
        s3_put *put = (s3_put *) base;
        put->total += piece.size;
        while (piece.size > 0) {
                const size_t taken = s3_parts_fill(put->parts, piece);
                piece = rq_bytes_of(piece.data + taken, piece.size - taken);
                /* Only when there is more: the last part is sent at the end. */
                const rq_err r = piece.size > 0 && taken == 0 ? send_part(put, problem) : RQ_OK;
                if (r < 0)
                        return r;
        }
        return RQ_OK;
}

static rq_err head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem);

/* The answer to the first try may have been lost: the store then knows no such upload any more. */
static bool is_complete(s3_put *put) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        object_meta meta;
        return head(put->base.store, put->key, &meta, &ignored) >= 0 && meta.size == put->total &&
               meta.has_id == put->meta.has_id && (!meta.has_id || meta.id == put->meta.id);
}

static rq_err complete_parts(s3_put *put, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        http_exchange x = {0};
        const size_t said = problem->size;
        rq_err r = rq_buf_append_text(&list, "<CompleteMultipartUpload>");
        if (r >= 0)
                r = s3_parts_end(put->parts, &list, problem);
        if (r >= 0)
                r = rq_buf_append_text(&list, "</CompleteMultipartUpload>");
        if (r < 0)
                return r;
        const s3_request q = { .method = "POST", .key = put->key, .query = put->upload_query,
                               .body = rq_buf_bytes(&list) };
        bool again = false;
        for (unsigned i = 0; i < COMPLETE_TRIES; i++) {
                problem->size = said;
                r = s3_run((s3_store *) put->base.store, &q, &x, problem);
                again = again || i > 0 || x.tries > 1;
                /* Amazon asks to retry an error that follows a good status. */
                if (r >= 0 || x.response.status != 200)
                        break;
        }
        http_exchange_done(&x);
        if (r == RQ_ENOENT && again && is_complete(put)) {
                problem->size = said;
                r = RQ_OK;
        }
        if (r >= 0) { /* nothing to be given up any more */
                free(put->upload_query);
                put->upload_query = NULL;
        }
        return r;
}

static rq_err put_finish(object_put *base, rq_buf *problem) {
        s3_put *put = (s3_put *) base;
        if (put->upload_query != NULL) {
                const rq_err r = send_part(put, problem);
                return r < 0 ? r : complete_parts(put, problem);
        }
        const s3_request q = { .method = "PUT", .key = put->key, .query = "", .meta = &put->meta,
                               .body = s3_parts_filled(put->parts) };
        http_exchange x = {0};
        const rq_err r = s3_run((s3_store *) base->store, &q, &x, problem);
        http_exchange_done(&x);
        return r;
}

/* --- download ------------------------------------------------------------------------------------- */

static void read_headers(const http_exchange *x, object_meta *meta, char version[static VERSION_BYTES]) {
        char text[64], *end;
        *meta = (object_meta) { .size = download_size(x) };
        if (rq_http_header(&x->response.headers, "Last-Modified", text, sizeof text))
                meta->modified_ms = (int64_t) rq_http_date(text) * 1000;
        if (rq_http_header(&x->response.headers, S3_ID_HEADER, text, sizeof text) && text[0] >= '0' && text[0] <= '9') {
                errno = 0;
                meta->id = strtoull(text, &end, 10);
                meta->has_id = errno == 0 && *end == '\0';
        }
        if (rq_http_header(&x->response.headers, S3_OWNER_HEADER, text, sizeof text))
                object_set_owner(meta, text);
        if (rq_http_header(&x->response.headers, S3_TIMELINE_HEADER, text, sizeof text))
                object_set_timeline(meta, text);
        if (rq_http_header(&x->response.headers, S3_KEYS_HEADER, text, sizeof text))
                object_set_keys(meta, text);
        if (!rq_http_header(&x->response.headers, "ETag", version, VERSION_BYTES))
                version[0] = '\0';
}

static rq_err request_piece(download *d, http_exchange *x, rq_buf *problem) {
        s3_request q = { .method = "GET", .key = d->key, .query = "", .version = d->version };
        if (d->got > 0)
                (void) snprintf(q.range, sizeof q.range, "bytes=%llu-", (unsigned long long) d->got);
        const rq_err r = s3_run(d->store, &q, x, problem);
        d->changed = d->changed || x->response.status == 412;
        return r;
}

static rq_err get(object_store *store, const char *key, object_meta *ret_meta, object_piece_fn *on_piece, void *arg,
                  rq_buf *problem) {
        download d = { .request = request_piece, .read_headers = read_headers, .store = store, .key = key,
                       .on_piece = on_piece, .arg = arg, .meta = ret_meta };
        return download_run(&d, problem);
}

/* A response to HEAD has no body. If GET is refused in the same way, its reason replaces the problem after `said`. */
static void ask_for_reason(s3_store *store, const char *key, size_t said, rq_buf *problem) {
        const s3_request q = { .method = "GET", .key = key, .query = "", .range = "bytes=0-0" };
        RQ_CLEANUP(rq_buf_done) rq_buf reason = {0};
        http_exchange x = {0};
        if (s3_run(store, &q, &x, &reason) < 0 && x.response.status == 400 && reason.size > 0) {
                problem->size = said;
                (void) rq_buf_printf(problem, "%s", (const char *) reason.data);
        }
        http_exchange_done(&x);
}

static rq_err head(object_store *store, const char *key, object_meta *ret_meta, rq_buf *problem) {
        const s3_request q = { .method = "HEAD", .key = key, .query = "" };
        const size_t said = problem->size;
        char version[VERSION_BYTES];
        http_exchange x = {0};
        const rq_err r = s3_run((s3_store *) store, &q, &x, problem);
        if (r >= 0)
                read_headers(&x, ret_meta, version);
        else if (r == RQ_EIO && x.response.status == 400)
                ask_for_reason((s3_store *) store, key, said, problem);
        http_exchange_done(&x);
        return r;
}

static rq_err delete(object_store *store, const char *key, rq_buf *problem) {
        const s3_request q = { .method = "DELETE", .key = key, .query = "" };
        http_exchange x = {0};
        const size_t said = problem->size;
        rq_err r = s3_run((s3_store *) store, &q, &x, problem);
        if (r == RQ_ENOENT &&
            (x.response.body.size == 0 || strstr((const char *) x.response.body.data, "NoSuchBucket") == NULL)) {
                problem->size = said;
                r = RQ_OK;
        }
        http_exchange_done(&x);
        return r;
}

/* --- the list ---------------------------------------------------------------------------------------- */

/* In place; Amazon writes a blank as '+'. */
static void url_decode(rq_buf *text) {
        size_t n = 0;
        for (size_t i = 0; i < text->size; i++) {
                char digits[3] = "";
                uint8_t c = text->data[i];
                if (c == '%' && i + 2 < text->size) {
                        memcpy(digits, text->data + i + 1, 2);
                        c = (uint8_t) strtoul(digits, NULL, 16);
                        i += 2;
                }
                text->data[n++] = c == '+' && digits[0] == '\0' ? ' ' : c;
        }
        text->size = n;
        text->data[n] = '\0';
}

static int64_t parse_time(const char *text) {
        struct tm tm = {0};
        const char *rest = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
        return rest == NULL ? 0 : (int64_t) timegm(&tm) * 1000 + (rest[0] == '.' ? strtol(rest + 1, NULL, 10) : 0);
}

static rq_err report(rq_bytes item, bool is_encoded, object_found_fn *on_object, void *arg) {
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0};
        rq_bytes at = item, value;
        char size[32], time[64];
        if (!xml_next(&at, "Key", &value))
                return RQ_OK;
        rq_err r = xml_plain(value, &key);
        if (r < 0)
                return r;
        if (is_encoded)
                url_decode(&key);
        xml_first(item, "Size", size, sizeof size);
        xml_first(item, "LastModified", time, sizeof time);
        const object_meta meta = { .size = strtoull(size, NULL, 10), .modified_ms = parse_time(time) };
        return on_object(arg, (const char *) key.data, &meta);
}

/* Sets *token to the one of the next page, or empties it. */
static rq_err list_page(s3_store *store, const char *prefix, rq_buf *token, object_found_fn *on_object, void *arg,
                        rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf query = {0};
        http_exchange x = {0};
        char text[16];
        rq_err r = RQ_OK;
        if (token->size > 0) {
                r = rq_buf_append_text(&query, "continuation-token=");
                if (r >= 0)
                        r = rq_url_escape(&query, rq_buf_bytes(token));
                if (r >= 0)
                        r = rq_buf_append_text(&query, "&");
        }
        if (r >= 0)
                r = rq_buf_append_text(&query, "encoding-type=url&list-type=2&prefix=");
        if (r >= 0)
                r = rq_url_escape(&query, rq_bytes_text(prefix));
        if (r < 0)
                return r;
        const s3_request q = { .method = "GET", .query = (const char *) query.data };
        r = s3_run(store, &q, &x, problem);
        rq_bytes page = rq_buf_bytes(&x.response.body), item;
        xml_first(page, "EncodingType", text, sizeof text);
        const bool is_encoded = strcmp(text, "url") == 0;
        xml_first(page, "IsTruncated", text, sizeof text);
        token->size = 0;
        rq_bytes at = page;
        if (r >= 0 && strcmp(text, "true") == 0 && xml_next(&at, "NextContinuationToken", &item))
                r = xml_plain(item, token);
        while (r >= 0 && xml_next(&page, "Contents", &item))
                r = report(item, is_encoded, on_object, arg);
        http_exchange_done(&x);
        return r;
}

static rq_err list_pages(s3_store *store, const char *prefix, object_found_fn *on_object, void *arg, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf token = {0};
        rq_err r;
        do
                r = list_page(store, prefix, &token, on_object, arg, problem);
        while (r >= 0 && token.size > 0);
        return r;
}

/* Amazon stores the key "/a/b" as it is. MinIO stores it as "a/b" and reads it by both names, but lists it only as
 * "a/b". So a prefix that finds nothing is tried again in its normalized form. The results count only if they can be
 * read by the given form too: otherwise they belong to another location. */
typedef struct alias_listing {
        object_store *store;
        rq_bytes given, normalized; /* the directory of the prefix, with its last slash */
        object_found_fn *on_object;
        void *arg;
        rq_buf *problem;
        bool has_reported, needs_proof;
} alias_listing;

/* Drops leading and doubled slashes. */
static rq_err normalize(rq_bytes directory, rq_buf *out) {
        rq_err r = RQ_OK;
        for (size_t i = 0; r >= 0 && i < directory.size; i++)
                if (directory.data[i] != '/' || (i > 0 && directory.data[i - 1] != '/'))
                        r = rq_buf_append(out, directory.data + i, 1);
        return r;
}

/* RQ_ENOENT: it is missing, or may not be read. */
static rq_err check_readable(const alias_listing *l, const char *key) {
        const size_t said = l->problem->size;
        object_meta meta;
        const rq_err r = head(l->store, key, &meta, l->problem);
        if (r != RQ_ENOENT && r != RQ_EACCES)
                return r;
        l->problem->size = said;
        return RQ_ENOENT;
}

static bool begins_with(const char *key, rq_bytes start) {
        return strncmp(key, (const char *) start.data, start.size) == 0;
}

/* Reports an object by the given form of its directory. RQ_ENOENT ends the listing of another location. */
static rq_err on_alias(void *arg, const char *listed, const object_meta *meta) {
        alias_listing *l = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf key = {0};
        const rq_bytes form = begins_with(listed, l->given) ? l->given : l->normalized;
        if (!begins_with(listed, form))
                return RQ_OK;
        rq_err r = rq_buf_printf(&key, "%.*s%s", (int) l->given.size, (const char *) l->given.data, listed + form.size);
        if (r >= 0 && l->needs_proof && (r = check_readable(l, (const char *) key.data)) == RQ_ENOENT) {
                r = check_readable(l, listed);
                return r == RQ_ENOENT ? RQ_OK /* retention has just deleted it */ : r < 0 ? r : RQ_ENOENT;
        }
        if (r < 0)
                return r;
        l->needs_proof = false;
        l->has_reported = true;
        return l->on_object(l->arg, (const char *) key.data, meta);
}

static rq_err list_objects(object_store *store, const char *prefix, object_found_fn *on_object, void *arg,
                           rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf other = {0};
        const char *slash = strrchr(prefix, '/'), *name = slash != NULL ? slash + 1 : prefix;
        alias_listing l = { .store = store, .given = rq_bytes_of(prefix, (size_t) (name - prefix)),
                            .on_object = on_object, .arg = arg, .problem = problem };
        rq_err r = normalize(l.given, &other);
        const size_t normalized_size = other.size, said = problem->size;
        if (r >= 0)
                r = rq_buf_printf(&other, "%s", name);
        if (r < 0)
                return r;
        if (normalized_size == l.given.size)
                return list_pages((s3_store *) store, prefix, on_object, arg, problem);
        l.normalized = rq_bytes_of(other.data, normalized_size);
        r = list_pages((s3_store *) store, prefix, on_alias, &l, problem);
        if (l.has_reported || (r < 0 && r != RQ_ECONFIG)) /* MinIO refuses a prefix with a doubled slash */
                return r;
        problem->size = said;
        l.needs_proof = true;
        r = list_pages((s3_store *) store, (const char *) other.data, on_alias, &l, problem);
        if (l.has_reported || (r != RQ_ENOENT && r != RQ_EACCES))
                return r;
        problem->size = said; /* a policy may allow only the given prefix */
        return RQ_OK;
}

/* --- versions ------------------------------------------------------------------------------------------- */

/* query: of the bucket's own settings. */
static rq_err ask_bucket(s3_store *store, const char *query, const char *text, bool *ret_has_text) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        const s3_request q = { .method = "GET", .query = query };
        http_exchange x = {0};
        const rq_err r = s3_run(store, &q, &x, &ignored);
        *ret_has_text = r >= 0 && x.response.body.size > 0 && strstr((const char *) x.response.body.data, text) != NULL;
        http_exchange_done(&x);
        return r;
}

static bool keeps_versions(object_store *base) {
        s3_store *store = (s3_store *) base;
        bool enabled, ended;
        (void) ask_bucket(store, "versioning=", ">Enabled<", &enabled);
        if (!enabled)
                return false;
        const rq_err r = ask_bucket(store, "lifecycle=", "<NoncurrentVersionExpiration>", &ended);
        return r == RQ_ENOENT || (r >= 0 && !ended);
}

/* --- the store ------------------------------------------------------------------------------------------ */

static object_store *store_free(object_store *base) {
        s3_store *store = (s3_store *) base;
        http_client_close(&store->client);
        aws_credentials_forget(&store->credentials);
        object_place_done(&store->place);
        free(store->origin);
        free(store->host);
        free(store->root);
        free(store->region);
        free(store);
        return NULL;
}

static void store_freep(s3_store **store) {
        if (*store != NULL)
                (void) store_free(&(*store)->base);
}

/* Nobody gives an address names for its buckets. */
static bool is_address(const char *host) {
        char name[256];
        struct in_addr address;
        (void) snprintf(name, sizeof name, "%.*s", (int) strcspn(host, ":"), host);
        return host[0] == '[' || inet_pton(AF_INET, name, &address) == 1;
}

/* The certificate of "*.s3.amazonaws.com" isn't one for names with more dots. */
static bool bucket_in_path(const object_place *place, const char *scheme, const char *host) {
        return place->force_path_style || is_address(host) ||
               (strcmp(scheme, "https") == 0 && strchr(place->bucket, '.') != NULL);
}

static rq_err text_of(char **ret_text, const char *format, ...) __attribute__((format(printf, 2, 3)));
static rq_err text_of(char **ret_text, const char *format, ...) {
        va_list args;
        va_start(args, format);
        const int n = vasprintf(ret_text, format, args);
        va_end(args);
        if (n < 0)
                *ret_text = NULL;
        return n < 0 ? RQ_ENOMEM : RQ_OK;
}

static rq_err set_server(s3_store *store, const char *address, rq_buf *problem) {
        const object_place *p = &store->place;
        endpoint server;
        if (!endpoint_read(address, false, &server)) /* it isn't shown: there may be a password in it */
                return object_complain(problem, RQ_ECONFIG, "the endpoint " ENDPOINT_RULE);
        const bool in_path = bucket_in_path(p, server.scheme, server.host);
        RQ_CLEANUP(rq_buf_done) rq_buf bucket = {0};
        rq_err r = rq_url_escape(&bucket, rq_bytes_text(p->bucket));
        if (r >= 0)
                r = text_of(&store->root, "%s%s", in_path ? "/" : "", in_path ? (const char *) bucket.data : "");
        if (r >= 0)
                r = text_of(&store->host, "%s%s%s", in_path ? "" : p->bucket, in_path ? "" : ".", server.host);
        return r < 0 ? r : text_of(&store->origin, "%s://%s", server.scheme, store->host);
}

static rq_err set_amazon(s3_store *store, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        const char *given = endpoint_variable("AWS_ENDPOINT_URL_S3");
        if (given == NULL)
                given = endpoint_variable("AWS_ENDPOINT_URL");
        if (given != NULL)
                return set_server(store, given, problem);
        const rq_err r = endpoint_of_amazon("s3", store->region, &url);
        return r < 0 ? r : set_server(store, (const char *) url.data, problem);
}

rq_err s3_store_open(const object_place *place, object_store **ret_store, rq_buf *problem) {
        static const object_functions functions = {
                .free = store_free, .put_begin = put_begin, .put_piece = put_piece, .put_finish = put_finish,
                .put_free = put_free, .get = get, .head = head, .list = list_objects, .delete = delete,
                .keeps_versions = keeps_versions,
        };
        RQ_CLEANUP(store_freep) s3_store *store = calloc(1, sizeof *store);
        if (store == NULL)
                return RQ_ENOMEM;
        store->base.functions = &functions;
        rq_err r = object_place_copy(&store->place, place);
        if (r >= 0)
                r = text_of(&store->region, "%s", endpoint_region(place));
        if (r >= 0)
                r = http_client_open(&store->client, &store->base.cancelled, place->ca_file);
        store->client.notes = store->place.notes;
        if (r >= 0)
                r = place->endpoint != NULL ? set_server(store, place->endpoint, problem) : set_amazon(store, problem);
        if (r >= 0)
                *ret_store = &RQ_TAKE(store, NULL)->base;
        return r;
}
