#include "objects/s3_request.h"

#include <openssl/evp.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "objects/aws_signature.h"
#include "objects/store_notes.h"
#include "objects/xml_text.h"

enum {
        SKEW_MAX_S = 900, /* of Amazon and others */
        CODE_BYTES = 128, MESSAGE_BYTES = 512,
        MD5_BYTES = 16, MD5_TEXT_BYTES = 25,
        TRIED_BYTES = 256 * 1024, /* of the first large body, by which the quicker digest is found */
};

typedef struct signing {
        s3_store *store;
        const s3_request *request;
        const char *path;
        char payload_hash[SHA256_TEXT_BYTES];
        char md5[MD5_TEXT_BYTES];   /* "": none */
} signing;

static uint64_t digest_ns(const EVP_MD *kind, const void *data) {
        uint8_t hash[EVP_MAX_MD_SIZE];
        const uint64_t begin_ns = rq_clock_mono_ns();
        return EVP_Digest(data, TRIED_BYTES, hash, NULL, kind, NULL) == 1 ? rq_clock_mono_ns() - begin_ns : UINT64_MAX;
}

/* One digest is enough, since it takes longer than sending to a store nearby. SHA-256 is the quicker one where the
 * processor has instructions for it, else MD5, which is signed like all headers. A system may not have that. */
static rq_err set_digests(signing *s, rq_bytes body) {
        uint8_t hash[EVP_MAX_MD_SIZE];
        s3_digest digest = atomic_load(&s->store->place.notes->digest);
        s->md5[0] = '\0';
        if (digest == S3_DIGEST_OPEN && body.size >= TRIED_BYTES) {
                const bool sha = digest_ns(EVP_sha256(), body.data) < digest_ns(EVP_md5(), body.data);
                /* Unless another request has learned meanwhile what the store wants. */
                if (atomic_compare_exchange_strong(&s->store->place.notes->digest, &digest,
                                                   sha ? S3_DIGEST_SHA256 : S3_DIGEST_MD5))
                        digest = sha ? S3_DIGEST_SHA256 : S3_DIGEST_MD5;
        }
        if (body.size == 0 || digest == S3_DIGEST_SHA256 ||
            EVP_Digest(body.data, body.size, hash, NULL, EVP_md5(), NULL) != 1)
                return sha256_text(body, s->payload_hash);
        (void) EVP_EncodeBlock((uint8_t *) s->md5, hash, MD5_BYTES);
        (void) strcpy(s->payload_hash, "UNSIGNED-PAYLOAD");
        return RQ_OK;
}

/* Signed anew for each try: an old signature isn't taken. */
static rq_err make_headers(void *arg, rq_buf *list) {
        signing *s = arg;
        const aws_credentials *c = &s->store->credentials;
        const s3_request *q = s->request;
        RQ_CLEANUP(rq_buf_done) rq_buf authorization = {0};
        aws_header headers[AWS_SIGNED_HEADERS_MAX];
        char date[AWS_DATE_BYTES], id[32], timeline[16];
        size_t n = 0;
        aws_date_text(rq_clock_wall_us(), date);
        if (s->md5[0] != '\0')
                headers[n++] = (aws_header) { "content-md5", s->md5 };
        headers[n++] = (aws_header) { "host", s->store->host };
        headers[n++] = (aws_header) { "x-amz-content-sha256", s->payload_hash };
        headers[n++] = (aws_header) { "x-amz-date", date };
        if (q->meta != NULL && q->meta->has_id && q->meta->owner[0] != '\0')
                headers[n++] = (aws_header) { S3_OWNER_HEADER, q->meta->owner };
        if (q->meta != NULL && object_keys_text(q->meta) != NULL)
                headers[n++] = (aws_header) { S3_KEYS_HEADER, object_keys_text(q->meta) };
        if (q->meta != NULL && q->meta->has_id && q->meta->timeline != 0) {
                (void) snprintf(timeline, sizeof timeline, "%u", q->meta->timeline);
                headers[n++] = (aws_header) { S3_TIMELINE_HEADER, timeline };
        }
        if (q->meta != NULL && q->meta->has_id) {
                (void) snprintf(id, sizeof id, "%llu", (unsigned long long) q->meta->id);
                headers[n++] = (aws_header) { S3_ID_HEADER, id };
        }
        if (c->session_token != NULL)
                headers[n++] = (aws_header) { "x-amz-security-token", c->session_token };
        const aws_request signed_part = {
                .method = q->method, .path = s->path, .query = q->query, .headers = headers, .header_count = n,
                .payload_hash = s->payload_hash, .region = s->store->region, .service = "s3",
                .access_key_id = c->access_key_id, .secret_access_key = c->secret_access_key, .date = date,
        };
        rq_err r = aws_sign(&signed_part, &authorization);
        for (size_t i = 0; i < n && r >= 0; i++)
                r = rq_http_add_header(list, headers[i].name, headers[i].value);
        if (r >= 0)
                r = rq_http_add_header(list, "Authorization", (const char *) authorization.data);
        if (r >= 0 && q->range[0] != '\0')
                r = rq_http_add_header(list, "Range", q->range);
        if (r >= 0 && q->version != NULL && q->version[0] != '\0')
                r = rq_http_add_header(list, "If-Match", q->version);
        return r < 0 ? r : rq_http_add_header(list, "Content-Type", q->body.size > 0 ? "application/octet-stream" : "");
}

