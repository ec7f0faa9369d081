/* The settings that every program of rq gives libcurl before a request: how long it waits, whom it trusts, and whether
 * a proxy stands between. */
#ifndef RQ_HTTP_HANDLE_H
#define RQ_HTTP_HANDLE_H

#include <curl/curl.h>
#include <stdbool.h>

#include "base/err.h"

typedef struct rq_http_setup {
        const char *user_agent;
        long connect_ms, whole_ms; /* 0: libcurl's own limit for a connection; none for the whole request */
        /* Asks the server itself. Else the proxy that http_proxy and the like name is asked. Nodes, and the addresses
         * that a cloud has for its own machines, are behind no proxy. */
        bool direct;
        /* NULL or "": what the system or the environment trusts (trust.h); no certificate of its own. */
        const char *ca_file, *ca_path, *cert_file, *key_file;
        bool no_verify;
} rq_http_setup;

/* Forgets all earlier options, but keeps the connection. */
void rq_http_prepare(CURL *curl, const rq_http_setup *setup);

/* Adds a copy of the line. Errors: RQ_ENOMEM: the list is as it was. */
rq_err rq_http_add_line(struct curl_slist **list, const char *line);
void rq_http_lines_freep(struct curl_slist **list); /* for RQ_CLEANUP */

#endif
