/* Reads which files a database has, from rq_migrations or from the history of another tool, and checks the plan. */
#include "base/assert.h"
#include "base/cleanup.h"
#include "migrate/migration_job.h"
#include "setup/ssh.h"

/* A tenant can write to these tables, so the size of each response needs a bound. */
enum { EXTRA_ROWS_MAX = 1000, HISTORIES_MAX = 16, COMMAND_BYTES = 400 };

typedef struct survey {
        migration_job *m;
        const convention_history *histories[HISTORIES_MAX]; /* that the database has */
        size_t history_count;
        bool is_older;                    /* it had tables before rq_migrations */
        const convention_history *source; /* of adopted files, or NULL */
} survey;

/* A later attempt repeats nothing. */
#define warn_once(m, ...) ((m)->has_spoken ? (void) 0 : migration_job_warn(m, __VA_ARGS__))

/* The command that records the files up to this one. file may be NULL. */
static const char *baseline_command(const migration_job *m, const migration_file *file,
                                    char text[static COMMAND_BYTES]) {
        char directory[SHELL_WORD_BYTES], name[SHELL_WORD_BYTES];
        const migration_run *run = m->run;
        const char *database = m->job->http.database.name, *convention_name = run->options->convention;
        const char *version = file != NULL ? file->record.version : "VERSION";
        if (file != NULL && migration_files_find(&run->list, version) != (size_t) (file - run->list.files) + 1)
                version = shell_word(file->record.name, name);
        (void) snprintf(text, COMMAND_BYTES, "rqctl migrate %s%s%s%s%s --baseline %s",
                        shell_word(run->directory, directory), database[0] != '\0' ? " --database " : "", database,
                        convention_name != NULL ? " --convention " : "", convention_name ?: "", version);
        return text;
}

static void note_table(survey *v, const json_value *row) {
        char columns[512];
        (void) snprintf(columns, sizeof columns, ",%.*s,", TEXT_OF(document_text(row, "columns")));
        for (const convention *c = conventions; c < CONVENTION_PLAIN && v->history_count < HISTORIES_MAX; c++)
                if (c->history.table != NULL && document_is(json_member(row, "name"), c->history.table) &&
                    convention_matches(columns, c->history.columns))
                        v->histories[v->history_count++] = &c->history;
}

/* Asks which tables exist: a failed read of one would count among the tenant's errors. The first row has the sums. */
static bool read_schema(survey *v) {
        RQ_CLEANUP(reply_done) reply r = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        migration_job *m = v->m;
        const json_value *rows;
        rq_err error = rq_buf_append_text(&sql, "WITH known(name) AS (VALUES('rq_migrations')");
        for (const convention *c = conventions; c < CONVENTION_PLAIN; c++)
                if (c->history.table != NULL)
                        error = error ?: rq_buf_printf(&sql, ",('%s')", c->history.table);
        error = error ?: rq_buf_printf(&sql, "%s",
                "), own AS (SELECT min(rowid) AS position FROM sqlite_schema WHERE lower(name) = 'rq_migrations') "
                "SELECT NULL AS name, NULL AS columns, (SELECT position FROM own) AS own, count(*) AS others, sum(type "
                "= 'table' AND rowid < (SELECT position FROM own)) AS older FROM sqlite_schema WHERE name NOT GLOB "
                "'sqlite_*' AND lower(tbl_name) NOT IN known UNION ALL SELECT lower(name), (SELECT substr("
                "group_concat(name), 1, 500) FROM pragma_table_info(t.name, 'main')), 0, 0, 0 FROM sqlite_schema AS t "
                "WHERE type = 'table' AND lower(name) IN known AND lower(name) <> 'rq_migrations'");
        if (error < 0)
                return fleet_fail(m->job, ERROR_NONE, "out of memory");
        if (!migration_job_query(m, (const char *) sql.data, &r, &rows))
                return false;
        m->has_own_table = document_number(json_member(rows, "own")) > 0;
        m->has_schema = document_number(json_member(rows, "others")) > 0;
        v->is_older = document_number(json_member(rows, "older")) > 0;
        for (; rows != NULL; rows = rows->next)
                note_table(v, rows);
        return true;
}

static bool read_foreign_keys(migration_job *m) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const json_value *rows;
        if (!migration_job_query(m, "PRAGMA foreign_keys", &r, &rows))
                return false;
        m->enforces = document_number(json_member(rows, "foreign_keys")) != 0 && !m->run->ignores_keys;
        return true;
}

static bool read_table(migration_job *m, const char *table, const char *sql, reply *r, const json_value **ret_rows) {
        char limited[2048];
        (void) snprintf(limited, sizeof limited, "%s LIMIT %zu", sql, m->run->list.count + EXTRA_ROWS_MAX);
        return migration_job_query(m, limited, r, ret_rows) ||
               (!m->job->error.is_transient &&
                fleet_fail(m->job, m->job->error.code, "cannot read %s: %s", table, m->job->error.text));
}

