/* The authorities that vouch for the servers that a program connects to by libcurl, as Go's programs have it, and so
 * rqlite: SSL_CERT_FILE names a file that counts instead of the system's, SSL_CERT_DIR folders (with colons between)
 * whose files count instead of those of the system's folder. */
#ifndef RQ_HTTP_TRUST_H
#define RQ_HTTP_TRUST_H

#include <curl/curl.h>

struct ssl_ctx_st; /* OpenSSL's SSL_CTX */

/* For a handle without a file of its own: the first after each curl_easy_reset(), the second for each connection. */
void rq_trust_environment(CURL *curl);
void rq_trust_add_directories(struct ssl_ctx_st *context);

#endif
