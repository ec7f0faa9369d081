#include "objects/http_exchange.h"

#include <stdio.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/rng.h"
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
};

rq_err http_client_open(http_client *client, const atomic_bool *cancelled, const char *ca_file) {
        *client = (http_client) { .cancelled = cancelled };
        client->ca_file = ca_file != NULL ? strdup(ca_file) : NULL;
        if (rq_http_new(NULL, &client->http) >= 0 && (client->ca_file != NULL || ca_file == NULL))
                return RQ_OK;
        http_client_close(client);
        return RQ_ENOMEM;
}

void http_client_close(http_client *client) {
        (void) rq_http_free(client->http);
        free(client->ca_file);
        *client = (http_client) {0};
}

void http_exchange_done(http_exchange *x) { rq_http_response_done(&x->response); }

/* --- during a transfer ------------------------------------------------------------ */

static rq_err on_body(void *arg, const rq_http_response *response, rq_bytes chunk) {
        http_exchange *x = arg;
        (void) response;
        const rq_err r = x->taken == 0 && x->on_headers != NULL ? x->on_headers(x->arg, x) : RQ_OK;
        x->taken += chunk.size;
        return r < 0 ? r : x->on_piece(x->arg, chunk);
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

static bool on_progress(void *arg, const rq_http_progress *progress) {
        http_exchange *x = arg;
        look_at_progress(x, progress->sent + progress->received);
        look_at_try(x, progress->sent + progress->received);
        return !x->gave_up && !is_cancelled(x->client);
}

/* --- one try ------------------------------------------------------------------------ */

static void forget_answer(http_exchange *x) {
        x->response.status = 0;
        x->response.headers.size = x->response.body.size = 0;
        x->taken = x->heard = 0;
        x->heard_us = rq_clock_mono_us();
        x->gave_up = false;
        x->response.error = RQ_OK;
        x->failure[0] = '\0';
}

static rq_err error_of(rq_http_result result, const http_exchange *x) {
        switch (result) {
        case RQ_HTTP_OK: return RQ_OK;
        case RQ_HTTP_CANCELED: return x->gave_up ? RQ_ETIMEOUT : RQ_ECANCELED;
        case RQ_HTTP_NO_MEMORY: return RQ_ENOMEM;
        case RQ_HTTP_LOCAL_ERROR: return x->response.error;
        case RQ_HTTP_TIMEOUT: return RQ_ETIMEOUT;
        case RQ_HTTP_UNTRUSTED:
        case RQ_HTTP_BAD_CA_FILE: return RQ_ETLS;
        default: return RQ_EIO;
        }
}

static rq_err run_once(const http_client *client, http_exchange *x) {
        RQ_CLEANUP(rq_buf_done) rq_buf headers = {0};
        const long hurry_ms = atomic_load(client->cancelled) ? LAST_MS : HURRY_MS;
        forget_answer(x);
        const rq_err r = x->make_headers != NULL ? x->make_headers(x->make_headers_arg, &headers) : RQ_OK;
        if (r < 0)
                return r;
        const rq_http_request request = {
                .method = x->method, .url = x->url, .user_agent = "rq-backup/" RQ_VERSION,
                .headers = rq_buf_bytes(&headers), .body = x->body,
                .tls = { .ca_file = client->ca_file }, .direct = client->direct, .path_as_is = true,
                .connect_ms = client->hurry ? hurry_ms / 2 : (long) CONNECT_MS,
                .timeout_ms = client->hurry ? hurry_ms : 0L, .body_bytes_max = HTTP_ANSWER_BYTES_MAX,
                .on_body = x->on_piece != NULL ? on_body : NULL, .on_progress = on_progress, .arg = x,
        };
        const rq_http_result result = rq_http_send(client->http, &request, &x->response);
        (void) snprintf(x->failure, sizeof x->failure, "%s%s",
                        x->gave_up ? "timed out waiting for the server" : x->response.message,
                        result == RQ_HTTP_UNTRUSTED && !x->response.is_out_of_date
                                ? "; set \"ca_file\" to the server's CA certificate" : "");
        return error_of(result, x);
}

/* --- again ---------------------------------------------------------------------------- */

/* Whether the failure may be temporary. Amazon says "slow down" with 503, others with 429. */
static bool may_pass(rq_err r, const http_exchange *x) {
        if (x->taken > 0)
                return false;
        if (r < 0)
                return r == RQ_EIO || r == RQ_ETIMEOUT;
        const long status = x->response.status;
        if (status >= 500)
                return status != 501 && status != 507;
        return status == 429 || status == 408 ||
               (status == 400 && strstr((const char *) x->response.body.data, "RequestTimeout") != NULL);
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
        if (rq_http_header(&x->response.headers, "Retry-After", text, sizeof text)) {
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
