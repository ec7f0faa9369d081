#include "read/read_job.h"

#include "base/cleanup.h"
#include "base/clock.h"
#include "disk/damage.h"
#include "mirrors/responses.h"
#include "read/archive_job.h"
#include "read/past_job.h"
#include "request.h"
#include "sqlite/sqlite_memory.h"

static read_event *failure(read_job *job, read_event_kind kind, const char *text) {
        return read_event_new(job, kind, 0, rq_bytes_text(text));
}

/* --- queries and exports ---------------------------------------------------------------------- */

static read_event *run_step(read_worker *w, read_job *job, const Rq__Request *query);

/* As for any read, only its timeouts limit it. */
static read_event *run_on_view(read_worker *w, read_job *job) {
        Rq__Interactive once = RQ__INTERACTIVE__INIT;
        Rq__Request query = *job->query;
        once.step = RQ__INTERACTIVE__STEP__ONCE;
        query.interactive = &once;
        return run_step(w, job, &query);
}

static read_event *run_query(read_worker *w, read_job *job, db_reader *reader) {
        uint64_t index = 0;
        if (request_export_content(job->query) == RQ__EXPORT__CONTENT_BACKUP && job->query->exported->backup->window)
                read_worker_open_window(w);
        db_reader_set_room(reader, read_worker_room);
        db_reader_set_waited(reader, rq_clock_mono_us() - job->asked_us);
        const db_read_outcome outcome = db_reader_run(reader, job->query, &job->stop, read_worker_send, w, &index);
        db_reader_set_room(reader, NULL);
        read_worker_free_room(w);
        switch (outcome) {
        case DB_READ_DONE:
                return read_worker_finish(w, index, db_reader_json(reader), db_reader_status(reader));
        case DB_READ_NEEDS_LOG:
                return read_event_new(job, READ_NEEDS_LOG, index, (rq_bytes) {0});
        case DB_READ_NEEDS_VIEW:
                return run_on_view(w, job);
        case DB_READ_FAILED:
                return failure(job, READ_FAILED, db_reader_problem(reader));
        case DB_READ_INVALID:
                return failure(job, READ_INVALID, db_reader_problem(reader));
        case DB_READ_DENIED:
                return failure(job, READ_DENIED, db_reader_problem(reader));
        case DB_READ_STOPPED:
                break;
        }
        return NULL;
}

/* --- transactions ----------------------------------------------------------------------------- */

static read_event *run_step(read_worker *w, read_job *job, const Rq__Request *query) {
        transactions *all = job->database->transactions;
        read_event *e = NULL;
        step_result result;
        switch (transactions_step(all, query, &job->stop, read_worker_send, w, &result)) {
        case STEP_DONE:
        case STEP_ENDED:
                e = read_worker_finish(w, result.index, result.answer, &result.status);
                break;
        case STEP_MISSING:
        case STEP_BROKEN:
                e = failure(job, READ_NO_TRANSACTION, result.problem);
                break;
        case STEP_REFUSED:
                e = failure(job, READ_BUSY, result.problem);
                break;
        case STEP_NEEDS_LOCK:
                e = failure(job, READ_NEEDS_LOCK, "");
                break;
        case STEP_STOPPED:
                break;
        }
        transactions_give_back(all, &result);
        return e;
}

static bool try_step(const read_job *job, read_answer answer, void *arg) {
        transactions *all = job->database->transactions;
        step_outcome outcome;
        step_result result;
        if (job->credit < READ_PIECE_BYTES_MAX || !transactions_try(all, job->query, &outcome, &result))
                return false;
        answer(arg, result.index, result.answer, &result.status);
        transactions_give_back(all, &result);
        return true;
}

/* --- past states and branches ----------------------------------------------------------------- */

typedef struct past_run {
        read_worker *worker;
        read_job *job;
        read_event *last;
} past_run;

static void on_past_read(void *arg, db_reader *reader) {
        past_run *run = arg;
        run->last = run_query(run->worker, run->job, reader);
}

static bool on_past_chunk(void *arg, uint64_t index, rq_bytes json) {
        const past_run *run = arg;
        return read_worker_send(run->worker, index, json);
}

