/* rqctl bench: how fast a node answers, and how long requests take. Each connection has a thread. */
#include <math.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "bench/histogram.h"
#include "bench/plot.h"
#include "client/core/answer_tree.h"
#include "result_outline.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { ROWS = 100000, ROWS_AT_ONCE = 5000, THREADS_MAX = 1000, SLEEPERS_MAX = 8, STACK_BYTES = 512 * 1024 };
enum { LOOK_US = 100000 }; /* between two looks at Ctrl-C */

typedef enum workload { INSERT, QUEUE, READ, MIXED, WORKLOADS } workload;
static const char *const names[WORKLOADS] = { "insert", "queue", "read", "mixed" };

typedef struct run run;

typedef struct worker {
        run *r;
        pthread_t thread;
        http_client http;
        pthread_mutex_t lock;   /* of times and errors, which the live line reads, too */
        histogram times;
        uint64_t errors;
        uint64_t random;
        struct worker *next_idle;
        pthread_cond_t turn;
        bool has_turn;
        char problem[HTTP_PROBLEM_BYTES + 256];
} worker;

struct run {
        const bench_options *o;
        workload kind;
        uint64_t begin_us, end_us;
        /* Of a fixed rate, under the mutex: */
        pthread_mutex_t mutex;
        uint64_t next;          /* which request is due */
        unsigned sleepers;      /* threads that wait until a request is due */
        worker *idle;           /* the others, the one that was busy last first */
};

static uint64_t random_of(worker *w) { /* xorshift64* */
        w->random ^= w->random >> 12;
        w->random ^= w->random << 25;
        w->random ^= w->random >> 27;
        return w->random * UINT64_C(2685821657736338717);
}

/* Uniform, or a few keys are asked for much more often than the others (Zipf's law with exponent 1, nearly). */
static unsigned key_of(worker *w) {
        const double x = (double) (random_of(w) >> 11) / (double) (UINT64_C(1) << 53);
        return w->r->o->skewed ? (unsigned) pow(ROWS, x) : 1 + (unsigned) (x * (double) ROWS);
}

static rq_err put_request(worker *w, bool reads, rq_buf *body) {
        rq_err r = RQ_OK;
        if (reads)
                return rq_buf_printf(body, "[[\"SELECT id, v FROM rqctl_bench WHERE id = ?\", %u]]", key_of(w));
        for (unsigned i = 0; i < w->r->o->batch && r == RQ_OK; i++)
                r = rq_buf_printf(body, "%s[\"INSERT INTO rqctl_bench(v) VALUES(?)\", \"value %u of a row\"]",
                                  i == 0 ? "[" : ",", key_of(w));
        return r < 0 ? r : rq_buf_append_text(body, "]");
}

static void note(worker *w, uint64_t us, const http_answer *answer) {
        const bool failed = answer->status != 200 || result_has_error(rq_buf_bytes(&answer->body));
        (void) pthread_mutex_lock(&w->lock);
        if (failed) {
                if (w->errors++ == 0)
                        (void) snprintf(w->problem, sizeof w->problem, "%s%.*s", answer->problem,
                                        (int) (answer->body.size < 200 ? answer->body.size : 200),
                                        answer->body.data != NULL ? (const char *) answer->body.data : "");
        } else {
                histogram_add(&w->times, us);
        }
        (void) pthread_mutex_unlock(&w->lock);
}

static void send_one(worker *w, uint64_t due_us) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const run *r = w->r;
        const bool reads = r->kind == READ || (r->kind == MIXED && random_of(w) % 100 < r->o->reads);
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        if (rq_buf_append_text(&path, reads              ? "db/query?level="
                                      : r->kind == QUEUE ? "db/execute?queue"
                                                         : "db/execute") < 0 ||
            (reads && rq_buf_append_text(&path, r->o->level) < 0) || put_request(w, reads, &body) < 0)
                return;
        http_send(&w->http,
                  &(http_request) { .method = "POST",
                                   .path = rq_buf_bytes(&path),
                                   .type = "application/json",
                                   .body = rq_buf_bytes(&body),
                                   .quick = true },
                  &answer);
        note(w, rq_clock_mono_us() - due_us, &answer);
}

/* Waits until a request is due. A few threads sleep until their requests are due, and the others are idle. The last
 * sleeper wakes the idle thread that was busy last. So about as many connections are busy as the rate needs, and a
 * steady rate wakes no idle thread. False: the time is over. */