/* --- what went wrong ------------------------------------------------------------------------ */

typedef struct known_code {
        const char *code;
        rq_err error;
        const char *remedy;
} known_code;

#define PATH_REMEDY "; correct \"path\": this store accepts no \"//\", \"./\" or \"../\" in it"

/* Servers differ in the HTTP status of some. */
static const known_code codes[] = {
        { "NoSuchKey", RQ_ENOENT, "" },
        { "NoSuchUpload", RQ_ENOENT, "" },
        { "NoSuchBucket", RQ_ENOENT, "; create it, or correct \"bucket\", \"region\" and \"endpoint\"" },
        { "InvalidAccessKeyId", RQ_EACCES, "; the object store does not know this \"access_key_id\"" },
        { "SignatureDoesNotMatch", RQ_EACCES, "; \"secret_access_key\" does not match \"access_key_id\"" },
        { "RequestTimeTooSkewed", RQ_EACCES, "; set this machine's clock (NTP)" },
        { "ExpiredToken", RQ_EACCES, "; the credentials have expired" },
        { "InvalidToken", RQ_EACCES, "; the session token is wrong" },
        { "AuthorizationHeaderMalformed", RQ_EIO, "; check \"region\"" },
        { "AccessDenied", RQ_EACCES, "; the access key lacks permission for this operation" },
        { "XMinioInvalidObjectName", RQ_ECONFIG, PATH_REMEDY },
        { "XMinioInvalidResourceName", RQ_ECONFIG, PATH_REMEDY },
        { "QuotaExceeded", RQ_ENOSPC, "" },
        { "XMinioStorageFull", RQ_ENOSPC, "" },
        { "XMinioAdminBucketQuotaExceeded", RQ_ENOSPC, "" },
        { "InsufficientStorage", RQ_ENOSPC, "" },
        { "BadDigest", RQ_ECORRUPT, "" },
        { "XAmzContentSHA256Mismatch", RQ_ECORRUPT, "" },
};

/* HEAD gets no reason. */
static const char *words_of_status(long status) {
        return status == 403 ? "the access key is wrong, or lacks permission for this "
                               "operation" : status == 404 ? "not found" : "refused";
}

static rq_err error_of_status(long status) {
        switch (status) {
        case 401:
        case 403: return RQ_EACCES;
        case 404: return RQ_ENOENT;
        case 413: return RQ_ETOOBIG;
        case 507: return RQ_ENOSPC;
        default: return RQ_EIO;
        }
}

/* How far this machine's clock is behind the server's. */
static long clock_behind_s(const http_exchange *x) {
        char text[64];
        const time_t theirs =
                rq_http_header(&x->response.headers, "Date", text, sizeof text) ? rq_http_date(text) : (time_t) -1;
        return theirs < 0 ? 0 : (long) theirs - (long) (rq_clock_wall_us() / 1000000);
}

static rq_err complain(const s3_store *store, const s3_request *q, rq_err error, const char *why, const char *remedy,
                       rq_buf *problem) {
        const rq_err r = object_place_text(&store->place, q->key != NULL ? q->key : "", problem);
        return r < 0 ? r : object_complain(problem, error, ": %s%s", why, remedy);
}

static rq_err complain_clock(const s3_store *store, const s3_request *q, long behind_s, rq_buf *problem) {
        char why[128];
        (void) snprintf(why, sizeof why, "this machine's clock is %ld s %s the store's", labs(behind_s),
                        behind_s > 0 ? "behind" : "ahead of");
        return complain(store, q, RQ_EACCES, why, ", so signatures are rejected: set the clock (NTP)", problem);
}

