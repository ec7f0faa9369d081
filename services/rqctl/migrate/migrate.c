/* rqctl migrate: the command and its report. */
#include "base/cleanup.h"
#include "migrate/migration_job.h"
#include "migrate/tasks.h"
#include "task/documents.h"

typedef struct migration {
        migration_run run;
        selection chosen;
        size_t ended_count; /* the later databases were skipped */
} migration;

typedef enum state { STATE_CURRENT, STATE_PENDING, STATE_FAILED, STATE_SKIPPED, STATE_COUNT } state;

static const char *const state_names[STATE_COUNT] = { "current", "pending", "failed", "skipped" };

static const struct { const char *progress, *summary; } verbs[] = {
        [MIGRATE_APPLY] = { "Migrated", "Applied" },
        [MIGRATE_STATUS] = { "Checked", NULL },
        [MIGRATE_DRY_RUN] = { "Tried", "Dry run: would apply" },
        [MIGRATE_BASELINE] = { "Checked", "Recorded" },
};

static void migration_done(migration *m) {
        for (size_t i = 0; i < m->ended_count; i++) {
                free(m->run.outcomes[i].version);
                free(m->run.outcomes[i].error);
        }
        free(m->run.outcomes);
        migration_files_done(&m->run.list);
        migration_script_done(&m->run.baseline);
        selection_done(&m->chosen);
}

static state state_of(const migration *m, size_t index) {
        const migration_outcome *o = &m->run.outcomes[index];
        if (index >= m->ended_count)
                return STATE_SKIPPED;
        return o->has_failed ? STATE_FAILED : o->present_count < m->run.list.count ? STATE_PENDING : STATE_CURRENT;
}

static const char *name_of(const migration *m, size_t index) {
        const char *name = m->chosen.databases[index].name;
        return name[0] != '\0' ? name : "default";
}

static void put_text(rq_buf *row, const char *text) {
        if (text != NULL)
                cell_put_text(row, text);
        else
                cell_put(row, NULL);
}

static void put_number(rq_buf *row, size_t number, bool is_known) {
        if (is_known)
                (void) rq_buf_printf(row, ",%zu", number);
        else
                cell_put(row, NULL);
}

#define COLUMNS "\"database\",\"state\",\"version\",\"pending\""

static void show_databases(control *c, const migration *m, bool is_json) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        const migration_files *list = &m->run.list;
        (void) rq_buf_append_text(&row, "[");
        for (size_t i = 0; i < m->chosen.count; i++) {
                const migration_outcome *o = &m->run.outcomes[i];
                const char *version = o->present_count > 0 ? list->files[o->present_count - 1].record.version : NULL;
                put_text(&row, name_of(m, i));
                put_text(&row, state_names[state_of(m, i)]);
                put_text(&row, o->version ?: version);
                put_number(&row, list->count - o->present_count, o->is_known && o->version == NULL);
                if (is_json) {
                        put_number(&row, o->applied_count, true);
                        put_text(&row, o->file != NULL ? o->file->record.name : NULL);
                        put_number(&row, o->line, o->line > 0);
                        put_text(&row, o->error);
                        put_text(&row, o->code != ERROR_NONE ? error_code_name(o->code) : NULL);
                }
                row_end(&rows, &row);
        }
        table_show(c, is_json ? "[" COLUMNS ",\"applied\",\"file\",\"line\",\"error\",\"code\"]" : "[" COLUMNS "]",
                   rq_buf_bytes(&rows));
}

static void show_failure(control *c, const char *database, const migration_outcome *o) {
        char line[24] = "";
        if (o->line > 0)
                (void) snprintf(line, sizeof line, ":%zu", o->line);
        session_error_with_code(&c->s, o->code, "database %s: %s%s%s%s", database,
                                o->file != NULL ? o->file->record.name : "", line, o->file != NULL ? ": " : "",
                                o->error ?: "out of memory");
}

static void show_summary(control *c, const migration *m) {
        size_t counts[STATE_COUNT] = {0}, file_count = 0, changed_count = 0;
        for (size_t i = 0; i < m->chosen.count; i++) {
                counts[state_of(m, i)]++;
                file_count += m->run.outcomes[i].applied_count;
                changed_count += m->run.outcomes[i].applied_count > 0;
        }
        if (verbs[m->run.mode].summary != NULL)
                control_done(c, "%s %zu migration%s in %zu database%s.", verbs[m->run.mode].summary, file_count,
                             file_count == 1 ? "" : "s", changed_count, changed_count == 1 ? "" : "s");
        (void) fprintf(c->s.out, "Databases: %zu at version %s", counts[STATE_CURRENT],
                       m->run.list.files[m->run.list.count - 1].record.version);
        for (state s = STATE_PENDING; s < STATE_COUNT; s++)
                if (counts[s] > 0)
                        (void) fprintf(c->s.out, ", %zu %s", counts[s], state_names[s]);
        (void) fputs(".\n", c->s.out);
}

static void report(control *c, const migration *m) {
        const bool is_json = c->s.style.form == ROWS_JSON;
        if (is_json || m->run.mode == MIGRATE_STATUS)
                show_databases(c, m, is_json);
        for (size_t i = 0; i < m->ended_count; i++)
                if (m->run.outcomes[i].has_failed)
                        show_failure(c, name_of(m, i), &m->run.outcomes[i]);
        if (m->ended_count < m->chosen.count)
                session_error(&c->s, "stopped before %s: %s. Run the command again to continue",
                              name_of(m, m->ended_count), http_cancelled ? "cancelled" : "the cluster is unavailable");
        if (!is_json)
                show_summary(c, m);
}

static bool prepare_baseline(control *c, migration_run *run) {
        char version[MIGRATION_VERSION_BYTES];
        if (migration_version_read(c->migrate.baseline, version))
                run->baseline_count = migration_files_find(&run->list, rq_bytes_text(version));
        if (run->baseline_count == 0)
                session_error(&c->s, "--baseline %s: no file has this number", c->migrate.baseline);
        for (size_t i = 0; i < run->baseline_count && !c->s.failed; i++)
                if (migration_script_record(&run->baseline, &run->list.files[i].record) < 0)
                        session_error(&c->s, "out of memory");
        return !c->s.failed;
}

void control_migrate(control *c, int count, char **words) {
        RQ_CLEANUP(migration_done) migration m = { .run.mode = c->migrate.mode };
        (void) count;
        c->fleet.patience_us = c->wait_us;
        if (!migration_files_read(&c->s, words[1], &m.run.list) ||
            (m.run.mode == MIGRATE_BASELINE && !prepare_baseline(c, &m.run)) ||
            !selection_read(&c->s, c->fleet.patterns, c->fleet.patience_us, &m.chosen))
                return;
        m.run.outcomes = calloc(m.chosen.count, sizeof *m.run.outcomes);
        if (m.run.outcomes == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        m.ended_count = fleet_run(&c->s, &c->fleet, &m.chosen, verbs[m.run.mode].progress, migration_job_run, &m.run);
        report(c, &m);
}
