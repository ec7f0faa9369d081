/* An attempt reads rq_migrations, and sends one request for each missing file. That request asserts that the table has
 * no new rows. So after a lost response, or a race with another run, it is always safe to begin another attempt. */
#include "migrate/migration_job.h"

#include <stdarg.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/json_text.h"

/* A timeout does not stop a write, so a short one would only send a slow file again. */
#define FILE_TIMEOUT "5m"

static bool post(migration_job *m, const char *path, rq_bytes body, const char *timeout, reply *r) {
        const bool on_branch = m->branch[0] != '\0';
        char target[128];
        (void) snprintf(target, sizeof target, "%s%s%s", path, on_branch ? "&branch=" : "", m->branch);
        const http_request request = { .method = "POST", .path = rq_bytes_text(target), .body = body,
                                       .one_host = on_branch };
        if (!fleet_send(m->job, request, timeout, &r->answer)) {
                /* A branch is lost with its node. */
                m->job->error.is_transient |= on_branch && (r->answer.status == 404 || r->answer.status == 421);
                return false;
        }
        if (answer_tree_read(&r->tree, &r->answer.body, JSON_NO_BLOBS, &r->root) < 0)
                return fleet_fail(m->job, ERROR_NONE, "the server is not an rq node: its response is not JSON");
        return true;
}

bool migration_job_query(migration_job *m, const char *sql, reply *r, const json_value **ret_rows) {
        RQ_CLEANUP(rq_buf_done) rq_buf body = {0};
        const char *path = m->branch[0] != '\0' ? "db/query?associative" : "db/query?associative&level=linearizable";
        *ret_rows = NULL;
        if ((rq_buf_append_text(&body, "[") ?: json_text_append(&body, rq_bytes_text(sql))
                                            ?: rq_buf_append_text(&body, "]")) < 0)
                return fleet_fail(m->job, ERROR_NONE, "out of memory");
        if (!post(m, path, rq_buf_bytes(&body), NULL, r) || !fleet_check(m->job, r->root))
                return false;
        const json_value *result = document_first(r->root, "results");
        if (result == NULL)
                return fleet_fail(m->job, ERROR_NONE, "the response lacks the expected results");
        *ret_rows = document_first(result, "rows");
        return fleet_check(m->job, result);
}

void migration_job_warn(const migration_job *m, const char *format, ...) {
        char text[2 * FLEET_ERROR_BYTES];
        const char *name = m->job->http.database.name;
        va_list args;
        va_start(args, format);
        (void) vsnprintf(text, sizeof text, format, args);
        va_end(args);
        fleet_warn(m->job, "database %s: %s", name[0] != '\0' ? name : "default", text);
}

static void explain(migration_job *m, migration_step step, const json_value *result) {
        fleet_job *job = m->job;
        migration_outcome *o = m->outcome;
        rq_bytes table;
        if (step.kind == STEP_OF_FILE)
                step.offset += document_number(json_member(result, "offset"));
        const bool is_deferred = step.offset == SIZE_MAX && job->error.code == ERROR_SQLITE_CONSTRAINT_FOREIGNKEY;
        if (o->file != NULL && (step.offset != SIZE_MAX || is_deferred))
                o->line = migration_line_at(rq_buf_bytes(step.kind == STEP_CHECK ? &o->file->text.checks
                                                                                 : &o->file->text.up), step.offset);
        if (is_deferred && strchr(job->error.text, ':') == NULL) /* the error of a DROP TABLE has its own details */
                (void) fleet_fail(job, job->error.code, "a deferred foreign key is violated at the end of the file");
        if (m->row_count == 0 && m->has_schema && strstr(job->error.text, "already exists") != NULL)
                (void) fleet_fail(job, job->error.code, "%s. --baseline adopts an existing schema", job->error.text);
        if (!migration_assertion_failed(step, document_text(result, "error"), &table))
                return;
        rq_assert(o->file != NULL || step.kind == STEP_IS_NEXT);
        if (step.kind == STEP_NO_DANGLING)
                (void) fleet_fail(job, ERROR_SQLITE_CONSTRAINT_FOREIGNKEY, "a foreign key of %.*s would name a dropped "
                                  "table. To rebuild a table, drop the old one, and then rename the new one. If a "
                                  "later file repairs the key, pass --allow %s", TEXT_OF(table), o->file->record.name);
        else if (step.kind == STEP_CHECK)
                (void) fleet_fail(job, ERROR_SQLITE_CONSTRAINT, "this check is not true, so the file does not run");
        else if (step.kind == STEP_NO_VIOLATIONS)
                (void) fleet_fail(job, ERROR_SQLITE_CONSTRAINT_FOREIGNKEY, "foreign_key_check: a row of %.*s refers to "
                                  "a missing row", TEXT_OF(table));
        else
                (void) fleet_fail(job, ERROR_CONFLICT, "rq_migrations was changed meanwhile. Run the command again");
        job->error.is_transient = step.kind == STEP_IS_NEXT;
}