/* A repeatable file has a row for each run, and the last one counts. */
static bool read_own(migration_job *m) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const json_value *rows = NULL;
        if (m->has_own_table &&
            !read_table(m, "rq_migrations", "SELECT substr(version, 1, 300) AS version, substr(name, 1, 300) AS name, "
                        "substr(sha256, 1, 65) AS sha256, (SELECT count(*) FROM rq_migrations) AS total FROM "
                        "rq_migrations WHERE id IN (SELECT max(id) FROM rq_migrations GROUP BY name) ORDER BY id", &r,
                        &rows))
                return false;
        const size_t before_count = RQ_TAKE(m->row_count, document_number(json_member(rows, "total")));
        if (m->uncertain_row_count > 0 && m->row_count >= m->uncertain_row_count) {
                m->outcome->applied_count = m->uncertain_applied_count;
                m->uncertain_row_count = 0;
        }
        if (m->row_count > before_count)
                m->job->attempts.deadline_us = 0;
        m->outcome->is_known = migration_plan_read_own(&m->plan, rows);
        if (m->outcome->is_known)
                return true;
        rq_assert(rows != NULL);
        while (rows->next != NULL)
                rows = rows->next;
        const rq_bytes version = document_text(rows, "version");
        m->outcome->version = strndup((const char *) version.data, version.size < 64 ? version.size : 64);
        return false;
}

/* A first adoption must explain the whole database. A suggested baseline never covers a file that the history lacks. */
static bool check_adoption(const survey *v, const convention_history *history, const adoption *a) {
        char command[COMMAND_BYTES], remedy[COMMAND_BYTES + 64];
        migration_job *m = v->m;
        const json_value *row = a->failed ?: a->unknown;
        const rq_bytes key = document_text(row, document_text(row, "stamp").size > 0 ? "stamp" : "key");
        const migration_file *last = migration_plan_gapless_last(&m->plan);
        if (last == NULL && migration_plan_last(&m->plan) != NULL)
                (void) snprintf(remedy, sizeof remedy, "delete %s, and run the command again",
                                row != NULL ? "that row" : "the rows of the outdated table");
        else
                (void) snprintf(remedy, sizeof remedy, "state the last file that the database has%s: %s",
                                last == NULL ? ", or none" : "", baseline_command(m, last, command));
        if (a->failed != NULL)
                return fleet_fail(m->job, ERROR_CONFLICT, "%s says that migration %.*s has failed, so a part of it "
                                  "may be applied. Revert that part. Then %s", history->table, TEXT_OF(key), remedy);
        if (a->unknown != NULL)
                return fleet_fail(m->job, ERROR_CONFLICT, "%s lists migration %.*s, which the directory lacks. Update "
                                  "the directory, or %s", history->table, TEXT_OF(key), remedy);
        if (v->source != NULL)
                return fleet_fail(m->job, ERROR_CONFLICT, "both %s and %s list migrations. To continue, %s",
                                  v->source->table, history->table, remedy);
        return true;
}

/* Once rq_migrations exists, another table counts only if it clearly describes this directory: mere numbers can be
 * those of an unrelated one. */
static bool is_related(const migration_job *m, const convention_history *history) {
        return history == &m->run->list.convention->history || history->identifies_files;
}

static bool adopt_history(survey *v, const convention_history *history) {
        RQ_CLEANUP(reply_done) reply r = {0};
        migration_job *m = v->m;
        const json_value *rows;
        char sql[1024];
        if (m->has_own_table && (m->row_count == 0 || !is_related(m, history)))
                return true;
        (void) snprintf(sql, sizeof sql, "SELECT substr(ifnull(key, ''), 1, 270) AS key, substr(ifnull(stamp, ''), 1, "
                        "23) AS stamp, substr(ifnull(checksum, ''), 1, 97) AS checksum, iif(failed, '1', '') AS failed,"
                        " iif(through, '1', '') AS through, iif(optional, '1', '') AS optional FROM (%s)",
                        history->query);
        if (!read_table(m, history->table, sql, &r, &rows))
                return false;
        const adoption a = migration_plan_adopt(&m->plan, history, rows);
        if (rows != NULL && !m->has_own_table && m->run->options->mode != MIGRATE_BASELINE &&
            !check_adoption(v, history, &a))
                return false;
        if (a.changed != NULL)
                warn_once(m, "%s has changed since it was applied, by the checksum in %s. The change does not run "
                          "(changed files: %zu)", a.changed->record.name, history->table, a.changed_count);
        if (a.count > 0)
                v->source = history;
        return true;
}

