#include "fleet/fleet.h"

#include <pthread.h>
#include <stdarg.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "io/document.h"
#include "io/progress.h"

typedef struct fleet {
        const session *s;
        const fleet_options *options;
        const selection *chosen;
        const char *verb;
        void (*work)(fleet_job *job, void *arg);
        void *arg;
        pthread_mutex_t lock; /* guards the rest */
        pthread_cond_t ended;
        size_t begun_count, ended_count;
        bool is_stopped;
        progress progress;
} fleet;

rq_err fleet_take_patterns(const session *s, const char *text, fleet_options *o) {
        if (o->patterns != NULL) {
                session_usage_error(s, "--databases was given twice. Separate patterns with commas: 'shop-*,blog-*'");
                return RQ_EINVAL;
        }
        o->patterns = text;
        return RQ_OK;
}

bool fleet_refuse_expansion(const session *s, const fleet_options *o, const char *word) {
        if (o->patterns == NULL || access(o->patterns, F_OK) < 0 || access(word, F_OK) < 0)
                return false;
        session_usage_error(s, "the shell has expanded the pattern of --databases to file names (%s, %s). Quote it, "
                            "as in --databases 'shop-*'", o->patterns, word);
        return true;
}

rq_err fleet_take_jobs(const session *s, const char *text, fleet_options *o) {
        char *end;
        const unsigned long jobs = strtoul(text, &end, 10);
        if (*end != '\0' || jobs < 1 || jobs > FLEET_JOBS_MAX) {
                session_usage_error(s, "--jobs takes a number from 1 to %d, not %s", FLEET_JOBS_MAX, text);
                return RQ_EINVAL;
        }
        o->jobs = (unsigned) jobs;
        return RQ_OK;
}

static void *run_jobs(void *arg) {
        fleet *f = arg;
        fleet_job job = { .fleet = f, .http = f->s->http };
        if (http_open(&job.http) < 0)
                return NULL;
        (void) pthread_mutex_lock(&f->lock);
        while (f->begun_count < f->chosen->count && !f->is_stopped && !http_cancelled) {
                job = (fleet_job) { .fleet = f, .index = f->begun_count++, .http = job.http,
                                    .attempts.patience_us = f->options->patience_us };
                job.http.database = f->chosen->databases[job.index];
                (void) pthread_mutex_unlock(&f->lock);
                f->work(&job, f->arg);
                (void) pthread_mutex_lock(&f->lock);
                progress_count(&f->progress, f->verb, ++f->ended_count, f->chosen->count, "databases");
                (void) pthread_cond_broadcast(&f->ended);
        }
        (void) pthread_mutex_unlock(&f->lock);
        http_close(&job.http);
        return NULL;
}

size_t fleet_run(session *s, const fleet_options *o, const selection *chosen, const char *verb,
                 void (*work)(fleet_job *job, void *arg), void *arg) {
        fleet f = { .s = s, .options = o, .chosen = chosen, .verb = verb, .work = work, .arg = arg,
                    .lock = PTHREAD_MUTEX_INITIALIZER, .ended = PTHREAD_COND_INITIALIZER,
                    .progress.is_quiet = verb == NULL || !isatty(STDERR_FILENO) };
        pthread_t threads[FLEET_JOBS_MAX];
        size_t count = 0;
        rq_assert(o->jobs <= FLEET_JOBS_MAX);
        progress_count(&f.progress, verb, 0, chosen->count, "databases");
        while (count + 1 < (o->jobs ?: FLEET_JOBS) && count + 1 < chosen->count &&
               pthread_create(&threads[count], NULL, run_jobs, &f) == 0)
                count++;
        (void) run_jobs(&f);
        while (count > 0)
                (void) pthread_join(threads[--count], NULL);
        progress_clear(&f.progress);
        rq_assert(f.ended_count == f.begun_count);
        return f.ended_count;
}

void fleet_stop(fleet_job *job) {
        (void) pthread_mutex_lock(&job->fleet->lock);
        job->fleet->is_stopped = true;
        (void) pthread_mutex_unlock(&job->fleet->lock);
}

bool fleet_is_turn(fleet_job *job) {
        (void) pthread_mutex_lock(&job->fleet->lock);
        const bool is_turn = job->fleet->ended_count == job->index;
        (void) pthread_mutex_unlock(&job->fleet->lock);
        return is_turn;
}

void fleet_await_turn(fleet_job *job) {
        fleet *f = job->fleet;
        (void) pthread_mutex_lock(&f->lock);
        while (f->ended_count < job->index)
                (void) pthread_cond_wait(&f->ended, &f->lock);
        rq_assert(f->ended_count == job->index);
        (void) pthread_mutex_unlock(&f->lock);
}

