/* What one port needs for TLS: certificate, key, CA, and which certificates it accepts. It is read
 * from PEM files, and read again when these change. Connections that were made before go on as they
 * are. Knows neither sockets nor the loop. It makes SSL objects of OpenSSL, which the owner of the
 * connection drives.
 *
 * TLS 1.2 at least; of 1.2 only suites with forward secrecy and AEAD. No renegotiation. Belongs to
 * one thread. */
#ifndef RQ_TLS_TLS_H
#define RQ_TLS_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

struct ssl_st; /* OpenSSL's SSL */

typedef struct rq_tls rq_tls;

/* A text that is NULL or "" is not given. Everything is copied. */
typedef struct rq_tls_options {
        const char *flags;         /* "node" or "http": messages then name -node-cert, -node-key, … */
        const char *flag_names[3]; /* or the names of the flags for certificate, key and CA, where they differ */
        bool only_connects;        /* certificate and key may then be left out together */
        const char *cert_file;     /* our certificate, then its intermediates; required */
        const char *key_file;      /* required, without a passphrase */
        const char *ca_file;       /* vouches for the other side; not given: the system's roots */
        bool verify_client;        /* accepting: the other side must show a certificate that ca_file vouches for */
        /* And that certificate must have exactly this common name; needs verify_client. */
        const char *client_common_name;
        bool no_verify;            /* connecting: accept any certificate */
        const char *server_name;   /* connecting: expected in the certificate instead of the host that was dialled */
        bool resumption;           /* sessions may be resumed, for clients that come again; never with verify_client */
} rq_tls_options;

/* Reads and checks the files. problem gets one line that names flag, file and reason.
 * Errors: RQ_ECONFIG, RQ_ENOMEM. */
rq_err rq_tls_new(const rq_tls_options *options, rq_tls **ret_tls, rq_buf *problem);

/* Accepts NULL, returns it. The SSL objects that it has made must be gone. */
rq_tls *rq_tls_free(rq_tls *tls);

/* Reads the files again if one has changed (name, size or time), or if forced. Otherwise it costs
 * three stat(). problem: after RQ_ECONFIG it says why.
 * - RQ_OK: new connections use the new files.
 * - RQ_EAGAIN: nothing has changed, or the files don't fit each other yet. Certificate and key
 *   can't be replaced at one instant. So a mismatch is reported only if it is still there at the
 *   next call, and only once.
 * - RQ_ECONFIG: the new files have a fault, and the old ones stay in use.
 * - RQ_ENOMEM. */
rq_err rq_tls_refresh(rq_tls *tls, bool forced, rq_buf *problem);

/* Makes an SSL for a connection that was accepted. The caller frees it with SSL_free(). Errors:
 * RQ_ENOMEM. */
rq_err rq_tls_accept(rq_tls *tls, struct ssl_st **ret_ssl);

/* Makes an SSL for a connection to host, which is a name or a literal address. The certificate must
 * be for host (or for server_name), by its subject alternative names. Errors: RQ_ENOMEM, RQ_EINVAL
 * (no certificate can be for this host). */
rq_err rq_tls_connect(rq_tls *tls, const char *host, struct ssl_st **ret_ssl);

/* Why a handshake or a connection failed, in words about the other side ("its certificate …"). To
 * be called after an error of SSL_…, before the next call of OpenSSL. Empties OpenSSL's queue of
 * errors. Returns text. */
const char *rq_tls_failure(const struct ssl_st *ssl, char *text, size_t size);

/* For log and status: from when and until when our certificate is valid, in seconds since 1970. */
int64_t rq_tls_valid_from_s(const rq_tls *tls);
int64_t rq_tls_expires_s(const rq_tls *tls);

/* A certificate of an authority: an intermediate one behind ours, or one of ca_file. */
typedef struct rq_tls_authority {
        const char *file;
        char name[64]; /* its common name, in ASCII */
        int64_t valid_from_s, expires_s;
} rq_tls_authority;
/* The one whose dates are worst at now_s, by rq_health_of_certificate(). Borrowed until the next refresh. NULL: there
 * is none but our own certificate. */
const rq_tls_authority *rq_tls_worst_authority(const rq_tls *tls, int64_t now_s);

/* Whether a node with the same options, which dials host, finds the name that it expects in our certificate. */
bool rq_tls_is_for(const rq_tls *tls, const char *host);

const char *rq_tls_cert_file(const rq_tls *tls);
/* "cert: C, key: K, CA cert: A, mutual TLS enabled, …", as rqlited says it. Returns text. */
const char *rq_tls_describe(const rq_tls *tls, char *text, size_t size);

#endif
