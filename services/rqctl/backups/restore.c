/* rqctl backups restore: extracts one database from the automatic backups, asks, and loads it into the cluster. */
#include <inttypes.h>
#include <stdlib.h>
#include <unistd.h>

#include "archive/loading.h"
#include "backups/job.h"
#include "backups/tasks.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "client/session/other_databases.h"

enum { SENTENCE_BYTES = 256 };

typedef struct restore {
        backup_job job;
        loading loading;
        const char *source, *target; /* names in the backup, and in the cluster */
        uint64_t time_us, index;     /* of --to-time and --to-index; 0: not given */
} restore;

static void restore_done(restore *r) {
        job_done(&r->job);
        loading_done(&r->loading);
}

/* --- before anything is extracted. Each returns false after a message. -------------------------- */

/* As --as-of reads it. */
static bool read_time(const char *text, uint64_t *ret_us) {
        char utc[TIME_TEXT_BYTES];
        time_text time;
        int64_t ns = 0;
        if (text[0] == '-' && rq_duration_parse(rq_bytes_text(text), &ns) == RQ_OK) {
                const uint64_t now_us = rq_clock_wall_us(), ago_us = (uint64_t) -(ns / 1000);
                *ret_us = ago_us < now_us ? now_us - ago_us : 1;
                return true;
        }
        if (!time_text_read(time_text_from_local(text, utc) ? utc : text, &time) || !time.has_clock)
                return false;
        *ret_us = time.us ?: 1;
        return true;
}

static bool read_arguments(restore *r) {
        control *c = r->job.c;
        const char *time = c->restore.to_time, *index = c->restore.to_index;
        char text[TIME_TEXT_BYTES];
        database_choice choice;
        const char *bad_name = !database_choice_read(rq_bytes_text(r->source), &choice)   ? r->source
                               : !database_choice_read(rq_bytes_text(r->target), &choice) ? r->target
                                                                                          : NULL;
        r->index = index != NULL && index[strspn(index, "0123456789")] == '\0' ? strtoull(index, NULL, 10) : 0;
        if (bad_name != NULL)
                session_usage_error(&c->s, "%s: " DATABASE_CHOICE_RULE, bad_name);
        else if (time != NULL && !read_time(time, &r->time_us))
                session_usage_error(&c->s, "--to-time takes a local time (16:05 or 2026-12-20 16:05), a time before "
                                    "now (-10m, -48h), or a time with a zone (2026-12-20T16:05:00Z), not \"%s\". For a "
                                    "request number, pass --to-index", time);
        else if (r->time_us > rq_clock_wall_us())
                session_usage_error(&c->s, "--to-time %s is in the future. For the newest state, leave it out",
                                    time_text_write_local((int64_t) (r->time_us / 1000000), text));
        else if (index != NULL && (r->index == 0 || r->index > INT64_MAX))
                session_usage_error(&c->s, "--to-index takes a log index or request number, not \"%s\"", index);
        else
                return true;
        c->is_misused = true;
        return false;
}

static bool check_target(restore *r) {
        control *c = r->job.c;
        if (!loading_list_existing(&r->loading))
                return false;
        if (loading_find_existing(&r->loading, r->target) == NULL)
                return true;
        if (c->restore.as == NULL)
                return isatty(STDIN_FILENO) || control_agreed(c, "backups restore", ""); /* fails before the work */
        session_error(&c->s, "nothing was restored: the database \"%s\" already exists. Choose another name for --as, "
                      "or first run rqctl database drop %s", r->target, r->target);
        return false;
}

static bool may_restore(restore *r) {
        session *s = &r->job.c->s;
        if (!user_lacks_permission(s, "all", false))
                return true;
        session_error(s, "nothing was restored: the backups hold all databases, so only an administrator, with the "
                         "permission all, can restore from them. An owner can use rqctl undo, or database restore");
        return false;
}

static void suggest_undrop(const restore *r) {
        for (const json_value *d = document_first(r->loading.existing.root, "dropped"); d != NULL; d = d->next)
                if (document_is(json_member(d, "name"), r->source) &&
                    loading_find_existing(&r->loading, r->source) == NULL) {
                        (void) fprintf(stderr, "Hint: %s was dropped. rqctl database undrop %s brings it back with its "
                                       "grants. The backup has it only with a --to-time before the drop\n", r->source,
                                       r->source);
                        return;
                }
}

