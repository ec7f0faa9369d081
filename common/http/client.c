#include "http/client.h"

#include <curl/curl.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <pthread.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "http/trust.h"
#include "http/url.h"
#include "tls/validity.h"

enum { BUFFER_BYTES = 256 * 1024, HEADER_BYTES_MAX = 300 * 1024, POLL_MS = 1000 };

struct rq_http {
        CURL *curl;
        CURLM *multi; /* only if there is a flag `canceled`: it lets another thread interrupt the wait */
        const atomic_bool *canceled;
        bool trusts_environment;
        char message[CURL_ERROR_SIZE];
        char dates[RQ_HTTP_MESSAGE_BYTES]; /* why the server's certificate is out of date, or "" */
};

typedef struct transfer {
        rq_http *http;
        const rq_http_request *request;
        rq_http_response *response;
        struct curl_slist *headers, *connect_to;
        size_t body_sent;
        rq_http_result aborted; /* why a callback ended the transfer */
} transfer;

static void init_library(void) { (void) curl_global_init(CURL_GLOBAL_DEFAULT); }

rq_err rq_http_new(const atomic_bool *canceled, rq_http **ret_http) {
        static pthread_once_t once = PTHREAD_ONCE_INIT;
        (void) pthread_once(&once, init_library);
        RQ_CLEANUP(rq_http_freep) rq_http *http = calloc(1, sizeof *http);
        if (http == NULL)
                return RQ_ENOMEM;
        http->canceled = canceled;
        http->curl = curl_easy_init();
        http->multi = canceled != NULL ? curl_multi_init() : NULL;
        if (http->curl == NULL || (canceled != NULL && http->multi == NULL))
                return RQ_ENOMEM;
        *ret_http = RQ_TAKE(http, NULL);
        return RQ_OK;
}

rq_http *rq_http_free(rq_http *http) {
        if (http == NULL)
                return NULL;
        curl_easy_cleanup(http->curl);
        if (http->multi != NULL)
                (void) curl_multi_cleanup(http->multi);
        free(http);
        return NULL;
}

void rq_http_freep(rq_http **http) { *http = rq_http_free(*http); }

void rq_http_wake(rq_http *http) {
        if (http->multi != NULL)
                (void) curl_multi_wakeup(http->multi);
}

void rq_http_response_done(rq_http_response *response) {
        rq_buf_done(&response->headers);
        rq_buf_done(&response->body);
}

/* --- libcurl's callbacks --- */

static rq_http_result append_text(rq_buf *buf, const char *data, size_t size) {
        if (rq_buf_reserve(buf, size + 1) < 0)
                return RQ_HTTP_NO_MEMORY;
        (void) rq_buf_append(buf, data, size);
        buf->data[buf->size] = '\0';
        return RQ_HTTP_OK;
}

static size_t on_header(char *data, size_t one, size_t count, void *arg) {
        transfer *t = arg;
        rq_buf *headers = &t->response->headers;
        const size_t size = one * count;
        if (size > 5 && strncmp(data, "HTTP/", 5) == 0) /* drops those of "100 Continue" or of a proxy */
                headers->size = 0;
        t->aborted = headers->size + size > HEADER_BYTES_MAX ? RQ_HTTP_TOO_LARGE : append_text(headers, data, size);
        return t->aborted == RQ_HTTP_OK ? size : 0;
}

static rq_http_result take_chunk(const rq_http_request *request, rq_http_response *response, char *data, size_t size) {
        if (request->on_body != NULL && response->status >= 200 && response->status < 300) {
                response->error = request->on_body(request->arg, response, rq_bytes_of(data, size));
                return response->error < 0 ? RQ_HTTP_LOCAL_ERROR : RQ_HTTP_OK;
        }
        const size_t space = request->body_bytes_max > 0 ? request->body_bytes_max - response->body.size : size;
        if (size > space && !request->truncate)
                return RQ_HTTP_TOO_LARGE;
        return append_text(&response->body, data, size < space ? size : space);
}

static size_t on_body(char *data, size_t one, size_t count, void *arg) {
        transfer *t = arg;
        (void) curl_easy_getinfo(t->http->curl, CURLINFO_RESPONSE_CODE, &t->response->status);
        t->aborted = take_chunk(t->request, t->response, data, one * count);
        return t->aborted == RQ_HTTP_OK ? one * count : 0;
}

