/* rqctl migrate: the command and its report. */
#include "base/cleanup.h"
#include "client/session/target.h"
#include "migrate/migration_job.h"
#include "task/documents.h"
#include "task/tasks.h"

typedef struct migration {
        migration_run run;
        selection chosen;
        target_database target; /* without --databases */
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
        free(m->run.is_needed);
        selection_done(&m->chosen);
}

static state state_of(const migration *m, size_t index) {
        const migration_outcome *o = &m->run.outcomes[index];
        if (index >= m->ended_count)
                return STATE_SKIPPED;
        return o->has_failed ? STATE_FAILED : o->pending_count > 0 ? STATE_PENDING : STATE_CURRENT;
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
        (void) rq_buf_append_text(&row, "[");
        for (size_t i = 0; i < m->chosen.count; i++) {
                const migration_outcome *o = &m->run.outcomes[i];
                put_text(&row, name_of(m, i));
                put_text(&row, state_names[state_of(m, i)]);
                put_text(&row, o->version);
                put_number(&row, o->pending_count, o->is_known);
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

static void show_refused_files(control *c, const migration_run *run) {
        for (size_t i = 0; i < run->list.count; i++) {
                const migration_file *file = &run->list.files[i];
                char line[24] = "";
                if (file->text.line > 0)
                        (void) snprintf(line, sizeof line, ":%zu", file->text.line);
                if (run->is_needed[i] && file->text.problem != NULL)
                        session_error(&c->s, "%s%s: %s", file->record.name, line, file->text.problem);
        }
}

static const char *last_version(const migration_files *list) {
        size_t i = list->count - 1;
        while (i > 0 && (list->files[i].is_excluded || migration_file_repeats(&list->files[i])))
                i--;
        return list->files[i].record.version;
}

static void show_summary(control *c, const migration *m) {
        const char *verb = verbs[m->run.options->mode].summary;
        size_t counts[STATE_COUNT] = {0}, file_count = 0, changed_count = 0;
        for (size_t i = 0; i < m->chosen.count; i++) {
                counts[state_of(m, i)]++;
                file_count += m->run.outcomes[i].applied_count;
                changed_count += m->run.outcomes[i].applied_count > 0;
        }
        if (verb != NULL)
                control_done(c, "%s %zu migration%s in %zu database%s.%s", verb, file_count, file_count == 1 ? "" : "s",
                             changed_count, changed_count == 1 ? "" : "s", m->target.note);
        (void) fprintf(c->s.out, "Databases: %zu at version %s", counts[STATE_CURRENT], last_version(&m->run.list));
        for (state s = STATE_PENDING; s < STATE_COUNT; s++)
                if (counts[s] > 0)
                        (void) fprintf(c->s.out, ", %zu %s", counts[s], state_names[s]);
        (void) fputs(".\n", c->s.out);
}

static void report(control *c, const migration *m) {
        const bool is_json = c->s.style.form == ROWS_JSON;
        if (is_json || m->run.options->mode == MIGRATE_STATUS)
                show_databases(c, m, is_json);
        show_refused_files(c, &m->run);
        for (size_t i = 0; i < m->ended_count; i++)
                if (m->run.outcomes[i].has_failed && !m->run.outcomes[i].lacks_refused_file)
                        show_failure(c, name_of(m, i), &m->run.outcomes[i]);
        if (m->ended_count < m->chosen.count)
                session_error(&c->s, "stopped before %s: %s. Run the command again to continue",
                              name_of(m, m->ended_count), http_cancelled ? "cancelled" : "the cluster is unavailable");
        if (!is_json)
                show_summary(c, m);
}

static bool find_baseline(control *c, migration_run *run) {
        const char *baseline = run->options->baseline;
        if (baseline == NULL || strcmp(baseline, "none") == 0)
                return true;
        run->baseline_count = migration_files_find(&run->list, baseline);
        if (run->baseline_count == 0)
                session_error(&c->s, "--baseline %s: no file has this number", baseline);
        return run->baseline_count > 0;
}

void control_migrate(control *c, int count, char **words) {
        RQ_CLEANUP(migration_done) migration m = {
                .run = { .options = &c->migrate, .directory = words[1], .is_forced = c->databases.force } };
        (void) count;
        c->fleet.patience_us = c->wait_us;
        if (!migration_files_read(&c->s, words[1], &c->migrate, &m.run.list) || !find_baseline(c, &m.run) ||
            !selection_read(&c->s, c->fleet.patterns, c->fleet.patience_us, &m.chosen))
                return;
        m.run.ignores_keys = settings_have(&c->databases.settings, DB_SETTING_FOREIGN_KEYS);
        m.run.is_single = m.chosen.count == 1;
        m.run.is_needed = calloc(m.run.list.count, sizeof *m.run.is_needed);
        m.run.outcomes = calloc(m.chosen.count, sizeof *m.run.outcomes);
        if (m.run.is_needed == NULL || m.run.outcomes == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        if (c->fleet.patterns == NULL)
                m.target = target_database_find(&c->s);
        m.ended_count = fleet_run(&c->s, &c->fleet, &m.chosen, verbs[c->migrate.mode].progress, migration_job_run,
                                  &m.run);
        report(c, &m);
}
