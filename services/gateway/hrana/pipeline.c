#include "hrana/pipeline.h"

#include "base/cleanup.h"
#include "hrana/look_ahead.h"
#include "hrana/pipeline_answers.h"

enum { LOOK_AHEAD_MAX = 16 }; /* requests of a pipeline; behind that something follows in any case */

/* --- before they run ---------------------------------------------------------------- */

bool pipeline_closes(pipeline *p) {
        return p->in.form == FORM_PIPELINE ? !pipeline_has(p, ALL_LEAVE_OPEN) : p->in.form != FORM_CURSOR;
}

static bool ends_stream(hrana_run *run) { return pipeline_closes(pipeline_of(run->work.client)); }

/* --- requests, one after the other -------------------------------------------------- */

static void go_on(exchange *ex);

static bool goes_on(const hrana_run *run) {
        const pipeline *p = pipeline_of(run->work.client);
        hrana_body rest = p->in.body;
        rq_arena *arena = rq_arena_new();
        hrana_request request;
        char problem[HRANA_PROBLEM_BYTES];
        bool any = arena != NULL, follows = !any;
        for (unsigned i = 0; any && !follows; i++) {
                const rq_err r = hrana_body_next(&rest, arena, &any, &request, problem);
                const bool known = r >= 0 && any && problem[0] == '\0';
                if (known && request.kind == HRANA_CLOSE)
                        break;
                follows = r < 0 || !any || i == LOOK_AHEAD_MAX || (known && hrana_request_heeds(&p->stream, &request));
        }
        (void) rq_arena_free(arena);
        return follows;
}

static rq_err put_result(rq_buf *out, rq_bytes answer, const void *how) {
        const hrana_outcome *o = how;
        return hrana_put_result(out, o->encoding, o->request.kind, o->failed, answer);
}

/* The npm package libsql describes a statement in a pipeline of its own before it runs it. After a ROLLBACK's
 * description it gets no baton, so that the ROLLBACK still opens a stream (see start_step() in run.c). */
static bool prepares_rollback(const pipeline *p) {
        const rq_bytes sql = p->request.statement.sql.text;
        rq_bytes name;
        return p->request.kind == HRANA_DESCRIBE && p->run.is_new && p->in.body.baton.size == 0 && !p->is_of_socket &&
               sql.size <= SCANNING_LOOP_BYTES_MAX && sql_move_of(sql, &name) == SQL_ROLLBACK &&
               json_tree_member(p->in.body.root, RELAYED_HAS_TEXTS) == NULL;
}

static void on_result_put(void *arg, rq_err r) {
        exchange *ex = arg;
        pipeline *p = pipeline_of(ex);
        if (p->err >= 0)
                p->err = r;
        hrana_run_drop_answer(&p->run);
        p->closed |= p->request.kind == HRANA_CLOSE && !p->run.failed;
        p->prepares_rollback = p->done_count++ == 0 && !p->run.failed && prepares_rollback(p);
        p->again = true;
        if (!p->inside)
                go_on(ex);
}

static void on_done(hrana_run *run) { pipeline_convert(run->work.client, put_result, on_result_put); }

static void on_pause_over(hrana_run *run) { go_on(run->work.client); }

static void go_on(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        uint64_t since_us = 0;
        char problem[HRANA_PROBLEM_BYTES];
        bool any;
        do {
                if (p->run.stop.status != 0) {
                        pipeline_answer(ex);
                        return;
                }
                if (hrana_body_next(&p->in.body, p->arena ?: p->in.arena, &any, &p->request, problem) < 0) {
                        hrana_refuse_busy(ex);
                        return;
                }
                if (!any) {
                        p->closed |= p->prepares_rollback;
                        pipeline_answer(ex);
                        return;
                }
                if (p->closed && problem[0] == '\0')
                        (void) strcpy(problem, "the stream is closed");
                p->run.gathered = p->results.size;
                p->again = false;
                p->inside = true;
                if (problem[0] != '\0')
                        hrana_run_refuse(&p->run, problem, PROTOCOL_ERROR, ERROR_INVALID_REQUEST);
                else
                        hrana_run_start(&p->run, &p->request);
                p->inside = false;
        } while (p->again && !hrana_run_pauses(&p->run, &since_us, on_pause_over));
}

static bool never(const hrana_run *run) {
        (void) run;
        return false;
}

static void on_sole_done(hrana_run *run) { pipeline_answer(run->work.client); }

static void run_sole_request(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p->in.sole_problem[0] != '\0') {
                hrana_refuse_invalid(ex, p->in.sole_problem);
        } else {
                p->request = p->in.sole;
                p->run.as_entries = p->in.form != FORM_SINGLE;
                p->run.goes_on = p->in.form == FORM_CURSOR || p->run.lock.named != NULL ? NULL : never;
                p->run.done = on_sole_done;
                hrana_run_start(&p->run, &p->request);
        }
}

void pipeline_run(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p->in.form != FORM_PIPELINE)
                run_sole_request(ex);
        else if (!p->in.body.is_pipeline)
                hrana_refuse_invalid(ex, "the body is to be {\"baton\":...,\"requests\":[...]}");
        else if (hrana_put_begin(&p->results, p->in.body.encoding) < 0)
                hrana_refuse_busy(ex);
        else
                go_on(ex);
}

pipeline *pipeline_new(exchange *ex, hrana_encoding encoding) {
        pipeline *p = calloc(1, sizeof *p);
        if (p == NULL || (encoding == HRANA_PROTOBUF && (p->arena = rq_arena_new()) == NULL)) {
                free(p);
                return NULL;
        }
        p->stream.session.gw = ex->gw;
        hrana_run_init(&p->run, &p->stream, ex, on_done);
        p->run.goes_on = goes_on;
        p->run.ends_stream = ends_stream;
        return p;
}

void pipeline_free(exchange *ex) {
        pipeline *p = pipeline_of(ex);
        if (p == NULL)
                return;
        hrana_claim_release(&p->claim);
        hrana_stream_end(&p->stream); /* nobody has its baton */
        hrana_run_done(&p->run);
        hrana_memory_done(&p->memory);
        rq_buf_done(&p->results);
        rq_buf_done(&p->base_url);
        (void) rq_arena_free(p->arena);
        hrana_input_done(&p->in);
        free(p);
}