static bool execute(migration_job *m, const migration_script *script) {
        RQ_CLEANUP(reply_done) reply r = {0};
        size_t index = 0;
        rq_assert((m->run->options->mode == MIGRATE_DRY_RUN) == (m->branch[0] != '\0'));
        if (!post(m, "db/execute?transaction&typed", rq_buf_bytes(&script->body), FILE_TIMEOUT, &r))
                return false;
        const json_value *result = document_first(r.root, "results");
        for (; result != NULL && fleet_check(m->job, result); result = result->next)
                index++;
        if (result == NULL && fleet_check(m->job, r.root))
                return index > 0 || fleet_fail(m->job, ERROR_NONE, "the response lacks the expected results");
        explain(m, migration_script_step(script, result != NULL ? index : SIZE_MAX), result ?: r.root);
        return false;
}

/* Runs a script that adds so many rows to rq_migrations, of which so many count in the report. */
static bool commit(migration_job *m, const migration_script *script, size_t row_count, size_t applied_count) {
        migration_outcome *o = m->outcome;
        if (!execute(m, script)) {
                if (m->job->error.is_uncertain && m->branch[0] == '\0') {
                        m->uncertain_row_count = m->row_count + row_count;
                        m->uncertain_applied_count = o->applied_count + applied_count;
                }
                return false;
        }
        m->row_count += row_count;
        o->applied_count += applied_count;
        m->uncertain_row_count = 0;
        if (m->branch[0] == '\0')
                m->job->attempts.deadline_us = 0;
        return true;
}

static bool record_adopted(migration_job *m) {
        RQ_CLEANUP(migration_script_done) migration_script script = {0};
        const migration_files *list = &m->run->list;
        const bool is_baseline = m->run->options->mode == MIGRATE_BASELINE;
        const size_t count = migration_plan_count(&m->plan, FILE_ADOPTED);
        /* After --baseline none, the empty table says that no file is applied. */
        if (count == 0 && !(is_baseline && m->run->baseline_count == 0 && !m->has_own_table))
                return true;
        rq_err error = migration_script_begin(&script, m->row_count);
        for (size_t i = 0; i < list->count; i++)
                if (m->plan.states[i] == FILE_ADOPTED)
                        error = error ?: migration_script_record(&script, &list->files[i].record);
        if (error < 0)
                return fleet_fail(m->job, ERROR_NONE, "%s", rq_err_text(error));
        return commit(m, &script, count, is_baseline ? count : 0);
}

/* SQLite lets a rebuild leave these behind, and they fail only when they are used. */
static void warn_of_leftovers(migration_job *m, const migration_script *script) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const json_value *row;
        if (script->leftovers.size == 0)
                return;
        if (!migration_job_query(m, (const char *) script->leftovers.data, &r, &row))
                m->job->error = (fleet_error) {0};
        for (; row != NULL; row = row->next)
                migration_job_warn(m, "%s: the %.*s %.*s still names the dropped table %.*s, so it fails until a later "
                                   "file replaces it", m->outcome->file->record.name,
                                   TEXT_OF(document_text(row, "type")), TEXT_OF(document_text(row, "name")),
                                   TEXT_OF(document_text(row, "dropped")));
}

static bool apply_file(migration_job *m, const migration_file *file) {
        RQ_CLEANUP(migration_script_done) migration_script script = {0};
        m->outcome->file = file;
        const rq_err error = migration_script_begin(&script, m->row_count)
                ?: migration_script_add(&script, &file->rules, &file->text, m->enforces)
                ?: migration_script_record(&script, &file->record);
        if (error < 0)
                return fleet_fail(m->job, ERROR_NONE, "%s", rq_err_text(error));
        if (!commit(m, &script, 1, !file->is_skipped))
                return false;
        warn_of_leftovers(m, &script);
        return true;
}

static bool apply_files(migration_job *m) {
        if (!record_adopted(m))
                return false;
        for (size_t i = 0; i < m->run->list.count && !http_cancelled; i++) {
                if (m->plan.states[i] != FILE_PENDING)
                        continue;
                if (!apply_file(m, &m->run->list.files[i]))
                        return false;
                if (m->branch[0] == '\0')
                        m->plan.states[i] = FILE_APPLIED;
        }
        return true;
}

