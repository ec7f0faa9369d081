#include "tls/validity.h"

#include <openssl/x509.h>
#include <stdio.h>
#include <time.h>

static int64_t seconds_of(const ASN1_TIME *time) {
        struct tm parts;
        return time != NULL && ASN1_TIME_to_tm(time, &parts) == 1 ? (int64_t) timegm(&parts) : 0;
}

validity validity_of(const X509 *cert) {
        return (validity) { seconds_of(X509_get0_notBefore(cert)), seconds_of(X509_get0_notAfter(cert)) };
}

const char *validity_date(int64_t at_s, char text[static VALIDITY_DATE_BYTES]) {
        const time_t at = (time_t) at_s;
        struct tm parts;
        if (gmtime_r(&at, &parts) == NULL || strftime(text, VALIDITY_DATE_BYTES, "%Y-%m-%dT%H:%M:%SZ", &parts) == 0)
                text[0] = '\0';
        return text;
}

const char *validity_text(validity v, int64_t now_s, char text[static VALIDITY_TEXT_BYTES]) {
        char date[VALIDITY_DATE_BYTES];
        if (now_s < v.from_s)
                (void) snprintf(text, VALIDITY_TEXT_BYTES, "is not valid yet (valid from %s)",
                                validity_date(v.from_s, date));
        else
                (void) snprintf(text, VALIDITY_TEXT_BYTES,
                                now_s < v.until_s ? "expires at %s" : "has expired (valid until %s)",
                                validity_date(v.until_s, date));
        return text;
}

bool validity_explain(X509_STORE_CTX *failed, const char *renew, char *text, size_t size) {
        const int error = X509_STORE_CTX_get_error(failed);
        const bool has_expired = error == X509_V_ERR_CERT_HAS_EXPIRED;
        const X509 *cert = X509_STORE_CTX_get_current_cert(failed);
        char dates[VALIDITY_TEXT_BYTES], now[VALIDITY_DATE_BYTES];
        if (cert == NULL || (!has_expired && error != X509_V_ERR_CERT_NOT_YET_VALID))
                return false;
        const bool is_ca = X509_STORE_CTX_get_error_depth(failed) > 0;
        (void) snprintf(text, size, "%s %s: if this machine's clock (%s) is wrong, set it; otherwise %s",
                        is_ca ? "the certificate of its CA" : "its certificate",
                        validity_text(validity_of(cert), has_expired ? INT64_MAX : INT64_MIN, dates),
                        validity_date(time(NULL), now),
                        !has_expired ? VALIDITY_CLOCK_REMEDY " of its issuer"
                        : is_ca      ? "install a renewed CA certificate here" : renew);
        return true;
}
