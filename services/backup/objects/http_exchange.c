#include "objects/http_exchange.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
#include "http/http_handle.h"
#include "objects/store_notes.h"

enum {
        CONNECT_MS    = 10000,
        SILENCE_S     = 60,    /* a server that puts parts together may think for a while */
        HURRY_MS      = 5000,
        LAST_MS       = 2000,  /* the same for what is tidied up while somebody waits for the end */
        TRIES         = 6,
        PAUSE_MS      = 250,   /* before the second try; twice as long each time, up to: */
        PAUSE_MAX_MS  = 8000,
        SLEEP_MS      = 50,    /* between two looks whether it was cancelled */
        RECEIVE_BYTES = 256 * 1024,
        SEND_BYTES    = 256 * 1024,
        HEADERS_MAX   = 64 * 1024,
};

rq_err http_client_open(http_client *client, const atomic_bool *cancelled, const char *ca_file) {
        *client = (http_client) { .cancelled = cancelled };
        if (curl_global_init(CURL_GLOBAL_DEFAULT) != 0)
                return RQ_ENOMEM;
        client->curl = curl_easy_init();
        client->ca_file = ca_file != NULL ? strdup(ca_file) : NULL;
        if (client->curl != NULL && (client->ca_file != NULL || ca_file == NULL))
                return RQ_OK;
        http_client_close(client);
        return RQ_ENOMEM;
}

void http_client_close(http_client *client) {
        if (client->curl != NULL)
                curl_easy_cleanup(client->curl);
        free(client->ca_file);
        *client = (http_client) {0};
}

void http_exchange_done(http_exchange *x) {
        rq_buf_done(&x->headers);
        rq_buf_done(&x->answer);
}

bool http_header(const http_exchange *x, const char *name, char *value, size_t size) {
        const size_t name_size = strlen(name);
        const char *line = x->headers.size > 0 ? (const char *) x->headers.data : "";
        for (; *line != '\0'; line += strcspn(line, "\n"), line += *line == '\n') {
                if (strncasecmp(line, name, name_size) != 0 || line[name_size] != ':')
                        continue;
                line += name_size + 1;
                line += strspn(line, " \t");
                size_t length = strcspn(line, "\r\n");
                while (length > 0 && (line[length - 1] == ' ' || line[length - 1] == '\t'))
                        length--;
                return (size_t) snprintf(value, size, "%.*s", (int) length, line) < size;
        }
        return false;
}

rq_err http_add_header(struct curl_slist **headers, const char *name, const char *value) {
        RQ_CLEANUP(rq_buf_done) rq_buf line = {0};
        return rq_buf_printf(&line, "%s: %s", name, value) < 0 ? RQ_ENOMEM
                                                               : rq_http_add_line(headers, (const char *) line.data);
}

rq_err http_escape(rq_buf *out, rq_bytes text, bool keep_slash) {
        static const char plain[] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~";
        rq_err r = rq_buf_reserve(out, text.size + 1);
        for (size_t i = 0; i < text.size && r >= 0; i++) {
                const uint8_t c = text.data[i];
                r = (c != '\0' && strchr(plain, c) != NULL) || (c == '/' && keep_slash)
                            ? rq_buf_append(out, &c, 1)
                            : rq_buf_printf(out, "%%%02X", c);
        }
        if (r >= 0)
                r = rq_buf_reserve(out, 1);
        if (r >= 0)
                out->data[out->size] = '\0';
        return r;
}

/* --- libcurl's callbacks ---------------------------------------------------------- */

static rq_err append_text(rq_buf *buf, const char *data, size_t size) {
        rq_err r = rq_buf_reserve(buf, size + 1);
        if (r < 0)
                return r;
        (void) rq_buf_append(buf, data, size);
        buf->data[buf->size] = '\0';
        return RQ_OK;
}

static size_t on_header(char *data, size_t one, size_t size, void *arg) {
        http_exchange *x = arg;
        (void) one;
        if (size > 5 && strncmp(data, "HTTP/", 5) == 0) /* of the last answer, not of a "100 Continue" before it */
                x->headers.size = 0;
        return x->headers.size + size > HEADERS_MAX || append_text(&x->headers, data, size) < 0 ? 0 : size;
}

static bool is_good(long status) { return status >= 200 && status < 300; }

static size_t on_body(char *data, size_t one, size_t size, void *arg) {
        http_exchange *x = arg;
        (void) one;
        if (x->status == 0)
                (void) curl_easy_getinfo(x->client->curl, CURLINFO_RESPONSE_CODE, &x->status);
        if (x->on_piece == NULL || !is_good(x->status)) {
                const bool fits = x->answer.size + size <= HTTP_ANSWER_BYTES_MAX;
                return fits && append_text(&x->answer, data, size) >= 0 ? size : 0;
        }
        if (x->taken == 0 && x->on_headers != NULL)
                x->piece_error = x->on_headers(x->arg, x);
        if (x->piece_error >= 0)
                x->piece_error = x->on_piece(x->arg, rq_bytes_of(data, size));
        x->taken += size;
        return x->piece_error < 0 ? 0 : size;
}