/* A pending file before an applied one comes from a merge, or from a release that had another order. */
static bool check_order(const survey *v, size_t index) {
        char command[COMMAND_BYTES];
        migration_job *m = v->m;
        const migration_file *file = &m->run->list.files[index], *later = migration_plan_overtaker(&m->plan, index);
        const migration_file *last = migration_plan_last(&m->plan);
        if (later == NULL || file->is_skipped)
                return true;
        const bool is_wanted = m->run->options->is_out_of_order;
        if (!is_wanted && !m->has_own_table) {
                rq_assert(v->source != NULL && last != NULL);
                m->plan.culprit = file;
                return fleet_fail(m->job, ERROR_CONFLICT, "%s lacks this file, but lists the later %s. To run it, pass "
                                  "--out-of-order. If the database has every file up to %s, run: %s", v->source->table,
                                  later->record.name, last->record.name, baseline_command(m, last, command));
        }
        bool is_numbered_before = false; /* otherwise version 0.6 would have run it next */
        for (size_t i = index + 1; i < m->run->list.count; i++)
                is_numbered_before |= m->plan.states[i] == FILE_APPLIED &&
                                      !migration_file_repeats(&m->run->list.files[i]) &&
                                      strverscmp(file->record.version, m->run->list.files[i].record.version) <= 0;
        if (is_wanted || (file->is_plain && !is_numbered_before) || m->run->list.convention->applies_late) {
                warn_once(m, "%s runs out of order: the later %s is already applied", file->record.name,
                          later->record.name);
        } else if (!file->is_plain) {
                m->plan.states[index] = FILE_PASSED_OVER;
                warn_once(m, "%s is not applied, although the later %s is. Pass --out-of-order to run it, or "
                          "--skip %s to only record it", file->record.name, later->record.name,
                          file->record.name);
        } else {
                m->plan.culprit = file;
                return fleet_fail(m->job, ERROR_CONFLICT, "the file is numbered before %s, which is already applied. "
                                  "Give it the highest number, or pass --out-of-order", later->record.name);
        }
        return true;
}

/* A database that rq has migrated from the start is merely behind, and needs its files. */
static bool plan_baseline(survey *v) {
        char command[COMMAND_BYTES];
        migration_job *m = v->m;
        const migration_run *run = m->run;
        /* A baseline is also the remedy for a history that cannot be read. */
        for (size_t i = 0; i < v->history_count; i++)
                if (!adopt_history(v, v->histories[i]) && m->job->error.is_transient)
                        return false;
        m->job->error = (fleet_error) {0};
        const migration_file *unlisted = NULL;
        size_t unlisted_count = 0;
        for (size_t i = run->baseline_count; i-- > 0;)
                if (m->plan.states[i] == FILE_PENDING) {
                        unlisted = &run->list.files[i];
                        unlisted_count++;
                }
        const bool records = m->row_count == 0 ? m->has_schema
                                               : run->is_forced || v->source != NULL || (v->is_older && run->is_single);
        migration_plan_baseline(&m->plan, records ? run->baseline_count : 0);
        if (unlisted != NULL && records && v->source != NULL)
                warn_once(m, "%s does not list %s, which is recorded nevertheless, and will never run (unlisted files: "
                          "%zu). To run such a file, delete its row in rq_migrations", v->source->table,
                          unlisted->record.name, unlisted_count);
        if (unlisted != NULL && !records && m->row_count > 0)
                warn_once(m, "nothing is recorded, because rqctl has already migrated it. If it has the later files "
                          "too, run: %s --force",
                          baseline_command(m, &run->list.files[run->baseline_count - 1], command));
        return true;
}

static bool plan_files(survey *v) {
        char command[COMMAND_BYTES];
        migration_job *m = v->m;
        for (size_t i = 0; i < v->history_count; i++)
                if (!adopt_history(v, v->histories[i]))
                        return false;
        migration_plan_use_checkpoint(&m->plan);
        for (size_t i = 0; i < m->run->list.count; i++)
                if (m->plan.states[i] == FILE_PENDING && !check_order(v, i))
                        return false;
        const size_t count = migration_plan_count(&m->plan, FILE_ADOPTED);
        if (v->source != NULL)
                warn_once(m, "%s lists %zu file%s as applied, so %s not run again. rq does not update that "
                          "table: stop using the other tool here", v->source->table, count,
                          count == 1 ? "" : "s", count == 1 ? "it does" : "they do");
        else if (m->has_schema && m->row_count == 0 && m->run->options->mode != MIGRATE_STATUS)
                warn_once(m, "it has tables but no migration history, so every file runs, from the first. If "
                          "it has some of them already, run this instead: %s",
                          baseline_command(m, NULL, command));
        return true;
}

bool migration_survey(migration_job *m) {
        survey v = { .m = m };
        if (!read_foreign_keys(m) || !read_schema(&v) || !read_own(m))
                return false;
        if (m->run->options->mode != MIGRATE_BASELINE)
                return m->outcome->is_known = plan_files(&v);
        if (!plan_baseline(&v))
                return false;
        migration_plan_use_checkpoint(&m->plan);
        return true;
}
