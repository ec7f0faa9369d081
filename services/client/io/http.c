#include "io/http.h"

#include <stdlib.h>
#include <strings.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "io/http_quick.h"

enum { PROGRESS_BYTES = 1 << 20, CANCEL_GRACE_US = 5 * 1000 * 1000 };

#define NOT_HTTP_TEXT "not an HTTP port, and may be a Raft port. Use the node's -http-addr (default port 4001)"

volatile sig_atomic_t http_cancelled;

typedef struct transfer {
        http_client *client;
        const http_request *request;
        http_answer *answer;
        uint64_t cancelled_us;
        uint64_t shown; /* bytes or seconds that the progress says */
        uint64_t began_us;
} transfer;

rq_err http_open(http_client *client) { return rq_http_new(NULL, &client->connections); }

void http_close(http_client *client) { client->connections = rq_http_free(client->connections); }

void http_answer_done(http_answer *answer) { rq_buf_done(&answer->body); }

const char *http_place(const http_client *client, char *text, size_t size) {
        const char *name = client->database.name;
        if (client->socket != NULL)
                (void) snprintf(text, size, "%s%s%s", client->socket, name[0] != '\0' ? ", database " : "", name);
        else
                (void) snprintf(text, size, "%s://%s%s%s%s", client->scheme, client->hosts[client->host],
                                client->prefix, name[0] != '\0' ? "/databases/" : "", name);
        return text;
}

static rq_err on_body(void *arg, const rq_http_response *response, rq_bytes chunk) {
        const transfer *t = arg;
        const http_request *request = t->request;
        if (response->status != 200)
                return rq_buf_append_bytes(&t->answer->body, chunk);
        if (request->download == NULL)
                return request->take(request->take_arg, chunk);
        return fwrite(chunk.data, 1, chunk.size, request->download) == chunk.size ? RQ_OK : rq_err_from_errno(errno);
}

/* Copies the first word of a header's value, up to any byte that is not safe to print. */
static void take_header(const rq_http_response *response, const char *name, char *value, size_t value_size) {
        (void) rq_http_header(&response->headers, name, value, value_size);
        while (*value >= '!' && *value <= '~')
                value++;
        *value = '\0';
}

static void show_progress(transfer *t, uint64_t now, uint64_t total) {
        const bool sent = t->request->upload != NULL && total > 0 && now == total && t->shown != total;
        if (!t->request->progress || (now < t->shown + PROGRESS_BYTES && !sent))
                return;
        t->shown = now;
        if (sent)
                (void) fprintf(stderr, "\r%lld MiB are sent, the node works on them\033[K", (long long) (now >> 20));
        else if (total > 0)
                (void) fprintf(stderr, "\r%lld of %lld MiB, %lld %%\033[K", (long long) (now >> 20),
                               (long long) (total >> 20), (long long) (now * 100 / total));
        else
                (void) fprintf(stderr, "\r%lld MiB\033[K", (long long) (now >> 20));
}

static void show_activity(transfer *t) {
        t->began_us = t->began_us ?: rq_clock_mono_us();
        const uint64_t seconds = (rq_clock_mono_us() - t->began_us) / 1000000;
        if (seconds == t->shown || !isatty(STDERR_FILENO))
                return;
        t->shown = seconds;
        (void) fprintf(stderr, "\r%s: %llu s\033[K", t->request->activity, (unsigned long long) seconds);
}

static bool on_progress(void *arg, const rq_http_progress *progress) {
        transfer *t = arg;
        if (t->request->activity != NULL)
                show_activity(t);
        else if (t->request->upload != NULL)
                show_progress(t, progress->sent, progress->send_total);
        else
                show_progress(t, progress->received, progress->receive_total);
        if (t->request->continues != NULL && !t->request->continues(t->request->take_arg, progress))
                return false;
        if (!http_cancelled || !t->client->ignores_cancel)
                return !http_cancelled;
        t->cancelled_us = t->cancelled_us ?: rq_clock_mono_us();
        return rq_clock_mono_us() < t->cancelled_us + CANCEL_GRACE_US;
}

/* Its own machine is asked directly, whatever the proxy is for others. */
static bool is_loopback(const char *host) {
        return strncasecmp(host, "localhost:", 10) == 0 || strncmp(host, "127.", 4) == 0 ||
               strncmp(host, "[::1]", 5) == 0;
}