static size_t on_upload(char *data, size_t one, size_t count, void *arg) {
        transfer *t = arg;
        const rq_http_request *request = t->request;
        if (request->upload == NULL) {
                const size_t left = request->body.size - t->body_sent, size = left < one * count ? left : one * count;
                if (size > 0)
                        memcpy(data, request->body.data + t->body_sent, size);
                t->body_sent += size;
                return size;
        }
        const size_t size = fread(data, one, count, request->upload);
        if (size > 0 || !ferror(request->upload))
                return size;
        t->response->error = rq_err_from_errno(errno);
        t->aborted = RQ_HTTP_LOCAL_ERROR;
        return CURL_READFUNC_ABORT;
}

static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up) {
        const transfer *t = arg;
        const rq_http_progress progress = {
                .sent = (uint64_t) up, .send_total = up_total > 0 ? (uint64_t) up_total : 0,
                .received = (uint64_t) down, .receive_total = down_total > 0 ? (uint64_t) down_total : 0,
        };
        return !t->request->on_progress(t->request->arg, &progress);
}

/* --- options --- */

static bool is_given(const char *text) { return text != NULL && text[0] != '\0'; }

static void set_text(CURL *curl, CURLoption option, const char *text) {
        if (is_given(text))
                (void) curl_easy_setopt(curl, option, text);
}

/* OpenSSL's own verification. libcurl's message would lack the date, and not tell a CA from the server. */
static int on_verify(X509_STORE_CTX *store, void *arg) {
        rq_http *http = arg;
        const int result = X509_verify_cert(store);
        if (result <= 0)
                (void) validity_explain(store, "renew it on the server", http->dates, sizeof http->dates);
        return result;
}

static CURLcode on_tls_context(CURL *curl, void *context, void *arg) {
        const rq_http *http = arg;
        (void) curl;
        if (http->trusts_environment)
                rq_trust_add_directories(context);
        SSL_CTX_set_cert_verify_callback(context, on_verify, arg);
        return CURLE_OK;
}

static void set_tls(rq_http *http, const rq_http_tls *tls) {
        CURL *curl = http->curl;
        http->trusts_environment = !is_given(tls->ca_file) && !is_given(tls->ca_path);
        if (http->trusts_environment)
                rq_trust_environment(curl);
        (void) curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, on_tls_context);
        (void) curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, http);
        set_text(curl, CURLOPT_CAINFO, tls->ca_file);
        set_text(curl, CURLOPT_CAPATH, tls->ca_path);
        set_text(curl, CURLOPT_SSLCERT, tls->cert_file);
        set_text(curl, CURLOPT_SSLKEY, tls->key_file);
        if (tls->no_verify) {
                (void) curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
                (void) curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        }
}

static void set_connection(transfer *t) {
        const rq_http_request *request = t->request;
        CURL *curl = t->http->curl;
        (void) curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, t->http->message);
        (void) curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
        (void) curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
        (void) curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, request->connect_ms);
        (void) curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, request->timeout_ms);
#if LIBCURL_VERSION_NUM >= 0x075700
        (void) curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* a canceled request does not wait for DNS */
#endif
        if (request->direct)
                (void) curl_easy_setopt(curl, CURLOPT_NOPROXY, "*");
        set_text(curl, CURLOPT_UNIX_SOCKET_PATH, request->unix_socket);
        set_tls(t->http, &request->tls);
        if (request->on_progress != NULL) {
                (void) curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
                (void) curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
                (void) curl_easy_setopt(curl, CURLOPT_XFERINFODATA, t);
        }
}

static rq_err add_line(struct curl_slist **list, const char *prefix, const char *text) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        if (rq_buf_printf(&line, "%s%s", prefix, text) < 0)
                return RQ_ENOMEM;
        struct curl_slist *longer = curl_slist_append(*list, (const char *) line.data);
        if (longer == NULL)
                return RQ_ENOMEM;
        *list = longer;
        return RQ_OK;
}