static void on_past_answer(void *arg, uint64_t index, rq_bytes json, const result_status *status) {
        past_run *run = arg;
        run->last = read_worker_finish(run->worker, index, json, status);
}

static read_event *run_past(read_worker *w, read_job *job) {
        past_run run = { .worker = w, .job = job };
        past_job task = { .query = job->query, .stop = &job->stop, .read = on_past_read, .send = on_past_chunk,
                          .answer = on_past_answer, .arg = &run };
        const rq_err r = past_job_run(job->database, &task);
        if (r >= 0 || r == RQ_EAGAIN)
                return run.last;
        const read_event_kind kind = r == RQ_ENOENT      ? READ_NOT_FOUND
                                     : r == RQ_ECANCELED ? READ_GONE
                                     : r == RQ_EINVAL    ? READ_INVALID
                                     : r == RQ_EFULL     ? READ_BUSY
                                     : r == RQ_EACCES    ? READ_FULL
                                                         : READ_FAILED;
        return failure(job, kind, task.problem);
}

/* --- mirrors ---------------------------------------------------------------------------------- */

/* A bounded response is one event, which needs no credit. So no thread waits for a slow link. */
static read_event *run_mirror(read_worker *w, read_job *job) {
        RQ_CLEANUP(mirror_job_done) mirror_job j = { .database = job->database, .stop = &job->stop,
                                                     .send = read_worker_send, .arg = w };
        const rq_bytes body = request_mirror_body(job->query);
        mirror_request request;
        page_question question;
        rq_err r;
        if (job->query->as_of != NULL || job->query->branch != NULL)
                return failure(job, READ_INVALID, "a mirror follows the current state: as_of and branch don't apply");
        if (mirror_request_decode(body, &request))
                r = mirror_respond(&j, &request);
        else if (page_question_decode(body, &question))
                r = mirror_respond_0_6(&j, &question);
        else
                return failure(job, READ_INVALID, "the body isn't what rqctl mirror sends");
        if (r == RQ_ECANCELED)
                return NULL;
        if (r < 0)
                return failure(job, READ_FAILED,
                               r == RQ_EAGAIN ? "a commit is taking long, try again" : rq_err_text(r));
        return read_event_new(job, READ_LAST, j.head.index, rq_buf_bytes(&j.out));
}

/* --- by kind ---------------------------------------------------------------------------------- */

static read_event *run_by_kind(read_worker *w, read_job *job) {
        if (job->query->kind == RQ__REQUEST__KIND__TRANSACTION_STEP)
                return run_step(w, job, job->query);
        if (job->archive != NULL)
                return archive_job_run(w, job);
        if (request_export_content(job->query) == RQ__EXPORT__CONTENT_PAGES)
                return run_mirror(w, job);
        /* A branch operation, or a read or an export of another state than the current one. */
        if (job->query->as_of != NULL || job->query->branch != NULL)
                return run_past(w, job);
        db_reader *reader = read_worker_connection(w);
        return reader != NULL ? run_query(w, job, reader)
                              : failure(job, READ_FAILED, "cannot open the database for reading");
}

/* Whatever SQLite has made of a damaged page is no result. */
read_event *read_job_run(read_worker *w, read_job *job) {
        char cause[DAMAGE_TEXT_BYTES] = "a page cannot be read";
        sqlite_memory_read_for(job->database->options.number, job->database->options.name);
        (void) damage_was_met(true);
        read_event *e = run_by_kind(w, job);
        if (!damage_was_met(false))
                return e;
        if (e != NULL)
                read_event_free(e);
        (void) damage_get(files_damage(job->database->files), cause);
        return failure(job, READ_DAMAGED, cause);
}

bool read_job_try(read_pool *p, const read_job *job, read_answer answer, void *arg) {
        (void) damage_was_met(true);
        const bool done = job->query->kind == RQ__REQUEST__KIND__TRANSACTION_STEP ? try_step(job, answer, arg)
                                                                                : read_pool_try(p, job, answer, arg);
        (void) damage_was_met(true);
        return done;
}
