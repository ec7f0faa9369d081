#include "io/http_get.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/cleanup.h"
#include "http/client.h"
#include "http/fields.h"

static rq_err error_of(rq_http_result result, const rq_http_response *response, const char *ca_file) {
        if (response->is_out_of_date)
                return RQ_ETLS;
        if (response->wants_certificate)
                return RQ_EACCES;
        if (result == RQ_HTTP_UNTRUSTED ||
            (result == RQ_HTTP_BAD_CA_FILE && ca_file[0] == '\0')) /* without the package ca-certificates */
                return RQ_ECONFIG;
        if (result == RQ_HTTP_BAD_CA_FILE || result == RQ_HTTP_BAD_CERT_FILE)
                return RQ_EINVAL;
        return result == RQ_HTTP_TOO_LARGE ? RQ_ETOOBIG : RQ_EPIPE;
}

static rq_err get(const char *url, const char *way, const http_user *user, const char *ca_file, http_got *ret_got,
                  char problem[static HTTP_GET_PROBLEM_BYTES]) {
        RQ_CLEANUP(rq_http_freep) rq_http *http = NULL;
        RQ_CLEANUP(rq_http_response_done) rq_http_response response = {0};
        char name[sizeof user->name_password], version[128];
        if (strncasecmp(url, "http://", 7) != 0 &&
            strncasecmp(url, "https://", 8) != 0) { /* a node says where it is: libcurl knows file: and more */
                (void) snprintf(problem, HTTP_GET_PROBLEM_BYTES, "%.100s is not an HTTP address", url);
                return RQ_EPIPE;
        }
        if (rq_http_new(NULL, &http) < 0) {
                (void) snprintf(problem, HTTP_GET_PROBLEM_BYTES, "out of memory");
                return RQ_ENOMEM;
        }
        const bool has_user = user->name_password[0] != '\0', is_unix = strncmp(way, "unix:", 5) == 0;
        const char *colon = strchr(user->name_password, ':');
        (void) snprintf(name, sizeof name, "%.*s", (int) strcspn(user->name_password, ":"), user->name_password);
        const rq_http_request request = {
                .method = "GET", .url = url, .user_agent = "rqd-doctor/" RQ_VERSION,
                .user = has_user ? name : NULL, .password = colon != NULL ? colon + 1 : NULL,
                .tls = { .ca_file = has_user ? ca_file : NULL, .cert_file = user->cert_file,
                         .key_file = user->key_file, .no_verify = !has_user },
                .direct = true, .unix_socket = is_unix ? way + 5 : NULL, .connect_to = is_unix ? NULL : way,
                .timeout_ms = HTTP_GET_MS, .body_bytes_max = HTTP_GET_BYTES_MAX,
        };
        const rq_http_result result = rq_http_send(http, &request, &response);
        if (result != RQ_HTTP_OK) {
                (void) snprintf(problem, HTTP_GET_PROBLEM_BYTES, "%s", response.message);
                return error_of(result, &response, ca_file);
        }
        *ret_got = (http_got) {
                .status = response.status,
                .by_rq = rq_http_header(&response.headers, "X-Rqlite-Version", version, sizeof version),
                .body = RQ_TAKE(response.body, (rq_buf) {0}),
        };
        return RQ_OK;
}

rq_err http_get(const char *url, const char *way, const http_user *user, http_got *ret_got,
                char problem[static HTTP_GET_PROBLEM_BYTES]) {
        rq_err r = get(url, way, user, user->ca_file, ret_got, problem);
        return r == RQ_ECONFIG && user->own_file != NULL && user->own_file[0] != '\0'
                       ? get(url, way, user, user->own_file, ret_got, problem)
                       : r;
}