static bool is_cancelled(const http_client *client) { return !client->hurry && atomic_load(client->cancelled); }

static void set_silent(http_exchange *x, bool silent) {
        store_notes *notes = x->client->notes;
        if (notes != NULL && silent != x->silent)
                (void) atomic_fetch_add(&notes->silent_requests, silent ? 1U : -1U);
        x->silent = silent;
}

/* Bytes in the system's buffers are no progress. Only a try that gets further than all before it counts. */
static void look_at_progress(http_exchange *x, uint64_t bytes) {
        const uint64_t now_us = rq_clock_mono_us();
        if (bytes > x->moved) {
                x->moved = bytes;
                x->moved_us = now_us;
        }
        set_silent(x, now_us >= x->moved_us + STORE_SILENT_US);
}

/* One byte is a sign of life: while Amazon puts parts together, it sends a blank now and then. */
static void look_at_try(http_exchange *x, uint64_t bytes) {
        const uint64_t now_us = rq_clock_mono_us(),
                       patience_s = x->client->patience_s > 0 ? (uint64_t) x->client->patience_s : SILENCE_S;
        if (bytes != x->heard) {
                x->heard = bytes;
                x->heard_us = now_us;
        }
        x->gave_up = now_us >= x->heard_us + patience_s * 1000000;
}

static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up) {
        http_exchange *x = arg;
        (void) down_total;
        (void) up_total;
        look_at_progress(x, (uint64_t) (down + up));
        look_at_try(x, (uint64_t) (down + up));
        return x->gave_up || is_cancelled(x->client);
}

/* --- one try ------------------------------------------------------------------------ */

static void set_options(const http_client *client, http_exchange *x) {
        const long hurry_ms = atomic_load(client->cancelled) ? LAST_MS : HURRY_MS;
        CURL *curl = client->curl;
        const rq_http_setup setup = {
                .user_agent = "rq-backup/" RQ_VERSION, .connect_ms = client->hurry ? hurry_ms / 2 : (long) CONNECT_MS,
                .whole_ms = client->hurry ? hurry_ms : 0L, .ca_file = client->ca_file, .direct = client->direct,
        };
        rq_http_prepare(curl, &setup);
        (void) curl_easy_setopt(curl, CURLOPT_URL, x->url);
        (void) curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
#if LIBCURL_VERSION_NUM >= 0x075700
        (void) curl_easy_setopt(curl, CURLOPT_QUICK_EXIT, 1L); /* what was cancelled doesn't wait for a name server */
#endif
        (void) curl_easy_setopt(curl, CURLOPT_TCP_KEEPALIVE, 1L);
        (void) curl_easy_setopt(curl, CURLOPT_BUFFERSIZE, (long) RECEIVE_BYTES);
        (void) curl_easy_setopt(curl, CURLOPT_UPLOAD_BUFFERSIZE, (long) SEND_BYTES);
        (void) curl_easy_setopt(curl, CURLOPT_HEADERFUNCTION, on_header);
        (void) curl_easy_setopt(curl, CURLOPT_HEADERDATA, x);
        (void) curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_body);
        (void) curl_easy_setopt(curl, CURLOPT_WRITEDATA, x);
        (void) curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
        (void) curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
        (void) curl_easy_setopt(curl, CURLOPT_XFERINFODATA, x);
}

static void set_method(CURL *curl, const http_exchange *x) {
        if (strcmp(x->method, "HEAD") == 0) {
                (void) curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
                return;
        }
        if (strcmp(x->method, "PUT") == 0 || strcmp(x->method, "POST") == 0) {
                (void) curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t) x->body.size);
                (void) curl_easy_setopt(curl, CURLOPT_POSTFIELDS, x->body.size > 0 ? (const char *) x->body.data : "");
        }
        (void) curl_easy_setopt(curl, CURLOPT_CUSTOMREQUEST, x->method);
}

static void forget_answer(http_exchange *x) {
        x->status = 0;
        x->headers.size = x->answer.size = 0;
        x->taken = x->heard = 0;
        x->heard_us = rq_clock_mono_us();
        x->gave_up = false;
        x->piece_error = RQ_OK;
        x->failure[0] = '\0';
}