static rq_err set_url(transfer *t) {
        const rq_http_request *request = t->request;
        RQ_CLEANUP(rq_buf_done) rq_buf renamed = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf address = {0};
        const char *url = request->url, *connect_to = request->connect_to;
        rq_err r = is_given(request->server_name) ? url_replace_host(url, request->server_name, &renamed, &address)
                                                  : RQ_OK;
        if (r == RQ_EINVAL) /* libcurl reports what is wrong with the URL */
                r = RQ_OK;
        if (r >= 0 && address.size > 0) {
                url = (const char *) renamed.data;
                connect_to = (const char *) address.data;
                r = add_line(&t->headers, "Host: ", connect_to);
        }
        if (r >= 0 && is_given(connect_to))
                r = add_line(&t->connect_to, "::", connect_to); /* for any host and port */
        (void) curl_easy_setopt(t->http->curl, CURLOPT_URL, url);
        (void) curl_easy_setopt(t->http->curl, CURLOPT_CONNECT_TO, t->connect_to);
        (void) curl_easy_setopt(t->http->curl, CURLOPT_PATH_AS_IS, (long) request->path_as_is);
        return r;
}

static rq_err set_headers(transfer *t) {
        const rq_http_request *request = t->request;
        CURL *curl = t->http->curl;
        const char *lines = (const char *) request->headers.data;
        /* libcurl would wait a second for a server that ignores this header. */
        rq_err r = request->at_most_once ? RQ_OK : add_line(&t->headers, "Expect:", "");
        for (size_t at = 0; r >= 0 && at < request->headers.size; at += strlen(lines + at) + 1)
                r = add_line(&t->headers, "", lines + at);
        (void) curl_easy_setopt(curl, CURLOPT_HTTPHEADER, t->headers);
        (void) curl_easy_setopt(curl, CURLOPT_USERAGENT, request->user_agent);
        (void) curl_easy_setopt(curl, CURLOPT_ACCEPT_ENCODING, request->accept_gzip ? "gzip" : NULL);
        if (request->token != NULL) {
                (void) curl_easy_setopt(curl, CURLOPT_HTTPAUTH, (long) CURLAUTH_BEARER);
                (void) curl_easy_setopt(curl, CURLOPT_XOAUTH2_BEARER, request->token);
        } else if (request->user != NULL) {
                (void) curl_easy_setopt(curl, CURLOPT_USERNAME, request->user);
                (void) curl_easy_setopt(curl, CURLOPT_PASSWORD, request->password != NULL ? request->password : "");
        }
        return r;
}

/* Rewinds the file. Returns -1 for a pipe. */
static curl_off_t upload_size(FILE *upload) {
        if (fseeko(upload, 0, SEEK_END) != 0)
                return -1;
        const curl_off_t size = ftello(upload);
        return fseeko(upload, 0, SEEK_SET) == 0 ? size : -1;
}

static void set_method(transfer *t) {
        const rq_http_request *request = t->request;
        const rq_bytes body = request->body;
        CURL *curl = t->http->curl;
        if (strcmp(request->method, "GET") == 0)
                return;
        if (strcmp(request->method, "HEAD") == 0) {
                (void) curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
                return;
        }
        (void) curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request->method);
        if (request->at_most_once || request->upload != NULL) { /* libcurl cannot rewind a read callback */
                (void) curl_easy_setopt(curl, CURLOPT_POST, 1L);
                (void) curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                                        request->upload != NULL ? upload_size(request->upload)
                                                                : (curl_off_t) body.size);
                (void) curl_easy_setopt(curl, CURLOPT_READFUNCTION, on_upload);
                (void) curl_easy_setopt(curl, CURLOPT_READDATA, t);
        } else if (body.size > 0 || strcmp(request->method, "DELETE") != 0) {
                (void) curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t) body.size);
                (void) curl_easy_setopt(curl, CURLOPT_POSTFIELDS, body.size > 0 ? (const char *) body.data : "");
        }
}

static void set_receiver(transfer *t) {
        CURL *curl = t->http->curl;
        (void) curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, (long) BUFFER_BYTES);
        (void) curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, (long) BUFFER_BYTES);
        (void) curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
        (void) curl_easy_setopt(curl, CURLOPT_HEADERDATA, t);
        (void) curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
        (void) curl_easy_setopt(curl, CURLOPT_WRITEDATA, t);
}

/* --- transfers --- */