static rq_http_request describe(transfer *t, const char *url) {
        const http_client *c = t->client;
        const http_request *request = t->request;
        const long limit = request->endless ? 0 : c->timeout_ms;
        const bool is_local = is_loopback(c->hosts[c->host]);
        return (rq_http_request) {
                .method = request->method, .url = url, .user_agent = HTTP_USER_AGENT,
                .user = c->user, .password = c->password, .token = c->token,
                .body = request->body, .upload = request->upload, .at_most_once = true,
                .tls = { .ca_file = c->ca_file, .cert_file = c->cert_file, .key_file = c->key_file,
                         .no_verify = c->insecure },
                .direct = c->socket != NULL || is_local, .unix_socket = c->socket,
                .connect_ms = limit > 0 && limit < HTTP_CONNECT_MS ? limit : (long) HTTP_CONNECT_MS,
                .timeout_ms = limit, .accept_gzip = request->download == NULL && !is_local,
                .on_body = request->download != NULL || request->take != NULL ? on_body : NULL,
                .on_progress = on_progress, .arg = t,
        };
}

static const char *remedy(rq_http_result code, const rq_http_response *response, const char *text) {
        if (response->is_out_of_date)
                return code == RQ_HTTP_UNTRUSTED && strstr(text, "has expired") != NULL
                               ? " (rqctl certificates renew, if rqctl init issued it)" : "";
        if (response->wants_certificate)
                return "; the node requires a client certificate: pass --client-cert and --client-key";
        if (strstr(text, "wrong version number") != NULL || strstr(text, "packet length too long") != NULL)
                return "; it may speak plain HTTP: --scheme http";
        if (response->connect_errno == ECONNREFUSED)
                return "; no node listens there";
        if (code == RQ_HTTP_UNTRUSTED)
                return "; pass its CA with --ca-cert FILE";
        return "";
}

static rq_http_result perform(transfer *t, const char *url, rq_http_response *response) {
        rq_http_request request = describe(t, url);
        enum { LINE_BYTES = 128 };
        char lines[3 * LINE_BYTES] = HTTP_READ_LEVEL;
        int size = sizeof HTTP_READ_LEVEL;
        if (t->request->type != NULL)
                size += snprintf(lines + size, LINE_BYTES, "Content-Type: %.100s", t->request->type) + 1;
        if (t->request->key != NULL)
                size += snprintf(lines + size, LINE_BYTES, "Idempotency-Key: %.100s", t->request->key) + 1;
        request.headers = rq_bytes_of(lines, (size_t) size);
        const rq_http_result code = rq_http_send(t->client->connections, &request, response);
        if (t->shown > 0)
                (void) fputs("\r\033[K", stderr);
        take_header(response, "X-Rqlite-Version", t->answer->version, sizeof t->answer->version);
        take_header(response, "X-Rqlite-Served-By", t->answer->served_by, sizeof t->answer->served_by);
        char name[48] = "", index[24] = "";
        take_header(response, "X-Rq-Index", index, sizeof index);
        t->answer->index = strtoull(index, NULL, 10);
        take_header(response, "X-Rq-Error", name, sizeof name);
        t->answer->error = error_code_parse(rq_bytes_text(name));
        (void) rq_http_header(&response->headers, "X-Rq-Reason", t->answer->reason, sizeof t->answer->reason);
        size_t count = 0;
        while (count < HTTP_WARNINGS_MAX &&
               rq_http_nth_header(&response->headers, "X-Rq-Warning", count, t->answer->warnings[count],
                                  HTTP_WARNING_BYTES))
                count++;
        t->answer->warning_count = count;
        return code;
}

/* Only libcurl knows how to speak to a proxy. The answer holds for all hosts, since a handle can't serve both ways. */
static bool may_use_proxy(const http_client *c) {
        static const char *const names[] = { "http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY" };
        bool remote = false;
        for (size_t i = 0; i < c->host_count && c->socket == NULL; i++)
                remote |= !is_loopback(c->hosts[i]);
        for (size_t i = 0; remote && i < sizeof names / sizeof names[0]; i++)
                if (getenv(names[i]) != NULL)
                        return true;
        return false;
}