/* --- the restore ------------------------------------------------------------------------------- */

static database_settings settings_of(const json_value *object) {
        database_settings settings = {0};
        for (setting_id id = 0; id < DB_SETTING_COUNT; id++)
                if (json_member(object, setting_table[id].name) != NULL)
                        settings_set(&settings, id, document_number(json_member(object, setting_table[id].name)));
        return settings;
}

static bool extract(restore *r) {
        backup_job *j = &r->job;
        archive_file *file = &r->loading.file;
        rq_err built = body_put_text(&j->request, "database", r->source);
        if (built >= 0 && (r->time_us != 0 || r->index != 0))
                built = rq_buf_printf(&j->request, ",\"%s\":%" PRIu64, r->time_us != 0 ? "time_us" : "index",
                                      r->time_us ?: r->index);
        if (built < 0)
                session_error(&j->c->s, "out of memory");
        if (built < 0 || !job_run(j, "extract")) {
                suggest_undrop(r);
                return false;
        }
        if (lseek(j->fd, 0, SEEK_END) != (off_t) job_number(j, "bytes"))
                session_error(&j->c->s, "nothing was restored: the database arrived with another size. Check that the "
                                        "node's login shell prints nothing");
        else if (lseek(j->fd, 0, SEEK_SET) < 0 || !archive_file_take(file, RQ_TAKE(j->fd, -1)))
                session_error(&j->c->s, "nothing was restored: cannot read the extracted database: %s",
                              file->scan.problem);
        return !j->c->s.failed;
}

static bool is_own(const restore *r) { return document_is(json_member(r->job.result, "cluster"), r->job.cluster); }

/* The name may have passed to another tenant, whose grants stay. */
static void warn_of_reused_name(const restore *r, const json_value *existing) {
        char text[TIME_TEXT_BYTES];
        time_text created;
        (void) snprintf(text, sizeof text, "%.*s", TEXT_OF(document_text(existing, "created")));
        if (is_own(r) && time_text_read(text, &created) && created.us > job_number(&r->job, "time_us"))
                session_warning(&r->job.c->s, "the database \"%s\" was created after this state, which may be another "
                                "tenant's. Its present grants will apply to the restored data. To restore a copy "
                                "without grants, pass --as", r->target);
}

static bool is_agreed(const restore *r) {
        const backup_job *j = &r->job;
        char time[TIME_TEXT_BYTES], origin[SENTENCE_BYTES] = "", undo[SENTENCE_BYTES], question[4 * SENTENCE_BYTES];
        if (!is_own(r))
                (void) snprintf(origin, sizeof origin, " in cluster %.*s",
                                TEXT_OF(document_text(j->result, "cluster")));
        if (j->is_continuous)
                (void) snprintf(undo, sizeof undo, "You can undo this with another restore");
        else
                (void) snprintf(undo, sizeof undo, "The backups cannot undo this: to keep the current data, first run "
                                "rqctl --database %s backup FILE", r->target);
        (void) snprintf(question, sizeof question, "Replace the database %s with its state of %s%s? All later writes "
                        "are discarded. %s.", r->target, job_time(j, "time_us", time), origin, undo);
        return control_agreed(j->c, "backups restore", question) && !http_cancelled;
}

/* An existing database keeps its settings. The load lifts its size limit, so that is set again. */
static void describe_target(const restore *r, const json_value *existing, archive_database *d) {
        const uint64_t limit = document_number(json_member(existing, "size_limit"));
        (void) snprintf(d->name, sizeof d->name, "%s", r->target);
        d->is_namespace = document_is_true(json_member(r->job.result, "namespace"));
        d->settings = existing == NULL ? settings_of(json_member(r->job.result, "settings")) : (database_settings) {0};
        if (limit != 0)
                settings_set(&d->settings, DB_SETTING_SIZE_LIMIT, limit);
}

