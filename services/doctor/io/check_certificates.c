#include <arpa/inet.h>
#include <errno.h>
#include <inttypes.h>
#include <jansson.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/health.h"
#include "core/judge.h"
#include "io/checks.h"
#include "tls/validity.h"

static const char check[] = "certificates";

static void fclosep(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}
static void x509_freep(X509 **x) { X509_free(*x); }
static void pkey_freep(EVP_PKEY **key) { EVP_PKEY_free(*key); }

static void judge_one(findings *f, const char *flag, const char *path, const X509 *x, int64_t now) {
        const validity v = validity_of(x);
        int64_t days;
        char subject[256] = "", text[VALIDITY_TEXT_BYTES];
        (void) X509_NAME_oneline(X509_get_subject_name(x), subject, sizeof subject);
        if (v.until_s == 0) {
                (void) findings_add(f, check, CRITICAL_AS(config_invalid), "-%s %s: %s has no valid dates", flag, path,
                                    subject);
                return;
        }
        /* Or node_certificate_expires, or authority_expires: that depends on the file and on the place in it. */
        finding_state state = HEALTH_AS(certificate_expires, rq_health_of_certificate(now, v.from_s, v.until_s, &days));
        finding *found;
        if (now - v.until_s >= 2 * INT64_C(86400))
                found = findings_add(f, check, state, "-%s %s: %s expired %" PRId64 " days ago, at %s", flag, path,
                                     subject, (now - v.until_s) / 86400, validity_date(v.until_s, text));
        else if (!validity_covers(v, now))
                found = findings_add(f, check, state, "-%s %s: %s %s", flag, path, subject,
                                     validity_text(v, now, text));
        else
                found = findings_add(f, check, state, "-%s %s: %s is valid for %" PRId64 " more days", flag, path,
                                     subject, days);
        finding_value(found, "days_left", days);
        if (now < v.from_s)
                finding_remedy(found, "check the clock, or install a certificate that is valid now");
        else if (state != FINDING_OK)
                finding_remedy(found, VALIDITY_RENEW_REMEDY "; the node reloads it automatically");
}

/* All certificates of the file: a chain, or CAs. *ret_first is the caller's. */
static void check_file(findings *f, const char *flag, const char *path, X509 **ret_first) {
        RQ_CLEANUP(fclosep) FILE *file = fopen(path, "re");
        int64_t now = (int64_t) (rq_clock_wall_us() / 1000000);
        size_t count = 0;
        X509 *x;
        if (file == NULL) {
                (void) findings_add(f, check, errno == EACCES ? FINDING_UNKNOWN : CRITICAL_AS(config_invalid),
                                    "-%s %s: %s", flag, path, strerror(errno));
                return;
        }
        for (; (x = PEM_read_X509(file, NULL, NULL, NULL)) != NULL; count++) {
                judge_one(f, flag, path, x, now);
                if (*ret_first == NULL)
                        *ret_first = x;
                else
                        X509_free(x);
        }
        unsigned long error = ERR_peek_last_error();
        bool ended = ERR_GET_LIB(error) == ERR_LIB_PEM && ERR_GET_REASON(error) == PEM_R_NO_START_LINE;
        ERR_clear_error();
        if (count == 0 || !ended)
                finding_remedy(findings_add(f, check, CRITICAL_AS(config_invalid), "-%s %s: %s", flag, path,
                                            count == 0 ? "the file contains no "
                                                         "certificate" : "the file contains a damaged "
                                                                                     "certificate"),
                               "use PEM format (BEGIN CERTIFICATE)");
}

static int no_password(char *buf, int size, int rwflag, void *arg) {
        (void) buf;
        (void) size;
        (void) rwflag;
        (void) arg;
        return 0; /* never ask on the terminal */
}

static void check_key(findings *f, const char *flag, const char *path, X509 *certificate) {
        RQ_CLEANUP(fclosep) FILE *file = fopen(path, "re");
        RQ_CLEANUP(pkey_freep) EVP_PKEY *key = NULL;
        if (file == NULL) {
                (void) findings_add(f, check, errno == EACCES ? FINDING_UNKNOWN : CRITICAL_AS(config_invalid),
                                    "-%s %s: %s", flag, path, strerror(errno));
                return;
        }
        key = PEM_read_PrivateKey(file, NULL, no_password, NULL);
        if (key == NULL)
                (void) findings_add(f, check, CRITICAL_AS(config_invalid),
                                    "-%s %s: the file contains no private key, or the key has a passphrase",
                                    flag, path);
        else if (certificate != NULL && X509_check_private_key(certificate, key) != 1)
                finding_remedy(
                        findings_add(f, check, CRITICAL_AS(config_invalid), "-%s %s belongs to another certificate",
                                     flag, path),
                        "use the key that the certificate was issued for");
        else
                (void) findings_add(f, check, FINDING_OK, "-%s %s matches its certificate", flag, path);
        ERR_clear_error();
}

