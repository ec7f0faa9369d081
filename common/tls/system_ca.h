/* Where the system keeps its trusted CAs. The system's own OpenSSL and libcurl know that. The copies in the one file
 * run on every distribution, so they must search. */
#ifndef RQ_TLS_SYSTEM_CA_H
#define RQ_TLS_SYSTEM_CA_H

#include "base/err.h"

struct ssl_ctx_st; /* OpenSSL's SSL_CTX */

/* The system's CA bundle, as a static string. NULL: there is none, or the library's default applies. */
const char *rq_system_ca_file(void);

/* Trusts the system's CAs, or those that SSL_CERT_FILE and SSL_CERT_DIR name. Errors: RQ_ENOMEM. */
rq_err rq_system_ca_load(struct ssl_ctx_st *context);

#endif