void fleet_clear_progress(fleet_job *job) {
        (void) pthread_mutex_lock(&job->fleet->lock);
        progress_clear(&job->fleet->progress);
        (void) pthread_mutex_unlock(&job->fleet->lock);
}

void fleet_warn(fleet_job *job, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        va_list args;
        va_start(args, format);
        if (vasprintf(&text, format, args) < 0)
                text = NULL;
        va_end(args);
        (void) pthread_mutex_lock(&job->fleet->lock);
        progress_clear(&job->fleet->progress);
        session_warning(job->fleet->s, "%s", text ?: "out of memory");
        (void) pthread_mutex_unlock(&job->fleet->lock);
}

bool fleet_fail(fleet_job *job, error_code code, const char *format, ...) {
        fleet_error error = { .code = code }; /* an argument may be the previous text */
        va_list args;
        va_start(args, format);
        (void) vsnprintf(error.text, sizeof error.text, format, args);
        va_end(args);
        job->error = error;
        return false;
}

static bool may_be_applied(error_code code) {
        return error_code_effect(code) == EFFECT_UNKNOWN || error_code_effect(code) == EFFECT_APPLIED;
}

bool fleet_check(fleet_job *job, const json_value *object) {
        if (json_member(object, "error") == NULL)
                return true;
        const rq_bytes text = document_text(object, "error");
        const error_code code = error_code_parse(document_text(object, "extended_code"))
                                        ?: error_code_parse(document_text(object, "code"));
        (void) fleet_fail(job, code, "%.*s", TEXT_OF(text));
        if (job->error.text[0] == '\0') /* RAISE(ABORT, '') */
                (void) fleet_fail(job, code, "the statement failed without a message");
        job->error.is_uncertain = code != ERROR_NONE && may_be_applied(code);
        job->error.is_transient = retry_is_transient(&(http_answer) { .status = 200, .error = code });
        return false;
}

static void take_refusal(fleet_job *job, const http_answer *answer) {
        rq_bytes why = rq_buf_bytes(&answer->body);
        while (why.size > 0 && why.data[why.size - 1] <= ' ')
                why.size--;
        const bool has_hint = why.size > 0 && answer->reason[0] != '\0';
        if (why.size == 0)
                why = rq_bytes_text(answer->reason[0] != '\0' ? answer->reason : http_reason(answer->status));
        if (answer->status == 0)
                (void) fleet_fail(job, ERROR_NONE, "%s", answer->cancelled ? "cancelled" : answer->problem);
        else
                (void) fleet_fail(job, answer->error, "%.*s (%ld)%s%s", TEXT_OF(why), answer->status,
                                  has_hint ? ". Hint: " : "", has_hint ? answer->reason : "");
        job->error.is_transient = retry_is_transient(answer);
        job->error.is_uncertain = answer->status == 0           ? answer->sent
                                  : answer->error == ERROR_NONE ? answer->status >= 500
                                                                : may_be_applied(answer->error);
}

bool fleet_send(fleet_job *job, http_request request, const char *default_timeout, http_answer *answer) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        const char *timeout = job->fleet->s->timeout ?: default_timeout;
        const char separator = memchr(request.path.data, '?', request.path.size) != NULL ? '&' : '?';
        if (rq_buf_append_bytes(&path, request.path) < 0 ||
            (timeout != NULL && rq_buf_printf(&path, "%ctimeout=%s", separator, timeout) < 0))
                return fleet_fail(job, ERROR_NONE, "out of memory");
        request.path = rq_buf_bytes(&path);
        request.type = request.body.size > 0 ? "application/json" : NULL;
        request.is_quiet = true;
        http_send(&job->http, &request, answer);
        if (answer->status != 200)
                take_refusal(job, answer);
        return answer->status == 200;
}

/* Reading the catalog needs a leader, but no database. */
static bool is_cluster_down(fleet_job *job) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("databases?timeout=5s"),
                                       .is_quiet = true };
        http_send(&job->http, &request, &answer);
        return retry_is_transient(&answer);
}

bool fleet_retry(fleet_job *job) {
        if (!job->error.is_transient)
                return false;
        if (retry_wait(&job->attempts, &job->http)) {
                job->error = (fleet_error) {0};
                return true;
        }
        if (!http_cancelled && is_cluster_down(job)) /* or each remaining database would wait as long */
                fleet_stop(job);
        return false;
}
