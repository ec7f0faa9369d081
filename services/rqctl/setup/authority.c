#include "setup/authority.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"

enum { DAY_S = 86400 };

struct authority { X509 *cert; EVP_PKEY *key; };

static void file_closep(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}
static void x509_freep(X509 **cert) { X509_free(*cert); }
static void pkey_freep(EVP_PKEY **key) { EVP_PKEY_free(*key); }

static rq_err create(int folder_fd, const char *name, mode_t mode, FILE **ret_file) {
        const int fd = openat(folder_fd, name, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
        *ret_file = fd >= 0 ? fdopen(fd, "w") : NULL;
        return *ret_file != NULL ? RQ_OK : rq_err_from_errno(errno);
}

static rq_err save(int folder_fd, const char *cert_file, const char *key_file, X509 *cert, EVP_PKEY *key) {
        RQ_CLEANUP(file_closep) FILE *certs = NULL;
        RQ_CLEANUP(file_closep) FILE *keys = NULL;
        rq_err r = create(folder_fd, key_file, 0600, &keys);
        if (r == RQ_OK)
                r = create(folder_fd, cert_file, 0644, &certs);
        if (r < 0)
                return r;
        const bool written = PEM_write_PrivateKey(keys, key, NULL, NULL, 0, NULL, NULL) == 1 &&
                             PEM_write_X509(certs, cert) == 1 && fflush(keys) == 0 && fflush(certs) == 0;
        return written ? RQ_OK : RQ_EIO;
}

static bool extend(X509 *cert, X509 *issuer, int kind, const char *value) {
        X509V3_CTX context;
        X509V3_set_ctx(&context, issuer, cert, NULL, NULL, 0);
        X509_EXTENSION *extension = X509V3_EXT_conf_nid(NULL, &context, kind, value);
        const bool done = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
        X509_EXTENSION_free(extension);
        return done;
}

/* Random, as browsers and other libraries want it, and positive. */
static bool set_serial(X509 *cert) {
        BIGNUM *number = BN_new();
        const bool done = number != NULL && BN_rand(number, 127, BN_RAND_TOP_ANY, BN_RAND_BOTTOM_ANY) == 1 &&
                          BN_to_ASN1_INTEGER(number, X509_get_serialNumber(cert)) != NULL;
        BN_free(number);
        return done;
}

/* It begins a day ago, because the clocks of new machines may be behind. Both ends count (RFC 5280, 4.1.2.5). */
static bool set_dates(X509 *cert, int days) {
        time_t from = time(NULL) - DAY_S;
        return X509_time_adj_ex(X509_getm_notBefore(cert), 0, 0, &from) != NULL &&
               X509_time_adj_ex(X509_getm_notAfter(cert), days, -1, &from) != NULL;
}

/* All but the signature. */
static X509 *describe(EVP_PKEY *key, const char *name, int days) {
        X509 *cert = X509_new();
        if (cert != NULL && X509_set_version(cert, X509_VERSION_3) == 1 && set_serial(cert) && set_dates(cert, days) &&
            X509_set_pubkey(cert, key) == 1 &&
            X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), "CN", MBSTRING_UTF8,
                                       (const unsigned char *) name, -1, -1, 0) == 1)
                return cert;
        X509_free(cert);
        return NULL;
}