static rq_err error_of(CURLcode code, const http_exchange *x) {
        switch (code) {
        case CURLE_OK: return RQ_OK;
        case CURLE_ABORTED_BY_CALLBACK: return x->gave_up ? RQ_ETIMEOUT : RQ_ECANCELED;
        case CURLE_OUT_OF_MEMORY: return RQ_ENOMEM;
        case CURLE_WRITE_ERROR: return x->piece_error < 0 ? x->piece_error : RQ_EIO;
        case CURLE_OPERATION_TIMEDOUT: return RQ_ETIMEOUT;
        case CURLE_PEER_FAILED_VERIFICATION:
        case CURLE_SSL_CACERT_BADFILE: return RQ_ETLS;
        default: return RQ_EIO;
        }
}

static rq_err run_once(const http_client *client, http_exchange *x) {
        RQ_CLEANUP(rq_http_lines_freep) struct curl_slist *headers = NULL;
        char text[CURL_ERROR_SIZE] = "";
        forget_answer(x);
        rq_err r = x->make_headers != NULL ? x->make_headers(x->make_headers_arg, &headers) : RQ_OK;
        if (r >= 0)
                r = http_add_header(&headers, "Expect", ""); /* would wait a second for a server that ignores it */
        if (r < 0)
                return r;
        set_options(client, x);
        set_method(client->curl, x);
        (void) curl_easy_setopt(client->curl, CURLOPT_HTTPHEADER, headers);
        (void) curl_easy_setopt(client->curl, CURLOPT_ERRORBUFFER, text);
        const CURLcode code = curl_easy_perform(client->curl);
        (void) curl_easy_setopt(client->curl, CURLOPT_ERRORBUFFER, NULL);
        (void) curl_easy_getinfo(client->curl, CURLINFO_RESPONSE_CODE, &x->status);
        (void) snprintf(x->failure, sizeof x->failure, "%s%s",
                        x->gave_up          ? "the server was silent for too long"
                        : text[0] != '\0' ? text
                                            : curl_easy_strerror(code),
                        code == CURLE_PEER_FAILED_VERIFICATION ? "; \"ca_file\" names who vouches for it" : "");
        return error_of(code, x);
}

/* --- again ---------------------------------------------------------------------------- */

/* Whether the failure may be temporary. Amazon says "slow down" with 503, others with 429. */
static bool may_pass(rq_err r, const http_exchange *x) {
        if (x->taken > 0)
                return false;
        if (r < 0)
                return r == RQ_EIO || r == RQ_ETIMEOUT;
        return x->status >= 500 ? x->status != 501 && x->status != 507
                                : x->status == 429 || x->status == 408 ||
                                          (x->status == 400 && x->answer.size > 0 &&
                                           strstr((const char *) x->answer.data, "RequestTimeout") != NULL);
}

/* At random between half and all of it, so that nodes that failed together don't come back together. */
static unsigned pause_ms(const http_exchange *x) {
        char text[32];
        uint64_t random;
        unsigned ms = PAUSE_MS;
        for (unsigned i = 1; i < x->tries && ms < PAUSE_MAX_MS; i++)
                ms *= 2;
        rq_random_bytes(&random, sizeof random);
        ms = ms / 2 + (unsigned) (random % (ms / 2 + 1));
        if (http_header(x, "Retry-After", text, sizeof text)) {
                const unsigned long seconds = strtoul(text, NULL, 10);
                if (seconds > 0 && seconds <= SILENCE_S && seconds * 1000 > ms)
                        ms = (unsigned) seconds * 1000;
        }
        return ms;
}

static void wait_ms(http_exchange *x, unsigned ms) {
        for (; ms > 0 && !is_cancelled(x->client); ms -= ms < SLEEP_MS ? ms : SLEEP_MS) {
                const struct timespec nap = { .tv_nsec = 1000000L * (ms < SLEEP_MS ? ms : SLEEP_MS) };
                (void) nanosleep(&nap, NULL);
                look_at_progress(x, 0);
        }
}

static rq_err run_until_good(http_client *client, http_exchange *x) {
        for (x->tries = 1;; x->tries++) {
                if (is_cancelled(client))
                        return RQ_ECANCELED;
                const rq_err r = run_once(client, x);
                if (client->hurry || x->tries >= TRIES || !may_pass(r, x))
                        return r;
                wait_ms(x, pause_ms(x));
        }
}

rq_err http_exchange_run(http_client *client, http_exchange *x) {
        x->client = client;
        x->moved = 0;
        x->moved_us = rq_clock_mono_us();
        const rq_err r = run_until_good(client, x);
        set_silent(x, false);
        return r;
}

void http_exchange_wait(http_exchange *x, unsigned tries) {
        x->tries = tries;
        wait_ms(x, pause_ms(x));
        set_silent(x, false);
}