/* When the certificate ends that the node has in its memory; 0: it doesn't say. */
static int64_t end_in_use(const json_t *status, bool http) {
        struct tm tm = {0};
        const json_t *tls = http ? json_object_get(json_object_get(status, "http"), "tls") :
                            json_object_get(json_object_get(json_object_get(status, "store"), "raft"), "tls");
        const char *text = json_string_value(json_object_get(tls, "expires"));
        if (!http)
                return json_integer_value(json_object_get(tls, "expires_s"));
        return text != NULL && strptime(text, "%Y-%m-%dT%H:%M:%S", &tm) != NULL ? (int64_t) timegm(&tm) : 0;
}

/* A new file is used after some seconds. */
static void check_use(findings *f, const char *flag, const char *path, const X509 *x, int64_t in_use) {
        const int64_t now = (int64_t) (rq_clock_wall_us() / 1000000);
        struct stat st;
        if (x == NULL || in_use == 0 || validity_of(x).until_s == in_use || stat(path, &st) != 0 ||
            now - st.st_ctime < 15)
                return;
        char day[VALIDITY_DATE_BYTES];
        finding_remedy(findings_add(f, check,
                                    in_use < now + 7 * 86400 ? CRITICAL_AS(certificate_expires) : FINDING_WARNING,
                                    "-%s %s: the node still uses another certificate, which expires at %s", flag, path,
                                    validity_date(in_use, day)),
                       "run systemctl reload rq-gateway rq-consensus (or send SIGHUP to rqd); the log shows why the "
                       "new one is rejected");
}

/* Other nodes call this one by its Raft address, and want a certificate for that (common/tls). */
static void check_names(findings *f, const rq_config *config, X509 *x, const json_t *status) {
        const char *name = rq_config_string(config, "node-verify-server-name"),
                   *path = rq_config_string(config, "node-cert");
        const json_t *raft = json_object_get(json_object_get(status, "store"), "raft");
        const bool has_others = json_integer_value(json_object_get(raft, "num_peers")) > 0 ||
                                rq_config_string(config, "join")[0] != '\0';
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        unsigned char address[16];
        if (x == NULL || rq_config_bool(config, "node-no-verify") ||
            rq_address_split(rq_config_raft_adv_addr(config), host, port) < 0)
                return;
        if (name[0] == '\0')
                name = host;
        const bool literal = inet_pton(AF_INET, name, address) == 1 || inet_pton(AF_INET6, name, address) == 1;
        if (literal ? X509_check_ip_asc(x, name, 0) == 1
                    : X509_check_host(x, name, 0,
                                      X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS | X509_CHECK_FLAG_NEVER_CHECK_SUBJECT,
                                      NULL) == 1)
                return;
        finding_remedy(
                findings_add(f, check, has_others ? CRITICAL_AS(node_certificate_misfit) : FINDING_WARNING,
                             "-node-cert %s: not valid for %s, this node's Raft host: other nodes reject it", path,
                             name),
                "install a certificate with the subject alternative name %s:%s", literal ? "IP" : "DNS", name);
}

void check_certificates(findings *f, const rq_config *config, const json_t *status) {
        static const struct { const char *cert, *key, *ca; } sets[] = {
                { "http-cert", "http-key", "http-ca-cert" }, { "node-cert", "node-key", "node-ca-cert" },
        };
        if (rq_config_string(config, "http-cert")[0] == '\0' && rq_config_string(config, "node-cert")[0] == '\0')
                return;
        for (size_t i = 0; i < sizeof sets / sizeof sets[0]; i++) {
                RQ_CLEANUP(x509_freep) X509 *certificate = NULL, *ca = NULL;
                if (rq_config_string(config, sets[i].cert)[0] != '\0') {
                        check_file(f, sets[i].cert, rq_config_string(config, sets[i].cert), &certificate);
                        check_use(f, sets[i].cert, rq_config_string(config, sets[i].cert), certificate,
                                  end_in_use(status, i == 0));
                        if (i == 1)
                                check_names(f, config, certificate, status);
                }
                if (rq_config_string(config, sets[i].key)[0] != '\0')
                        check_key(f, sets[i].key, rq_config_string(config, sets[i].key), certificate);
                if (rq_config_string(config, sets[i].ca)[0] != '\0')
                        check_file(f, sets[i].ca, rq_config_string(config, sets[i].ca), &ca);
        }
}
