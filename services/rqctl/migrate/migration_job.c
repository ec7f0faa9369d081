/* An attempt reads rq_migrations, and sends one request for each missing file. That request asserts that its file is
 * the next one. So after a lost response, or a race with another run, it is always safe to begin another attempt. */
#include "migrate/migration_job.h"

#include "base/assert.h"
#include "base/cleanup.h"
#include "task/reply.h"

enum { BRANCH_ID_BYTES = 40 };

/* A timeout does not stop a write, so a short one would only send a slow file again. */
#define FILE_TIMEOUT "5m"

typedef struct migration_job {
        fleet_job *job;
        const migration_run *run;
        migration_outcome *outcome;
        bool enforces, has_schema;    /* of the database */
        size_t uncertain_count;       /* present_count if a request without a response was applied; or 0 */
        char branch[BRANCH_ID_BYTES]; /* of a dry run, or "" */
} migration_job;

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

/* The row must be that of the next file. */
static bool check_row(migration_job *m, const json_value *row) {
        const migration_files *list = &m->run->list;
        const rq_bytes version = document_text(row, "version"), name = document_text(row, "name");
        const size_t index = m->outcome->present_count;
        const migration_file *file = index < list->count ? &list->files[index] : NULL;
        if (file != NULL && rq_bytes_equal(version, rq_bytes_text(file->record.version))) {
                if (document_is(json_member(row, "sha256"), file->record.sha256))
                        return true;
                m->outcome->file = file;
                return fleet_fail(m->job, ERROR_CONFLICT, "the file has changed since it was applied. Restore it, and "
                                  "put the change in a new file");
        }
        if (migration_files_find(list, version) <= index)
                return fleet_fail(m->job, ERROR_CONFLICT, "%.*s was applied, but the directory lacks it. Update the "
                                  "directory, or restore the file", TEXT_OF(name));
        m->outcome->file = file;
        return fleet_fail(m->job, ERROR_CONFLICT, "the file is numbered before %.*s, which is already applied. Give it "
                          "the highest number", TEXT_OF(name));
}

static bool check_rows(migration_job *m, const json_value *row) {
        migration_outcome *o = m->outcome;
        const size_t before_count = RQ_TAKE(o->present_count, 0);
        o->is_known = true;
        for (; row != NULL && check_row(m, row); row = row->next)
                o->present_count++;
        if (m->uncertain_count > before_count && o->present_count >= m->uncertain_count)
                o->applied_count += RQ_TAKE(m->uncertain_count, 0) - before_count;
        if (o->present_count > before_count)
                m->job->attempts.deadline_us = 0;
        if (row == NULL)
                return true;
        while (row->next != NULL)
                row = row->next;
        const rq_bytes version = document_text(row, "version");
        o->version = strndup((const char *) version.data, version.size < 64 ? version.size : 64);
        return false;
}

/* Returns the first of `count` results, or NULL after a failure. */
static const json_value *query(migration_job *m, const char *body, size_t count, reply *r) {
        if (!post(m, "db/query?associative&level=linearizable", rq_bytes_text(body), NULL, r) ||
            !fleet_check(m->job, r->root))
                return NULL;
        const json_value *results = json_member(r->root, "results");
        if (results != NULL && results->count == count)
                return results->first;
        (void) fleet_fail(m->job, ERROR_NONE, "the response lacks the expected results");
        return NULL;
}

static bool read_applied(migration_job *m) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char body[256];
        /* A tenant can write to the table, so the size of the response needs a bound. */
        (void) snprintf(body, sizeof body, "[\"SELECT substr(version, 1, 300) AS version, substr(name, 1, 300) AS "
                        "name, substr(sha256, 1, 65) AS sha256 FROM rq_migrations ORDER BY id LIMIT %zu\"]",
                        m->run->list.count + 1000);
        const json_value *applied = query(m, body, 1, &r);
        if (applied == NULL)
                return false;
        if (!fleet_check(m->job, applied))
                return !m->job->error.is_transient &&
                       fleet_fail(m->job, m->job->error.code, "cannot read rq_migrations: %s", m->job->error.text);
        return check_rows(m, document_first(applied, "rows"));
}

/* Asks whether the table exists: a failed read of it would count among the tenant's errors. */
static bool read_state(migration_job *m) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const json_value *pragma = query(m, "[\"PRAGMA foreign_keys\",\"SELECT sum(name = 'rq_migrations' COLLATE "
                                         "NOCASE) AS own, sum(name NOT GLOB 'sqlite_*') AS total FROM sqlite_schema\"]",
                                         2, &r);
        if (pragma == NULL || !fleet_check(m->job, pragma) || !fleet_check(m->job, pragma->next))
                return false;
        const json_value *schema = document_first(pragma->next, "rows");
        const uint64_t own_count = document_number(json_member(schema, "own"));
        m->enforces = document_number(json_member(document_first(pragma, "rows"), "foreign_keys")) != 0;
        m->has_schema = document_number(json_member(schema, "total")) > own_count;
        return own_count > 0 ? read_applied(m) : check_rows(m, NULL);
}

