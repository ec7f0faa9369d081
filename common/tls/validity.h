/* How every program describes a certificate that has expired or is not valid yet. Any thread may call. */
#ifndef RQ_TLS_VALIDITY_H
#define RQ_TLS_VALIDITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct x509_st;           /* OpenSSL's X509 */
struct x509_store_ctx_st; /* X509_STORE_CTX */

enum { VALIDITY_DATE_BYTES = 24, VALIDITY_TEXT_BYTES = 64 };

#define VALIDITY_RENEW_REMEDY "replace the certificate file, or run rqctl certificates renew if rqctl init issued it"
#define VALIDITY_CLOCK_REMEDY "check the clocks"

typedef struct validity { int64_t from_s, until_s; } validity; /* Unix time; 0: the date is malformed */

validity validity_of(const struct x509_st *cert);

static inline bool validity_covers(validity v, int64_t now_s) { return v.from_s <= now_s && now_s < v.until_s; }

/* RFC 3339. Returns text. */
const char *validity_date(int64_t at_s, char text[static VALIDITY_DATE_BYTES]);

/* "has expired (valid until DATE)", "is not valid yet (valid from DATE)" or "expires at DATE". Returns text. */
const char *validity_text(validity v, int64_t now_s, char text[static VALIDITY_TEXT_BYTES]);

/* If a verification has failed on a date, writes the cause and the remedy about the peer ("its certificate has expired
 * …"), and returns true. It names this machine's time: a device may have booted with any. renew: the remedy for
 * expiry. */
bool validity_explain(struct x509_store_ctx_st *failed, const char *renew, char *text, size_t size);

#endif