static rq_http_result perform_quickly(transfer *t, const char *url, rq_http_response *response) {
        http_client *c = t->client;
        const char *host = c->socket != NULL ? c->socket : c->hosts[c->host];
        rq_http_result code = RQ_HTTP_OK;
        bool reusable = false;
        if (c->quick_host != host || !http_quick_is_open(c)) {
                const rq_http_request request = describe(t, url);
                code = rq_http_connect(c->connections, &request, response);
        }
        if (code == RQ_HTTP_OK)
                code = http_quick_exchange(c, t->request, strchr(url + strlen(c->scheme) + strlen("://"), '/'),
                                           response, &reusable);
        c->quick_host = reusable ? host : NULL;
        return code;
}

static rq_http_result send_once(http_client *c, transfer *t) {
        RQ_CLEANUP(rq_buf_done) rq_buf url = {0};
        http_answer *answer = t->answer;
        RQ_CLEANUP(rq_http_response_done) rq_http_response response = {0};
        char place[256];
        const rq_bytes path = t->request->path;
        const bool is_of_data =
                (path.size > 3 && memcmp(path.data, "db/", 3) == 0) || rq_bytes_equal(path, rq_bytes_text("boot"));
        if (rq_buf_printf(&url, "%s://%s%s", c->scheme, c->socket != NULL ? "localhost" : c->hosts[c->host],
                          c->prefix) < 0 ||
            (is_of_data && c->database.name[0] != '\0' && rq_buf_printf(&url, "/databases/%s", c->database.name) < 0) ||
            rq_buf_printf(&url, "/%.*s", (int) path.size, (const char *) path.data) < 0)
                return RQ_HTTP_NO_MEMORY;
        if (c->view[0] != '\0' && is_of_data &&
            rq_buf_printf(&url, "%c%s", memchr(path.data, '?', path.size) != NULL ? '&' : '?', c->view) < 0)
                return RQ_HTTP_NO_MEMORY;
        const rq_http_result code = t->request->quick && !may_use_proxy(c)
                                            ? perform_quickly(t, (const char *) url.data, &response)
                                            : perform(t, (const char *) url.data, &response);
        if (response.body.size > 0 && answer->body.size == 0) {
                rq_buf_done(&answer->body);
                answer->body = RQ_TAKE(response.body, (rq_buf) {0});
        }
        if (code == RQ_HTTP_OK) {
                answer->status = response.status;
                return code;
        }
        answer->sent = !rq_http_was_not_sent(code) && !response.wants_certificate;
        answer->has_bad_certificate = code == RQ_HTTP_UNTRUSTED;
        answer->untrusted = answer->has_bad_certificate || code == RQ_HTTP_NO_HANDSHAKE;
        answer->failed_in_tls = answer->untrusted || response.wants_certificate;
        answer->cancelled = code == RQ_HTTP_CANCELED;
        answer->not_http = strstr(response.message, "HTTP/0.9") != NULL; /* libcurl's name for any other protocol */
        const char *why = code == RQ_HTTP_LOCAL_ERROR   ? rq_err_text(response.error)
                          : answer->not_http            ? NOT_HTTP_TEXT
                          : response.connect_errno != 0 ? strerror(response.connect_errno)
                                                        : response.message;
        (void) snprintf(answer->problem, sizeof answer->problem, "%s: %s%s", http_place(c, place, sizeof place), why,
                        remedy(code, &response, why));
        return code;
}

const char *http_reason(long status) {
        switch (status) {
        case 400: return "Bad Request";
        case 401: return "Unauthorized";
        case 403: return "Forbidden";
        case 404: return "Not Found";
        case 405: return "Method Not Allowed";
        case 409: return "Conflict";
        case 413: return "Request Entity Too Large";
        case 500: return "Internal Server Error";
        case 503: return "Service Unavailable";
        case 504: return "Gateway Timeout";
        default: return "";
        }
}

http_client http_to_node(const http_client *client, const char *address) {
        const char *rest = strstr(address, "://");
        http_client other = *client;
        other.hosts[0] = rest != NULL ? rest + 3 : address;
        if (strncmp(address, "https://", 8) == 0)
                other.scheme = "https";
        other.host = 0;
        other.host_count = 1;
        other.socket = other.local_socket = NULL;
        other.prefix = "";
        return other;
}

error_code http_answer_error(const http_answer *answer) {
        static const struct {
                long status;
                const char *words;
                error_code code;
        } old[] = {
                { 400, "belong to no session", ERROR_UPGRADE_PENDING },
                { 500, "cannot find peer", ERROR_NO_OTHER_VOTER },
                { 503, "knows no sessions", ERROR_UPGRADE_PENDING },
                { 503, "nothing was done", ERROR_UNAVAILABLE },
        };
        for (size_t i = 0; i < sizeof old / sizeof old[0] && answer->error == ERROR_NONE && answer->body.size > 0; i++)
                if (answer->status == old[i].status &&
                    memmem(answer->body.data, answer->body.size, old[i].words, strlen(old[i].words)) != NULL)
                        return old[i].code;
        return answer->error;
}

