#include "setup/served_certificate.h"

#include <errno.h>
#include <netdb.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <sys/socket.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "setup/ssh.h"

enum { CONNECT_S = 3, HANDSHAKE_S = 10, TUNNEL_S = 120 /* ssh may ask for a password */ };

/* A node closes all connections to its Raft port when its cluster forms, which a renewal can bring about. */
enum { HANDSHAKE_ATTEMPTS = 3 };

static void context_freep(SSL_CTX **context) { SSL_CTX_free(*context); }
static void ssl_freep(SSL **ssl) { SSL_free(*ssl); }

static void set_timeout(int fd, int option, int seconds) {
        const struct timeval limit = { .tv_sec = seconds };
        (void) setsockopt(fd, SOL_SOCKET, option, &limit, sizeof limit);
}

static int connect_to(const char *address, char why[static SERVED_WHY_BYTES]) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        struct addrinfo *list = NULL;
        const int error = rq_address_split(address, host, port) < 0 ? EAI_NONAME
                                                                    : getaddrinfo(host, port, &hints, &list);
        if (error != 0) {
                (void) snprintf(why, SERVED_WHY_BYTES, "%s", gai_strerror(error));
                return -1;
        }
        int connected = -1;
        for (const struct addrinfo *a = list; a != NULL && connected < 0; a = a->ai_next) {
                RQ_CLEANUP(rq_closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
                if (fd >= 0)
                        set_timeout(fd, SO_SNDTIMEO, CONNECT_S);
                if (fd >= 0 && connect(fd, a->ai_addr, a->ai_addrlen) == 0)
                        connected = RQ_TAKE(fd, -1);
                else
                        (void) snprintf(why, SERVED_WHY_BYTES, "%s",
                                        strerror(errno == EINPROGRESS ? ETIMEDOUT : errno));
        }
        freeaddrinfo(list);
        return connected;
}

static served shake_hands(const served_question *q, int fd, int timeout_s, bool *ret_is_cut,
                          char why[static SERVED_WHY_BYTES]) {
        RQ_CLEANUP(context_freep) SSL_CTX *context = SSL_CTX_new(TLS_client_method());
        RQ_CLEANUP(ssl_freep) SSL *ssl = context != NULL ? SSL_new(context) : NULL;
        if (ssl == NULL || X509_STORE_add_cert(SSL_CTX_get_cert_store(context), authority_certificate(q->ca)) != 1 ||
            !authority_admit(q->ca, q->expected, ssl) || SSL_set_fd(ssl, fd) != 1) {
                (void) snprintf(why, SERVED_WHY_BYTES, "out of memory");
                return SERVED_NOTHING;
        }
        SSL_set_verify(ssl, SSL_VERIFY_PEER, NULL);
        set_timeout(fd, SO_RCVTIMEO, timeout_s);
        ERR_clear_error();
        const int failure = SSL_get_error(ssl, SSL_connect(ssl));
        const bool is_verified = failure == SSL_ERROR_NONE;
        *ret_is_cut = failure == SSL_ERROR_SYSCALL ||
                      ERR_GET_REASON(ERR_peek_error()) == SSL_R_UNEXPECTED_EOF_WHILE_READING;
        /* Waits for the node to close, which otherwise may log that the handshake was cut short. */
        if (is_verified && SSL_shutdown(ssl) == 0)
                (void) SSL_peek(ssl, (char[1]) {0}, 1);
        const long verdict = SSL_get_verify_result(ssl);
        ERR_clear_error();
        if (is_verified && X509_cmp(SSL_get0_peer_certificate(ssl), q->expected) == 0)
                return SERVED_EXPECTED;
        if (!is_verified && verdict == X509_V_OK) {
                (void) snprintf(why, SERVED_WHY_BYTES, "%s",
                                *ret_is_cut ? "the connection was closed during the TLS handshake"
                                            : "no TLS handshake");
                return SERVED_NOTHING;
        }
        (void) snprintf(why, SERVED_WHY_BYTES, "it serves another certificate%s%s", is_verified ? "" : ": ",
                        is_verified ? "" : X509_verify_cert_error_string(verdict));
        return SERVED_OTHER;
}

static served attempt(const served_question *q, bool *ret_is_cut, char why[static SERVED_WHY_BYTES]) {
        ssh_tunnel tunnel;
        *ret_is_cut = false;
        if (q->from == NULL) {
                RQ_CLEANUP(rq_closep) int fd = connect_to(q->address, why);
                return fd >= 0 ? shake_hands(q, fd, HANDSHAKE_S, ret_is_cut, why) : SERVED_NOTHING;
        }
        if (!ssh_tunnel_open(q->ssh, q->from, q->address, &tunnel)) {
                (void) snprintf(why, SERVED_WHY_BYTES, "cannot run ssh");
                return SERVED_NOTHING;
        }
        const served result = shake_hands(q, tunnel.fd, TUNNEL_S, ret_is_cut, why);
        ssh_tunnel_close(&tunnel);
        return result;
}

served served_certificate_check(const served_question *q, char why[static SERVED_WHY_BYTES]) {
        for (int count = 1;; count++) {
                bool is_cut;
                const served result = attempt(q, &is_cut, why);
                if (!is_cut || count == HANDSHAKE_ATTEMPTS || http_cancelled)
                        return result;
        }
}