static bool wait_for_turn(worker *w, uint64_t *ret_due_us) {
        run *r = w->r;
        (void) pthread_mutex_lock(&r->mutex);
        if (r->sleepers < SLEEPERS_MAX) {
                r->sleepers++;
        } else {
                w->next_idle = r->idle;
                r->idle = w;
                while (!w->has_turn)
                        (void) pthread_cond_wait(&w->turn, &r->mutex);
                w->has_turn = false;
        }
        const uint64_t due_us = r->begin_us + (uint64_t) ((double) r->next++ * 1e6 / r->o->rate);
        (void) pthread_mutex_unlock(&r->mutex);

        const uint64_t now = rq_clock_mono_us();
        for (uint64_t at = now; at < due_us && due_us < r->end_us && !http_cancelled; at = rq_clock_mono_us())
                (void) usleep(due_us - at < LOOK_US ? (useconds_t) (due_us - at) : LOOK_US);

        (void) pthread_mutex_lock(&r->mutex);
        worker *next = r->idle;
        if (next != NULL && r->sleepers == 1) { /* it takes this thread's place */
                r->idle = next->next_idle;
                next->has_turn = true;
                (void) pthread_cond_signal(&next->turn);
        } else {
                r->sleepers--;
        }
        (void) pthread_mutex_unlock(&r->mutex);
        *ret_due_us = due_us > now ? rq_clock_mono_us() : due_us;
        return due_us < r->end_us && !http_cancelled;
}

/* At a fixed rate a request's time begins when it is due if all connections are busy then: a slow answer counts for all
 * that had to wait for it. If a connection is free, the time begins when its thread has woken up: how late this machine
 * wakes it says nothing about the node. */
static void *work(void *arg) {
        worker *w = arg;
        run *r = w->r;
        (void) prctl(PR_SET_TIMERSLACK, 1000UL); /* ns: else each sleep takes 50 us longer */
        for (uint64_t now = rq_clock_mono_us(); now < r->end_us && !http_cancelled; now = rq_clock_mono_us()) {
                uint64_t due_us = now;
                if (r->o->rate > 0 && !wait_for_turn(w, &due_us))
                        break;
                send_one(w, due_us);
        }
        return NULL;
}

static void sum_up(worker *workers, unsigned count, histogram *ret_times, uint64_t *ret_errors) {
        *ret_times = (histogram) {0};
        *ret_errors = 0;
        for (unsigned i = 0; i < count; i++) {
                (void) pthread_mutex_lock(&workers[i].lock);
                histogram_merge(ret_times, &workers[i].times);
                *ret_errors += workers[i].errors;
                (void) pthread_mutex_unlock(&workers[i].lock);
        }
}

/* A line a second for people; returns when the time is over. */
static void watch(const run *r, worker *workers, unsigned count) {
        const bool shown = isatty(STDERR_FILENO);
        static histogram all;
        uint64_t errors, before = 0;
        while (rq_clock_mono_us() < r->end_us && !http_cancelled) {
                const uint64_t left_us = r->end_us - rq_clock_mono_us();
                (void) usleep(left_us < 1000000 ? (useconds_t) left_us : 1000000);
                if (!shown)
                        continue;
                sum_up(workers, count, &all, &errors);
                (void) fprintf(stderr, "\r\033[K%s: %llu a second, %llu errors", names[r->kind],
                               (unsigned long long) (all.count - before), (unsigned long long) errors);
                before = all.count;
        }
        (void) fputs(shown ? "\r\033[K" : "", stderr);
}

static bool sql(control *c, const char *text) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&c->s.http,
                  &(http_request) { .method = "POST",
                                   .path = rq_bytes_text("db/execute?transaction"),
                                   .type = "application/json",
                                   .body = rq_bytes_text(text) },
                  &answer);
        if (answer.status != 200) {
                session_refused(&c->s, &answer, true);
                return false;
        }
        if (!result_has_error(rq_buf_bytes(&answer.body)))
                return true;
        session_error(&c->s, "%.*s", (int) answer.body.size, (const char *) answer.body.data);
        return false;
}

static void wait_for_queue(control *c) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&c->s.http,
                  &(http_request) { .method = "POST",
                                    .path = rq_bytes_text("db/execute?queue&wait"),
                                    .type = "application/json",
                                    .body = rq_bytes_text("[]") },
                  &answer);
}

/* Rows for those who read. Their checkpoint would slow the first writes of a measurement down. */
static bool prepare(control *c) {
        char text[256];
        (void) snprintf(text, sizeof text,
                        "[\"INSERT INTO rqctl_bench(v) WITH RECURSIVE c(x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM c "
                        "LIMIT %d) SELECT 'value ' || x || ' of a row' FROM c\"]",
                        ROWS_AT_ONCE);
        for (unsigned rows = 0; rows < ROWS && !http_cancelled; rows += ROWS_AT_ONCE)
                if (!sql(c, text))
                        return false;
        return true;
}