static void explain(migration_job *m, migration_step step, const json_value *result) {
        fleet_job *job = m->job;
        migration_outcome *o = m->outcome;
        rq_bytes table;
        if (step.kind == STEP_OF_FILE)
                step.offset += document_number(json_member(result, "offset"));
        const bool is_deferred = step.offset == SIZE_MAX && job->error.code == ERROR_SQLITE_CONSTRAINT_FOREIGNKEY;
        if (o->file != NULL && (step.offset != SIZE_MAX || is_deferred))
                o->line = migration_line_at(rq_buf_bytes(&o->file->text), step.offset);
        if (is_deferred)
                (void) fleet_fail(job, job->error.code, "a deferred foreign key is violated at the end of the file");
        if (o->present_count == 0 && m->has_schema && strstr(job->error.text, "already exists") != NULL)
                (void) fleet_fail(job, job->error.code, "%s. --baseline adopts an existing schema", job->error.text);
        if (!migration_assertion_failed(step, document_text(result, "error"), &table))
                return;
        if (step.kind == STEP_NO_CHILDREN)
                (void) fleet_fail(job, ERROR_SQLITE_CONSTRAINT_FOREIGNKEY, "DROP TABLE would delete or change rows of "
                                  "%.*s. To keep them, put PRAGMA foreign_keys=OFF before it; otherwise DELETE the "
                                  "rows first", TEXT_OF(table));
        else if (step.kind == STEP_NO_DANGLING)
                (void) fleet_fail(job, ERROR_SQLITE_CONSTRAINT_FOREIGNKEY, "a foreign key of %.*s would name a dropped "
                                  "table. To rebuild a table, drop the old one, and then rename the new one",
                                  TEXT_OF(table));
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
        rq_assert((m->run->mode == MIGRATE_DRY_RUN) == (m->branch[0] != '\0'));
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

/* Runs a script that records so many files. */
static bool commit(migration_job *m, const migration_script *script, size_t count) {
        if (!execute(m, script)) {
                if (m->job->error.is_uncertain)
                        m->uncertain_count = m->outcome->present_count + count;
                return false;
        }
        m->outcome->present_count += count;
        m->outcome->applied_count += count;
        m->uncertain_count = 0;
        m->job->attempts.deadline_us = 0;
        return true;
}

static bool apply_files(migration_job *m) {
        migration_outcome *o = m->outcome;
        while (o->present_count < m->run->list.count && !http_cancelled) {
                o->file = &m->run->list.files[o->present_count];
                if (!commit(m, &o->file->scripts[m->enforces], 1))
                        return false;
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
        migration_outcome *o = m->outcome;
        bool passes = true;
        o->applied_count = 0;
        if (o->present_count == m->run->list.count)
                return true;
        if (!create_branch(m))
                return false;
        for (size_t i = o->present_count; i < m->run->list.count && passes; i++) {
                o->file = &m->run->list.files[i];
                passes = execute(m, &o->file->scripts[m->enforces]);
                o->applied_count += passes;
        }
        discard_branch(m);
        return passes;
}

static bool run_attempt(migration_job *m) {
        m->outcome->file = NULL;
        m->outcome->line = 0;
        if (!read_state(m))
                return false;
        switch (m->run->mode) {
        case MIGRATE_APPLY: return apply_files(m);
        case MIGRATE_DRY_RUN: return try_files(m);
        case MIGRATE_BASELINE: /* an empty database still needs the files */
                return m->outcome->present_count > 0 || !m->has_schema ||
                       commit(m, &m->run->baseline, m->run->baseline_count);
        default: return true;
        }
}

void migration_job_run(fleet_job *job, void *arg) {
        const migration_run *run = arg;
        migration_outcome *o = &run->outcomes[job->index];
        migration_job m = { .job = job, .run = run, .outcome = o };
        do
                o->has_failed = !run_attempt(&m);
        while (o->has_failed && fleet_retry(job));
        o->code = job->error.code;
        if (!o->has_failed)
                o->file = NULL;
        else if (asprintf(&o->error, "%s%s", job->error.text, m.uncertain_count > 0 && o->line == 0
                                  ? "; a file may have been applied. It is safe to run the command again" : "") < 0)
                o->error = NULL;
}