rq_err s3_judge(const s3_store *store, const s3_request *q, const http_exchange *x, rq_err error, rq_buf *problem) {
        char code[CODE_BYTES], message[MESSAGE_BYTES], why[CODE_BYTES + MESSAGE_BYTES + 32];
        char region[64], remedy[128] = "";
        const rq_bytes xml = rq_buf_bytes(&x->response.body);
        rq_bytes rest = xml, inside;
        if (error == RQ_ENOMEM || error == RQ_ECANCELED)
                return object_complain(problem, error, "%s", rq_err_text(error));
        if (x->response.error < 0) /* the caller's own, who says why */
                return x->response.error;
        if (error < 0)
                return complain(store, q, error, x->failure, "", problem);
        xml_first(xml, "Code", code, sizeof code);
        if (x->response.status >= 200 && x->response.status < 300 && !xml_next(&rest, "Error", &inside))
                return RQ_OK;
        const long behind_s = clock_behind_s(x);
        if ((x->response.status == 400 || x->response.status == 403) && labs(behind_s) > SKEW_MAX_S)
                return complain_clock(store, q, behind_s, problem);
        xml_first(xml, "Message", message, sizeof message);
        (void) snprintf(why, sizeof why, "%s%s%s (HTTP %ld)",
                        code[0] != '\0' ? code : words_of_status(x->response.status),
                        message[0] != '\0' ? ": " : "", message, x->response.status);
        if (!rq_http_header(&x->response.headers, "x-amz-bucket-region", region, sizeof region))
                xml_first(xml, "Region", region, sizeof region);
        if ((x->response.status == 301 || x->response.status == 307 || x->response.status == 400) &&
            region[0] != '\0' && strcmp(region, store->region) != 0) {
                (void) snprintf(remedy, sizeof remedy, "; the bucket is in another region: set \"region\": \"%s\"",
                                region);
                return complain(store, q, RQ_ECONFIG, why, remedy, problem);
        }
        for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++)
                if (strcmp(code, codes[i].code) == 0)
                        return complain(store, q, codes[i].error, why, codes[i].remedy, problem);
        return complain(store, q, error_of_status(x->response.status), why, "", problem);
}

/* --- a request --------------------------------------------------------------------------------- */

/* Keys may have been changed or expired since they were looked up. True: there are others now. */
static bool has_new_credentials(s3_store *store, const http_exchange *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
        aws_credentials *c = &store->credentials;
        if (x->response.status != 400 && x->response.status != 401 && x->response.status != 403)
                return false;
        aws_credentials before = *c;
        *c = (aws_credentials) {0};
        if (aws_credentials_refresh(c, &store->place, &store->base.cancelled, &ignored) < 0) {
                aws_credentials_forget(c);
                *c = before;
                return false;
        }
        const bool changed = strcmp(c->access_key_id, before.access_key_id) != 0 ||
                             strcmp(c->secret_access_key, before.secret_access_key) != 0 ||
                             strcmp(c->session_token != NULL ? c->session_token : "",
                                    before.session_token != NULL ? before.session_token : "") != 0;
        aws_credentials_forget(&before);
        return changed;
}

/* A bucket that locks its objects takes no body without it. */
static bool wants_md5(const signing *s, const http_exchange *x) {
        if (s->md5[0] != '\0' || x->body.size == 0 || x->response.status != 400 || x->response.body.size == 0 ||
            strcasestr((const char *) x->response.body.data, "Content-MD5") == NULL)
                return false;
        atomic_store(&s->store->place.notes->digest, S3_DIGEST_MD5);
        return true;
}

rq_err s3_run(s3_store *store, const s3_request *q, http_exchange *x, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        signing s = { .store = store, .request = q };
        rq_err r = aws_credentials_refresh(&store->credentials, &store->place, &store->base.cancelled, problem);
        if (r < 0)
                return r;
        r = rq_buf_printf(&path, "%s%s", store->root, q->key != NULL || store->root[0] == '\0' ? "/" : "");
        if (r >= 0 && q->key != NULL)
                r = rq_url_escape_path(&path, rq_bytes_text(q->key));
        if (r >= 0)
                r = rq_buf_printf(&url, "%s%s%s%s", store->origin, (const char *) path.data,
                                  q->query[0] != '\0' ? "?" : "", q->query);
        if (r >= 0)
                r = set_digests(&s, q->body);
        if (r < 0)
                return r;
        s.path = (const char *) path.data;
        x->method = q->method;
        x->url = (const char *) url.data;
        x->body = q->body;
        x->make_headers = make_headers;
        x->make_headers_arg = &s;
        r = http_exchange_run(&store->client, x);
        if (r >= 0 && wants_md5(&s, x)) {
                r = set_digests(&s, q->body);
                if (r >= 0)
                        r = http_exchange_run(&store->client, x);
        }
        if (r >= 0 && has_new_credentials(store, x))
                r = http_exchange_run(&store->client, x);
        x->url = NULL;
        x->make_headers_arg = NULL;
        return s3_judge(store, q, x, r, problem);
}
