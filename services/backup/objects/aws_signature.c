#include "objects/aws_signature.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/hex.h"

enum { SHA256_BYTES = 32, DAY_BYTES = 8 };

static void to_hex(const uint8_t *bytes, char hex[static SHA256_TEXT_BYTES]) {
        rq_hex_write(bytes, SHA256_BYTES, hex);
}

rq_err sha256_text(rq_bytes bytes, char hex[static SHA256_TEXT_BYTES]) {
        uint8_t hash[EVP_MAX_MD_SIZE];
        if (EVP_Digest(bytes.data, bytes.size, hash, NULL, EVP_sha256(), NULL) != 1)
                return RQ_ENOMEM;
        to_hex(hash, hex);
        return RQ_OK;
}

void aws_date_text(uint64_t wall_us, char date[static AWS_DATE_BYTES]) {
        const time_t now = (time_t) (wall_us / 1000000);
        struct tm tm;
        (void) gmtime_r(&now, &tm);
        (void) strftime(date, AWS_DATE_BYTES, "%Y%m%dT%H%M%SZ", &tm);
}

static rq_err append_names(const aws_request *q, rq_buf *out) {
        rq_err r = RQ_OK;
        for (size_t i = 0; i < q->header_count && r >= 0; i++)
                r = rq_buf_printf(out, "%s%s", i > 0 ? ";" : "", q->headers[i].name);
        return r;
}

static rq_err canonical_hash(const aws_request *q, char hex[static SHA256_TEXT_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        rq_err r = rq_buf_printf(&text, "%s\n%s\n%s\n", q->method, q->path, q->query);
        for (size_t i = 0; i < q->header_count && r >= 0; i++)
                r = rq_buf_printf(&text, "%s:%s\n", q->headers[i].name, q->headers[i].value);
        if (r >= 0)
                r = rq_buf_append_text(&text, "\n");
        if (r >= 0)
                r = append_names(q, &text);
        if (r >= 0)
                r = rq_buf_printf(&text, "\n%s", q->payload_hash);
        return r < 0 ? r : sha256_text(rq_buf_bytes(&text), hex);
}

static rq_err hmac(const void *key, size_t size, const char *text, uint8_t out[static SHA256_BYTES]) {
        return HMAC(EVP_sha256(), key, (int) size, (const uint8_t *) text, strlen(text), out, NULL) == NULL ? RQ_ENOMEM
                                                                                                           : RQ_OK;
}

/* The key of a day, a region and a service. */
static rq_err signing_key(const aws_request *q, const char *day, uint8_t key[static SHA256_BYTES]) {
        RQ_CLEANUP(rq_buf_done) rq_buf secret = {0};
        uint8_t a[SHA256_BYTES], b[SHA256_BYTES];
        rq_err r = rq_buf_printf(&secret, "AWS4%s", q->secret_access_key);
        if (r >= 0)
                r = hmac(secret.data, secret.size, day, a);
        if (r >= 0)
                r = hmac(a, sizeof a, q->region, b);
        if (r >= 0)
                r = hmac(b, sizeof b, q->service, a);
        if (r >= 0)
                r = hmac(a, sizeof a, "aws4_request", key);
        if (secret.data != NULL)
                explicit_bzero(secret.data, secret.size);
        return r;
}

rq_err aws_sign(const aws_request *q, rq_buf *authorization) {
        RQ_CLEANUP(rq_buf_done) rq_buf scope = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        char day[DAY_BYTES + 1], hex[SHA256_TEXT_BYTES];
        uint8_t key[SHA256_BYTES], signature[SHA256_BYTES];
        (void) snprintf(day, sizeof day, "%.*s", DAY_BYTES, q->date);
        rq_err r = rq_buf_printf(&scope, "%s/%s/%s/aws4_request", day, q->region, q->service);
        if (r >= 0)
                r = canonical_hash(q, hex);
        if (r >= 0)
                r = rq_buf_printf(&text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", q->date, (const char *) scope.data, hex);
        if (r >= 0)
                r = signing_key(q, day, key);
        if (r >= 0)
                r = hmac(key, sizeof key, (const char *) text.data, signature);
        if (r < 0)
                return r;
        to_hex(signature, hex);
        r = rq_buf_printf(authorization, "AWS4-HMAC-SHA256 Credential=%s/%s,SignedHeaders=", q->access_key_id,
                          (const char *) scope.data);
        if (r >= 0)
                r = append_names(q, authorization);
        return r < 0 ? r : rq_buf_printf(authorization, ",Signature=%s", hex);
}