static bool create_branch(migration_job *m) {
        RQ_CLEANUP(reply_done) reply r = {0};
        m->job->http.ignores_cancel = true; /* or the branch would stay for an hour */
        const bool is_created = post(m, "db/branches", (rq_bytes) {0}, NULL, &r);
        m->job->http.ignores_cancel = false;
        if (!is_created)
                return !m->job->error.is_transient &&
                       fleet_fail(m->job, m->job->error.code, "--dry-run needs a branch: %s", m->job->error.text);
        (void) snprintf(m->branch, sizeof m->branch, "%.*s", TEXT_OF(document_text(r.root, "branch")));
        m->branch[strspn(m->branch, "0123456789abcdef-")] = '\0';
        return m->branch[0] != '\0' || fleet_fail(m->job, ERROR_NONE, "the response names no branch");
}

static void discard_branch(migration_job *m) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_client http = m->job->http;
        char path[64];
        (void) snprintf(path, sizeof path, "db/branches/%s", m->branch);
        http.ignores_cancel = true;
        http_send(&http, &(http_request) { .method = "DELETE", .path = rq_bytes_text(path), .one_host = true },
                  &answer);
        m->branch[0] = '\0';
}

/* On a branch each file commits as it would in the database, so deferred foreign keys are checked too. */
static bool try_files(migration_job *m) {
        const size_t row_count = m->row_count;
        m->outcome->applied_count = 0;
        if (migration_plan_count(&m->plan, FILE_PENDING) == 0)
                return true;
        if (!create_branch(m))
                return false;
        const bool passes = apply_files(m);
        discard_branch(m);
        m->row_count = row_count;
        return passes;
}

/* Nothing runs in a database that lacks a refused file. The first job to need a file prints its warnings. */
static bool check_pending(migration_job *m) {
        migration_outcome *o = m->outcome;
        for (size_t i = 0; i < m->run->list.count; i++) {
                const migration_file *file = &m->run->list.files[i];
                const rq_buf *warnings = &file->text.warnings;
                if (m->plan.states[i] != FILE_PENDING)
                        continue;
                const bool is_first = !atomic_exchange(&m->run->is_needed[i], true);
                for (size_t at = 0; is_first && file->text.problem == NULL && at < warnings->size;
                     at += strlen((const char *) warnings->data + at) + 1)
                        fleet_warn(m->job, "%s", (const char *) warnings->data + at);
                if (file->text.problem != NULL && !o->lacks_refused_file) {
                        o->lacks_refused_file = true;
                        o->file = file;
                        o->line = file->text.line;
                }
        }
        return !o->lacks_refused_file || fleet_fail(m->job, ERROR_NONE, "%s", o->file->text.problem);
}

static bool run_attempt(migration_job *m) {
        const migrate_mode mode = m->run->options->mode;
        m->outcome->line = 0;
        m->plan.culprit = NULL;
        const bool is_planned = migration_survey(m);
        m->outcome->file = m->plan.culprit;
        m->has_spoken |= is_planned;
        if (!is_planned || (mode != MIGRATE_BASELINE && !check_pending(m)))
                return false;
        switch (mode) {
        case MIGRATE_APPLY: return apply_files(m);
        case MIGRATE_DRY_RUN: return try_files(m);
        case MIGRATE_BASELINE: return m->outcome->is_known = record_adopted(m);
        default: return true;
        }
}

void migration_job_run(fleet_job *job, void *arg) {
        const migration_run *run = arg;
        RQ_CLEANUP(rq_freep) file_state *states = calloc(run->list.count, sizeof *states);
        migration_outcome *o = &run->outcomes[job->index];
        migration_job m = { .job = job, .run = run, .outcome = o,
                            .plan = { .list = &run->list, .job = job, .states = states } };
        do
                o->has_failed = states == NULL || !run_attempt(&m);
        while (o->has_failed && fleet_retry(job));
        if (o->is_known) {
                const migration_file *last = migration_plan_last(&m.plan);
                o->version = last != NULL ? strdup(last->record.version) : NULL;
                o->pending_count = migration_plan_count(&m.plan, FILE_PENDING) +
                                   migration_plan_count(&m.plan, FILE_PASSED_OVER);
        }
        o->code = job->error.code;
        if (!o->has_failed)
                o->file = NULL;
        else if (states == NULL || asprintf(&o->error, "%s%s", job->error.text,
                                            m.uncertain_row_count > 0 && o->line == 0
                                  ? "; a file may have been applied. It is safe to run the command again" : "") < 0)
                o->error = NULL;
}