static rq_http_result result_of(CURLcode code) {
        switch (code) {
        case CURLE_OK: return RQ_HTTP_OK;
        case CURLE_URL_MALFORMAT:
        case CURLE_COULDNT_RESOLVE_PROXY:
        case CURLE_COULDNT_RESOLVE_HOST: return RQ_HTTP_BAD_ADDRESS;
        case CURLE_COULDNT_CONNECT: return RQ_HTTP_NO_CONNECTION;
        case CURLE_SSL_CONNECT_ERROR: return RQ_HTTP_NO_HANDSHAKE;
        case CURLE_PEER_FAILED_VERIFICATION: return RQ_HTTP_UNTRUSTED;
        case CURLE_SSL_CACERT_BADFILE: return RQ_HTTP_BAD_CA_FILE;
        case CURLE_SSL_CERTPROBLEM: return RQ_HTTP_BAD_CERT_FILE;
        case CURLE_OPERATION_TIMEDOUT: return RQ_HTTP_TIMEOUT;
        case CURLE_ABORTED_BY_CALLBACK: return RQ_HTTP_CANCELED;
        case CURLE_OUT_OF_MEMORY: return RQ_HTTP_NO_MEMORY;
        default: return RQ_HTTP_BROKEN;
        }
}

static rq_http_result report(rq_http *http, CURLcode code, rq_http_response *response) {
        long error = 0;
        if (code == CURLE_OK)
                return RQ_HTTP_OK;
        response->is_out_of_date = code == CURLE_PEER_FAILED_VERIFICATION && http->dates[0] != '\0';
        (void) snprintf(response->message, sizeof response->message, "%s",
                        response->is_out_of_date   ? http->dates
                        : http->message[0] != '\0' ? http->message
                                                   : curl_easy_strerror(code));
        http->message[0] = '\0';
        /* The alerts of TLS 1.3 and 1.2, for which libcurl has no code. The first arrives after the request is sent. */
        response->wants_certificate = strstr(response->message, "certificate required") != NULL ||
                                      strstr(response->message, "handshake failure") != NULL;
        if (code == CURLE_COULDNT_CONNECT)
                (void) curl_easy_getinfo(http->curl, CURLINFO_OS_ERRNO, &error);
        response->connect_errno = (int) error;
        return result_of(code);
}

/* A server's alert has no date. With TLS 1.3, the connection may even break before the alert is read. */
static void explain_client_certificate(const char *path, rq_http_response *response) {
        BIO *file = BIO_new_file(path, "r");
        X509 *cert = file != NULL ? PEM_read_bio_X509(file, NULL, NULL, NULL) : NULL;
        const int64_t now_s = time(NULL);
        char state[VALIDITY_TEXT_BYTES];
        if (cert != NULL && !validity_covers(validity_of(cert), now_s)) {
                response->is_out_of_date = true;
                response->wants_certificate |= strstr(response->message, "alert certificate expired") != NULL ||
                                               strstr(response->message, "alert bad certificate") != NULL;
                (void) snprintf(response->message, sizeof response->message,
                                "the connection failed, and the client certificate %.100s %s: %s", path,
                                validity_text(validity_of(cert), now_s, state),
                                now_s < validity_of(cert).from_s ? VALIDITY_CLOCK_REMEDY : "replace it");
        }
        X509_free(cert);
        (void) BIO_free(file);
        ERR_clear_error();
}

static CURLcode perform_cancelable(const rq_http *http) {
        int running = 1, left;
        CURLMcode state = curl_multi_add_handle(http->multi, http->curl);
        while (state == CURLM_OK && running > 0 && !atomic_load(http->canceled)) {
                state = curl_multi_perform(http->multi, &running);
                if (state == CURLM_OK && running > 0 && !atomic_load(http->canceled))
                        state = curl_multi_poll(http->multi, NULL, 0, POLL_MS, NULL);
        }
        const CURLMsg *done = state == CURLM_OK && running == 0 ? curl_multi_info_read(http->multi, &left) : NULL;
        const CURLcode unfinished = state == CURLM_OK ? CURLE_ABORTED_BY_CALLBACK : CURLE_OUT_OF_MEMORY;
        const CURLcode code = done != NULL ? done->data.result : unfinished;
        (void) curl_multi_remove_handle(http->multi, http->curl);
        return code;
}

static rq_err begin(transfer *t) {
        rq_http_response *response = t->response;
        *response = (rq_http_response) { .headers = response->headers, .body = response->body };
        response->headers.size = response->body.size = 0;
        t->http->message[0] = t->http->dates[0] = '\0';
        curl_easy_reset(t->http->curl);
        set_connection(t);
        if (append_text(&response->headers, "", 0) != RQ_HTTP_OK || append_text(&response->body, "", 0) != RQ_HTTP_OK)
                return RQ_ENOMEM;
        return set_url(t);
}

