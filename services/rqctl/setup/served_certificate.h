/* Finds out whether a port serves a given certificate, with a verified TLS handshake. Sends no data. */
#ifndef RQ_RQCTL_SETUP_SERVED_CERTIFICATE_H
#define RQ_RQCTL_SETUP_SERVED_CERTIFICATE_H

#include <openssl/x509.h>

#include "setup/authority.h"

enum { SERVED_WHY_BYTES = 256 };

typedef enum served {
        SERVED_EXPECTED,
        SERVED_OTHER,   /* another certificate, which may have failed verification */
        SERVED_NOTHING, /* no connection, or no TLS */
} served;

typedef struct served_question {
        const char *address;  /* HOST:PORT to connect to */
        const char *ssh, *from; /* through ssh, from that host; from is NULL to connect directly */
        const authority *ca;  /* also issues a client certificate, so that the node logs no refusal */
        const X509 *expected;
} served_question;

/* Repeats a handshake that the other side cuts short. Unless the result is SERVED_EXPECTED, `why` describes it. */
served served_certificate_check(const served_question *q, char why[static SERVED_WHY_BYTES]);

#endif