rq_err authority_new(int folder_fd, const char *name, const char *cert_file, const char *key_file,
                     authority **ret_authority) {
        RQ_CLEANUP(pkey_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        RQ_CLEANUP(x509_freep) X509 *cert = key != NULL ? describe(key, name, AUTHORITY_DAYS) : NULL;
        if (cert == NULL || X509_set_issuer_name(cert, X509_get_subject_name(cert)) != 1 ||
            !extend(cert, cert, NID_basic_constraints, "critical,CA:TRUE,pathlen:0") ||
            !extend(cert, cert, NID_key_usage, "critical,keyCertSign,cRLSign") ||
            !extend(cert, cert, NID_subject_key_identifier, "hash") || X509_sign(cert, key, EVP_sha256()) == 0)
                return RQ_EIO;
        rq_err r = save(folder_fd, cert_file, key_file, cert, key);
        authority *a = r == RQ_OK ? calloc(1, sizeof *a) : NULL;
        if (a == NULL)
                return r < 0 ? r : RQ_ENOMEM;
        a->cert = RQ_TAKE(cert, NULL);
        a->key = RQ_TAKE(key, NULL);
        *ret_authority = a;
        return RQ_OK;
}

static FILE *open_file(int folder_fd, const char *name) {
        const int fd = openat(folder_fd, name, O_RDONLY | O_CLOEXEC);
        return fd >= 0 ? fdopen(fd, "r") : NULL;
}

rq_err authority_load(int folder_fd, const char *cert_file, const char *key_file, authority **ret_authority) {
        RQ_CLEANUP(file_closep) FILE *certs = open_file(folder_fd, cert_file);
        RQ_CLEANUP(file_closep) FILE *keys = open_file(folder_fd, key_file);
        if (certs == NULL || keys == NULL)
                return rq_err_from_errno(errno);
        RQ_CLEANUP(x509_freep) X509 *cert = PEM_read_X509(certs, NULL, NULL, NULL);
        RQ_CLEANUP(pkey_freep) EVP_PKEY *key = PEM_read_PrivateKey(keys, NULL, NULL, NULL);
        if (cert == NULL || key == NULL || X509_check_private_key(cert, key) != 1)
                return RQ_ECORRUPT;
        authority *a = calloc(1, sizeof *a);
        if (a == NULL)
                return RQ_ENOMEM;
        a->cert = RQ_TAKE(cert, NULL);
        a->key = RQ_TAKE(key, NULL);
        *ret_authority = a;
        return RQ_OK;
}

authority *authority_free(authority *a) {
        if (a == NULL)
                return NULL;
        X509_free(a->cert);
        EVP_PKEY_free(a->key);
        free(a);
        return NULL;
}

rq_err authority_certify(authority *a, int folder_fd, const char *name, const char *subjects, const char *cert_file,
                         const char *key_file) {
        RQ_CLEANUP(pkey_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        RQ_CLEANUP(x509_freep) X509 *cert = key != NULL ? describe(key, name, CERTIFICATE_DAYS) : NULL;
        if (cert == NULL || X509_set_issuer_name(cert, X509_get_subject_name(a->cert)) != 1 ||
            !extend(cert, a->cert, NID_basic_constraints, "critical,CA:FALSE") ||
            !extend(cert, a->cert, NID_key_usage, "critical,digitalSignature") ||
            !extend(cert, a->cert, NID_ext_key_usage, "serverAuth,clientAuth") ||
            !extend(cert, a->cert, NID_authority_key_identifier, "keyid") ||
            !extend(cert, a->cert, NID_subject_alt_name, subjects) || X509_sign(cert, a->key, EVP_sha256()) == 0)
                return RQ_EIO;
        return save(folder_fd, cert_file, key_file, cert, key);
}

/* --- renewal --------------------------------------------------------------------------- */

static void bio_freep(BIO **bio) { (void) BIO_free(*bio); }

X509 *authority_certificate(const authority *a) { return a->cert; }

bool authority_is_due(const authority *a) {
        return validity_of(a->cert).until_s < time(NULL) + (int64_t) CERTIFICATE_DAYS * DAY_S;
}

/* The CA keeps its start, so that a clock that is ahead here cannot make it invalid. */
static X509 *reissue(const authority *a, const X509 *old) {
        const bool is_ca = old == a->cert;
        RQ_CLEANUP(x509_freep) X509 *cert = X509_dup(old);
        if (cert == NULL || !set_serial(cert) || !set_dates(cert, is_ca ? AUTHORITY_DAYS : CERTIFICATE_DAYS) ||
            (is_ca && X509_set1_notBefore(cert, X509_get0_notBefore(old)) != 1) ||
            X509_sign(cert, a->key, EVP_sha256()) == 0)
                return NULL;
        return X509_dup(cert); /* without what OpenSSL has cached about the old one */
}

rq_err authority_extend(authority *a) {
        X509 *cert = reissue(a, a->cert);
        if (cert == NULL)
                return RQ_EIO;
        X509_free(a->cert);
        a->cert = cert;
        return RQ_OK;
}

/* Without its last newline. */
static rq_err append_pem(rq_buf *text, X509 *cert) {
        RQ_CLEANUP(bio_freep) BIO *bio = BIO_new(BIO_s_mem());
        char *data = NULL;
        const long size = bio != NULL && PEM_write_bio_X509(bio, cert) == 1 ? BIO_get_mem_data(bio, &data) : 0;
        return size > 0 ? rq_buf_append(text, data, (size_t) size - 1) : RQ_ENOMEM;
}

static rq_err renew_block(const authority *a, rq_bytes block, rq_buf *renewed, X509 **ret_issued) {
        RQ_CLEANUP(bio_freep) BIO *bio = BIO_new_mem_buf(block.data, (int) block.size);
        RQ_CLEANUP(x509_freep) X509 *old = bio != NULL ? PEM_read_bio_X509(bio, NULL, NULL, NULL) : NULL;
        const bool is_ours = old != NULL && X509_verify(old, a->key) == 1;
        const bool is_ca = is_ours && X509_check_private_key(old, a->key) == 1;
        ERR_clear_error();
        /* Another copy of the cluster's directory may have extended the CA further. */
        if (is_ca && validity_of(old).until_s < validity_of(a->cert).until_s)
                return append_pem(renewed, a->cert);
        if (!is_ours || is_ca || ret_issued == NULL)
                return rq_buf_append_bytes(renewed, block);
        *ret_issued = reissue(a, old);
        return *ret_issued != NULL ? append_pem(renewed, *ret_issued) : RQ_EIO;
}

rq_err authority_renew(const authority *a, rq_bytes pem, rq_buf *renewed, X509 **ret_issued) {
        static const char begin[] = "-----BEGIN CERTIFICATE-----", end[] = "-----END CERTIFICATE-----";
        RQ_CLEANUP(x509_freep) X509 *issued = NULL;
        const uint8_t *at = pem.data, *last = pem.data + pem.size;
        rq_err r = RQ_OK;
        while (r >= 0 && at < last) {
                const uint8_t *from = memmem(at, (size_t) (last - at), begin, strlen(begin)),
                              *to = from != NULL ? memmem(from, (size_t) (last - from), end, strlen(end)) : NULL;
                r = rq_buf_append(renewed, at, (size_t) ((to != NULL ? from : last) - at));
                if (r < 0 || to == NULL)
                        break;
                to += strlen(end);
                r = renew_block(a, rq_bytes_of(from, (size_t) (to - from)), renewed,
                                at == pem.data && ret_issued != NULL ? &issued : NULL);
                at = to;
        }
        if (r >= 0 && ret_issued != NULL)
                *ret_issued = RQ_TAKE(issued, NULL);
        return r;
}

bool authority_admit(const authority *a, const X509 *like, SSL *ssl) {
        RQ_CLEANUP(pkey_freep) EVP_PKEY *key = EVP_EC_gen("P-256");
        RQ_CLEANUP(x509_freep) X509 *cert = key != NULL ? describe(key, "rqctl", 2) : NULL;
        return cert != NULL && X509_set_subject_name(cert, X509_get_subject_name(like)) == 1 &&
               X509_set_issuer_name(cert, X509_get_subject_name(a->cert)) == 1 &&
               extend(cert, a->cert, NID_ext_key_usage, "clientAuth") && X509_sign(cert, a->key, EVP_sha256()) != 0 &&
               SSL_use_certificate(ssl, cert) == 1 && SSL_use_PrivateKey(ssl, key) == 1;
}