static void transfer_done(transfer *t) {
        (void) curl_easy_setopt(t->http->curl, CURLOPT_NOPROGRESS, 1L); /* closing a connection would call it */
        curl_slist_free_all(t->headers);
        curl_slist_free_all(t->connect_to);
}

static rq_http_result send_once(rq_http *http, const rq_http_request *request, rq_http_response *response) {
        RQ_CLEANUP(transfer_done) transfer t = { .http = http, .request = request, .response = response };
        curl_off_t retry_after_s = 0;
        if (begin(&t) < 0 || set_headers(&t) < 0)
                return report(http, CURLE_OUT_OF_MEMORY, response);
        set_method(&t);
        set_receiver(&t);
        const CURLcode code = http->multi != NULL ? perform_cancelable(http) : curl_easy_perform(http->curl);
        (void) curl_easy_getinfo(http->curl, CURLINFO_RESPONSE_CODE, &response->status);
        (void) curl_easy_getinfo(http->curl, CURLINFO_RETRY_AFTER, &retry_after_s);
        response->retry_after_s = retry_after_s > 0 ? (uint64_t) retry_after_s : 0;
        const rq_http_result result = report(http, code, response);
        if ((result == RQ_HTTP_NO_HANDSHAKE || result == RQ_HTTP_BROKEN) && response->status == 0 &&
            is_given(request->tls.cert_file))
                explain_client_certificate(request->tls.cert_file, response);
        return t.aborted != RQ_HTTP_OK ? t.aborted : result;
}

rq_http_result rq_http_send(rq_http *http, const rq_http_request *request, rq_http_response *response) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        rq_http_request next = *request;
        for (unsigned redirects = 0;; redirects++) {
                RQ_CLEANUP(rq_buf_done) rq_buf target = {0};
                char *location = NULL;
                const rq_http_result result = send_once(http, &next, response);
                if (result != RQ_HTTP_OK || redirects == request->redirects_max ||
                    (response->status != 307 && response->status != 308))
                        return result;
                (void) curl_easy_getinfo(http->curl, CURLINFO_REDIRECT_URL, &location);
                if (location == NULL || !url_redirect(next.url, location, &target))
                        return result;
                rq_buf_done(&url);
                url = RQ_TAKE(target, (rq_buf) {0});
                next.url = (const char *) url.data;
                next.server_name = next.connect_to = NULL;
        }
}

/* --- raw connections --- */

rq_http_result rq_http_connect(rq_http *http, const rq_http_request *request, rq_http_response *response) {
        CURL *fresh = curl_easy_init(); /* libcurl closes a raw connection only with its handle */
        if (fresh == NULL)
                return report(http, CURLE_OUT_OF_MEMORY, response);
        curl_easy_cleanup(http->curl);
        http->curl = fresh;

        RQ_CLEANUP(transfer_done) transfer t = { .http = http, .request = request, .response = response };
        if (begin(&t) < 0)
                return report(http, CURLE_OUT_OF_MEMORY, response);
        (void) curl_easy_setopt(http->curl, CURLOPT_CONNECT_ONLY, 1L);
        (void) curl_easy_setopt(http->curl, CURLOPT_HTTP_VERSION, (long) CURL_HTTP_VERSION_1_1);
        return report(http, curl_easy_perform(http->curl), response);
}

int rq_http_socket(const rq_http *http) {
        curl_socket_t fd = CURL_SOCKET_BAD;
        (void) curl_easy_getinfo(http->curl, CURLINFO_ACTIVESOCKET, &fd);
        return fd;
}

rq_http_result rq_http_write(rq_http *http, rq_bytes bytes, size_t *ret_size, rq_http_response *response) {
        *ret_size = 0;
        const CURLcode code = curl_easy_send(http->curl, bytes.data, bytes.size, ret_size);
        return report(http, code == CURLE_AGAIN ? CURLE_OK : code, response);
}

rq_http_result rq_http_read(rq_http *http, void *buffer, size_t capacity, size_t *ret_size, bool *ret_closed,
                            rq_http_response *response) {
        *ret_size = 0;
        const CURLcode code = curl_easy_recv(http->curl, buffer, capacity, ret_size);
        *ret_closed = code == CURLE_OK && *ret_size == 0;
        return report(http, code == CURLE_AGAIN ? CURLE_OK : code, response);
}
