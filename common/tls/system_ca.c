#include "tls/system_ca.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/sibling.h"

const char *rq_system_ca_file(void) {
        static const char *const bundles[] = {
                "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
                "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL 9, Amazon Linux */
                "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* RHEL 10, Fedora */
                "/etc/ssl/ca-bundle.pem",                            /* SUSE */
                "/etc/ssl/cert.pem",                                 /* Alpine */
        };
        for (size_t i = 0; rq_is_one_file() && i < sizeof bundles / sizeof bundles[0]; i++)
                if (access(bundles[i], R_OK) == 0)
                        return bundles[i];
        return NULL;
}

rq_err rq_system_ca_load(SSL_CTX *context) {
        const char *bundle = getenv("SSL_CERT_FILE") == NULL ? rq_system_ca_file() : NULL;
        if (bundle == NULL)
                return SSL_CTX_set_default_verify_paths(context) == 1 ? RQ_OK : RQ_ENOMEM;
        /* As with OpenSSL's default, a bundle that cannot be read adds no CA. */
        if (SSL_CTX_load_verify_file(context, bundle) != 1)
                ERR_clear_error();
        return SSL_CTX_set_default_verify_dir(context) == 1 ? RQ_OK : RQ_ENOMEM;
}