static void report_as_json(const restore *r, bool is_new, uint64_t previous) {
        const backup_job *j = &r->job;
        const json_value *rows = json_member(j->result, "rows");
        char time[TIME_TEXT_BYTES];
        (void) job_time(j, "time_us", time);
        time[strcspn(time, " ")] = 'T';
        (void) fprintf(j->c->s.out, "{\"database\":\"%s\",\"created\":%s,\"time\":\"%s\",\"index\":%" PRIu64
                       ",\"tables\":%" PRIu64, r->target, is_new ? "true" : "false", time, job_number(j, "index"),
                       job_number(j, "tables"));
        if (rows != NULL && rows->kind == JSON_NUMBER)
                (void) fprintf(j->c->s.out, ",\"rows\":%" PRIu64, job_number(j, "rows"));
        if (previous != 0)
                (void) fprintf(j->c->s.out, ",\"previous_index\":%" PRIu64, previous);
        (void) fputs("}\n", j->c->s.out);
}

static void report(const restore *r, const archive_database *d, bool is_new) {
        const backup_job *j = &r->job;
        const json_value *rows = json_member(j->result, "rows");
        /* Writes continue during the upload, so only the entry before the load has them all. */
        const uint64_t tables = job_number(j, "tables"),
                       previous = !is_new && j->is_continuous && r->loading.index > 0 ? r->loading.index - 1 : 0;
        char time[TIME_TEXT_BYTES], counted[SENTENCE_BYTES] = "";
        if (j->c->s.style.form == ROWS_JSON) {
                report_as_json(r, is_new, previous);
                return;
        }
        if (previous != 0)
                control_done(j->c, "To undo this: rqctl backups restore %s --to-index %" PRIu64, r->target, previous);
        else if (!is_new && j->is_continuous) /* a node of 0.6 doesn't report the load's index */
                control_done(j->c, "To undo this, restore %s again, with a --to-time just before this load. A node of "
                             "version 0.7 or later would report the exact point.", r->target);
        if (is_new && j->c->restore.as == NULL)
                control_done(j->c, "The database was created again, without its former grants. To give an owner's role "
                             "its rights, run: rqctl grant ROLE schema,past,branch,backup,load --database %s",
                             r->target);
        if (settings_get(&d->settings, DB_SETTING_READ_ONLY) != 0)
                control_done(j->c, "It is read-only until you run rqctl database read-only %s off.", r->target);
        if (rows != NULL && rows->kind == JSON_NUMBER)
                (void) snprintf(counted, sizeof counted, ", %" PRIu64 " row%s", document_number(rows),
                                document_number(rows) == 1 ? "" : "s");
        control_done(j->c, "Restored %s%s%s to its state of %s (entry %" PRIu64 "): %" PRIu64 " table%s%s.", r->source,
                     j->c->restore.as != NULL ? " as " : "", j->c->restore.as ?: "", job_time(j, "time_us", time),
                     job_number(j, "index"), tables, tables == 1 ? "" : "s", counted);
}

static bool load(restore *r) {
        loading *l = &r->loading;
        archive_database *d = &l->file.scan.content.databases[0];
        const json_value *existing = loading_find_existing(l, r->target);
        describe_target(r, existing, d);
        warn_of_reused_name(r, existing);
        if (existing != NULL && !is_agreed(r))
                return false;
        if ((!is_own(r) && !loading_pass_old_positions(l)) || !loading_load(l, d))
                return false;
        report(r, d, existing == NULL);
        return true;
}

void control_backups_restore(control *c, int count, char **words) {
        RQ_CLEANUP(restore_done) restore r = {
                .job = { .c = c, .fd = -1 }, .loading = { .control = c, .file.progress.is_quiet = true },
                .source = words[count - 1], .target = c->restore.as ?: words[count - 1],
        };
        if (!read_arguments(&r) || !may_restore(&r) || !job_mark_log(&r.job, true) || !check_target(&r)) {
                c->s.failed = true;
                return;
        }
        job_read_status(&r.job);
        if (r.job.cluster[0] == '\0')
                session_error(&c->s, "nothing was restored: cannot read the cluster's ID. Check rqctl status");
        else if (!extract(&r) || !check_target(&r) || !load(&r)) /* again: the extraction can take hours */
                c->s.failed = true;
}
