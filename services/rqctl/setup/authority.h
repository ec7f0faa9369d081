/* An authority of one's own, and the certificates that it gives: keys on the curve P-256, files in PEM. */
#ifndef RQ_RQCTL_SETUP_AUTHORITY_H
#define RQ_RQCTL_SETUP_AUTHORITY_H

#include "base/bytes.h"
#include "tls/validity.h"

typedef struct authority authority;

/* From NotBefore through NotAfter. Apple's systems reject a server certificate of more than 825 days. */
enum { AUTHORITY_DAYS = 3650, CERTIFICATE_DAYS = 825 };

/* Errors of all: RQ_ENOMEM, RQ_EIO (OpenSSL can't), and those of files. Names are in folder_fd; a file that is there
 * already is an error. */
rq_err authority_new(int folder_fd, const char *name, const char *cert_file, const char *key_file,
                     authority **ret_authority);
/* One that authority_new() has made. Errors: also RQ_ECORRUPT. */
rq_err authority_load(int folder_fd, const char *cert_file, const char *key_file, authority **ret_authority);
authority *authority_free(authority *a);

/* For a machine that is called and calls. subjects: "DNS:db1,IP:10.0.0.1". */
rq_err authority_certify(authority *a, int folder_fd, const char *name, const char *subjects, const char *cert_file,
                         const char *key_file);

/* Renewal changes only the serial number and the dates. Keys stay, so a new certificate can replace an old one by
 * itself, and the CA's old and new certificates verify the same signatures (docs/internals/packaging.md#renewal). */

/* Whether the CA would expire before a certificate that it issues now. */
bool authority_is_due(const authority *a);
/* Gives the CA a new certificate, in memory. */
rq_err authority_extend(authority *a);
struct x509_st *authority_certificate(const authority *a); /* borrowed */

/* Renews the text of a PEM file: the CA's own certificate becomes its current one, and if ret_issued is not NULL, a
 * first certificate that the CA has signed is issued again. The rest is copied. Appends to `renewed`. The caller frees
 * *ret_issued, which is NULL if the first certificate is another CA's. */
rq_err authority_renew(const authority *a, rq_bytes pem, rq_buf *renewed, struct x509_st **ret_issued);

/* Gives an OpenSSL SSL object a client certificate with the subject of `like`, for a day. Its key exists only there. */
struct ssl_st;
bool authority_admit(const authority *a, const struct x509_st *like, struct ssl_st *ssl);

#endif