static void add_row(control *c, const run *r, worker *workers, unsigned count, rq_buf *rows) {
        static histogram all;
        uint64_t errors;
        sum_up(workers, count, &all, &errors);
        const double seconds = (double) (r->end_us - r->begin_us) / 1e6, rate = (double) all.count / seconds;
        const unsigned rows_each = r->kind == READ || r->kind == MIXED ? 1 : r->o->batch;
        if (rq_buf_printf(rows, "%s[\"%s\",%u,%.0f,%.0f,%.3f,%.3f,%.3f,%.3f,%.3f,%llu]", rows->size > 0 ? "," : "",
                          names[r->kind], count, rate, rate * rows_each, (double) histogram_at(&all, 0.5) / 1000,
                          (double) histogram_at(&all, 0.9) / 1000, (double) histogram_at(&all, 0.99) / 1000,
                          (double) histogram_at(&all, 0.999) / 1000, (double) all.max / 1000,
                          (unsigned long long) errors) < 0)
                session_error(&c->s, "out of memory");
        for (unsigned i = 0; i < count && errors > 0; i++)
                if (workers[i].errors > 0) {
                        session_error(&c->s, "first failure: %s", workers[i].problem);
                        break;
                }
        if (r->o->plot == NULL)
                return;
        FILE *file = fopen(r->o->plot, "we");
        if (file != NULL)
                plot_percentiles(file, &all, names[r->kind]);
        if (file == NULL || fclose(file) != 0)
                session_error(&c->s, "%s: %s", r->o->plot, strerror(errno));
}

static void show(control *c, const rq_buf *rows) {
        table_show(c,
                   "[\"workload\",\"connections\",\"requests/s\",\"rows/s\",\"p50 ms\",\"p90 ms\",\"p99 ms\","
                   "\"p99.9 ms\",\"max ms\",\"errors\"]",
                   rq_buf_bytes(rows));
        if (c->target.note[0] != '\0' && c->s.style.form != ROWS_JSON)
                control_done(c, "Measured with the scratch table rqctl_bench.");
}

static void measure(control *c, workload kind, rq_buf *rows) {
        const bench_options *o = &c->bench;
        run r = { .o = o, .kind = kind };
        RQ_CLEANUP(rq_freep) worker *workers = calloc(o->connections, sizeof *workers);
        pthread_attr_t attributes;
        unsigned count = 0;
        if (workers == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        (void) pthread_mutex_init(&r.mutex, NULL);
        (void) pthread_attr_init(&attributes);
        (void) pthread_attr_setstacksize(&attributes, STACK_BYTES);
        r.begin_us = rq_clock_mono_us();
        r.end_us = r.begin_us + (uint64_t) o->seconds * 1000000;
        for (; count < o->connections; count++) {
                worker *w = &workers[count];
                w->r = &r;
                w->http = c->s.http;
                w->http.connections = NULL;
                w->random = UINT64_C(0x9E3779B97F4A7C15) * (count + 1);
                (void) pthread_mutex_init(&w->lock, NULL);
                (void) pthread_cond_init(&w->turn, NULL);
                if (http_open(&w->http) < 0 || pthread_create(&w->thread, &attributes, work, w) != 0)
                        break;
        }
        (void) pthread_attr_destroy(&attributes);
        if (count < o->connections)
                session_error(&c->s, "only %u connections could be opened", count);
        watch(&r, workers, count);
        for (unsigned i = 0; i < count; i++)
                (void) pthread_join(workers[i].thread, NULL);
        add_row(c, &r, workers, count, rows);
        for (unsigned i = 0; i < count; i++)
                http_close(&workers[i].http);
}

void control_bench(control *c, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0};
        int kind = 0;
        while (count > 1 && kind < WORKLOADS && strcmp(words[1], names[kind]) != 0)
                kind++;
        if (kind == WORKLOADS) {
                session_error(&c->s, "unknown workload %s: use insert, queue, read or mixed", words[1]);
                return;
        }
        if (c->bench.plot != NULL && count == 1) {
                session_error(&c->s, "--plot needs a workload: insert, queue, read or mixed");
                return;
        }
        if (!sql(c, "[\"CREATE TABLE rqctl_bench(id INTEGER PRIMARY KEY, v TEXT)\"]"))
                return;
        const bool only_writes = count > 1 && (kind == INSERT || kind == QUEUE);
        if (only_writes || prepare(c)) {
                if (count > 1)
                        measure(c, (workload) kind, &rows);
                else
                        for (workload all = INSERT; all < WORKLOADS && !http_cancelled; all++)
                                measure(c, all, &rows);
                show(c, &rows);
        }
        http_cancelled = 0; /* the table goes in any case, */
        wait_for_queue(c);  /* behind the writes that were queued for it */
        (void) sql(c, "[\"DROP TABLE rqctl_bench\"]");
}