static bool names_branch(rq_bytes path) {
        static const char *const signs[] = { "db/branches/", "?branch=", "&branch=" };
        for (size_t i = 0; i < sizeof signs / sizeof signs[0] && path.size > 0; i++)
                if (memmem(path.data, path.size, signs[i], strlen(signs[i])) != NULL)
                        return true;
        return false;
}

/* Another node may do what this one refuses: it is stopping, drained, damaged or overloaded. A missing leader and a
 * pending upgrade usually concern the whole cluster, but a profile may list a node that is cut off or was removed. */
static bool did_nothing(const http_client *client, const http_request *request, const http_answer *answer) {
        const error_code code = http_answer_error(answer);
        if (answer->status >= 400 && (code == ERROR_GONE || code == ERROR_DATABASE_DAMAGED))
                return !names_branch(request->path); /* others have their own files and history, but not the branch */
        return answer->status == 503 && error_code_effect(code) == EFFECT_RETRY && code != ERROR_UPGRADE_PENDING &&
               (code != ERROR_NO_LEADER || client->hosts_are_implied);
}

/* A body that came from a pipe can't be sent again. */
static bool may_go_elsewhere(const http_request *request) {
        return !request->one_host && (request->upload == NULL || fseeko(request->upload, 0, SEEK_SET) == 0);
}

/* A node of the package may serve its local socket and no port of the loopback. Where that node has answered once it is
 * asked from now on; else the problem names both places. */
static void send_locally(http_client *client, const http_request *request, http_answer *answer) {
        char problem[HTTP_PROBLEM_BYTES];
        const char *scheme = client->scheme;
        if (client->local_socket == NULL || client->socket != NULL ||
            (access(client->local_socket, F_OK) < 0 && errno != EACCES))
                return;
        (void) snprintf(problem, sizeof problem, "%s", answer->problem);
        client->socket = client->local_socket;
        client->scheme = "http"; /* a local socket has no HTTPS */
        *answer = (http_answer) {0};
        if (send_once(client, &(transfer) { .client = client, .request = request, .answer = answer }) == RQ_HTTP_OK ||
            answer->sent)
                return;
        const size_t size = strlen(problem);
        (void) snprintf(problem + size, sizeof problem - size, "; %.*s", (int) (sizeof problem - size - 3),
                        answer->problem);
        memcpy(answer->problem, problem, sizeof problem);
        client->socket = NULL;
        client->scheme = scheme;
}

void http_send(http_client *client, const http_request *request, http_answer *answer) {
        const size_t hosts = client->socket != NULL ? 1 : client->host_count;
        RQ_CLEANUP(http_answer_done) http_answer refusal = {0};
        size_t refusing_host = 0;
        *answer = (http_answer) {0};
        if (client->refusal != NULL) {
                (void) snprintf(answer->problem, sizeof answer->problem, "%s", client->refusal);
                return;
        }
        for (size_t tried = 1;; tried++) {
                transfer t = { .client = client, .request = request, .answer = answer };
                const rq_http_result code = send_once(client, &t);
                if (code == RQ_HTTP_OK && (!did_nothing(client, request, answer) || http_cancelled || tried >= hosts ||
                                           !may_go_elsewhere(request)))
                        return;
                if (code == RQ_HTTP_OK) {
                        http_answer_done(&refusal);
                        refusal = RQ_TAKE(*answer, (http_answer) {0});
                        refusing_host = client->host;
                        client->host = (client->host + 1) % hosts;
                        continue;
                }
                if (request->one_host)
                        return;
                if (code == RQ_HTTP_NO_CONNECTION && !http_cancelled && tried >= hosts)
                        send_locally(client, request, answer);
                if (answer->status != 0 || answer->sent || http_cancelled || (tried >= hosts && refusal.status == 0))
                        return;
                if (!request->is_quiet)
                        (void) fprintf(stderr, "%s\n", answer->problem);
                if (tried >= hosts)
                        break;
                client->host = (client->host + 1) % hosts;
        }
        http_answer_done(answer);
        *answer = RQ_TAKE(refusal, (http_answer) {0});
        client->host = refusing_host;
}
