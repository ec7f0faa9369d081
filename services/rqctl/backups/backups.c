/* rqctl backups, backups now and backups verify. */
#include <inttypes.h>

#include "backups/job.h"
#include "backups/tasks.h"
#include "base/cleanup.h"
#include "status/disk_use.h"

enum { FULLS_SHOWN_MAX = 10 };

const char *control_misused_backups_option(const control *c, control_run run) {
        const restore_choice *r = &c->restore;
        if (run == control_backups_now && c->from != NULL)
                return "backups now takes no --from: a node backs up to the destination in its own configuration";
        if (run != control_backups_restore && run != control_backups_verify && run != control_backups)
                return NULL;
        if (c->to != NULL)
                return "backups takes no --to. Pass --to-time TIME for a time, or --as NEW for another name";
        if (r->latest + (r->to_time != NULL) + (r->to_index != NULL) + (r->object != NULL) > 1)
                return "pass only one of --to-time, --to-index and --object";
        if (r->cluster != NULL && r->cluster[0] == '\0')
                return "--cluster takes an ID from rqctl backups";
        return r->cluster != NULL && r->object != NULL ? "pass only one of --cluster and --object" : NULL;
}

/* Runs the task. Returns whether the caller is to describe the result; otherwise an error or the JSON was printed. */
static bool run(backup_job *j, const char *task) {
        job_read_status(j);
        if (!job_run(j, task))
                return false;
        if (j->c->s.style.form == ROWS_JSON)
                control_put_json(j->c, rq_buf_bytes(&j->json));
        return j->c->s.style.form != ROWS_JSON;
}

static const char *local_time(const json_value *object, const char *member, char text[static TIME_TEXT_BYTES]) {
        time_text time;
        (void) snprintf(text, TIME_TEXT_BYTES, "%.*s", TEXT_OF(document_text(object, member)));
        return time_text_read(text, &time) ? time_text_write_local((int64_t) (time.us / 1000000), text) : text;
}

static void show_fulls(control *c, const json_value *first) {
        char time[TIME_TEXT_BYTES], size[SIZE_TEXT_BYTES];
        size_t left = 0;
        for (const json_value *f = first; f != NULL; f = f->next)
                left++;
        if (left == 0)
                control_done(c, "  Full:       none");
        if (left > FULLS_SHOWN_MAX)
                control_done(c, "  Full:       %zu older ones, since %s (--json lists all)", left - FULLS_SHOWN_MAX,
                             local_time(first, "time", time));
        for (const json_value *f = first; f != NULL; f = f->next)
                if (left-- <= FULLS_SHOWN_MAX)
                        control_done(c, "  %-11s %s  %.*s  %s",
                                     document_is_true(json_member(f, "partial")) ? "Partial:" : "Full:",
                                     local_time(f, "time", time), TEXT_OF(document_text(f, "object")),
                                     size_text(document_number(json_member(f, "bytes")), size));
}

static void show_cluster(const backup_job *j, const json_value *cluster) {
        char from[TIME_TEXT_BYTES], to[TIME_TEXT_BYTES];
        control_done(j->c, "Cluster %.*s%s", TEXT_OF(document_text(cluster, "id")),
                     document_is(json_member(cluster, "id"), j->cluster) ? " (this cluster)" : "");
        control_done(j->c, "  Databases:  %.*s", TEXT_OF(document_text(cluster, "databases")));
        for (const json_value *r = document_first(cluster, "continuous"); r != NULL; r = r->next)
                control_done(j->c, "  Continuous: %s to %s, entries %" PRIu64 " to %" PRIu64 "%s",
                             local_time(r, "from", from), local_time(r, "to", to),
                             document_number(json_member(r, "first_index")),
                             document_number(json_member(r, "last_index")),
                             document_is_true(json_member(r, "readable")) ? "" : " (needs another encryption setting)");
        show_fulls(j->c, document_first(cluster, "full"));
}

void control_backups(control *c, int count, char **words) {
        RQ_CLEANUP(job_done) backup_job j = { .c = c, .fd = -1 };
        (void) count, (void) words;
        if (!run(&j, "list"))
                return;
        const json_value *first = document_first(j.result, "clusters");
        control_done(c, "%s %.*s", first != NULL ? "Backups in" : "There are no backups yet in",
                     TEXT_OF(document_text(j.result, "destination")));
        for (const json_value *cluster = first; cluster != NULL; cluster = cluster->next)
                show_cluster(&j, cluster);
}

void control_backups_now(control *c, int count, char **words) {
        RQ_CLEANUP(job_done) backup_job j = { .c = c, .fd = -1 };
        char size[SIZE_TEXT_BYTES];
        (void) count, (void) words;
        (void) job_mark_log(&j, false); /* so that the status names a living leader */
        if (run(&j, "now"))
                control_done(c, "Backed up all databases to %.*s (%s)%s.",
                             TEXT_OF(document_text(j.result, "destination")), size_text(job_number(&j, "bytes"), size),
                             json_member(j.result, "full") != NULL ? ", and verified the backup" : "");
}

void control_backups_verify(control *c, int count, char **words) {
        RQ_CLEANUP(job_done) backup_job j = { .c = c, .fd = -1 };
        char time[TIME_TEXT_BYTES];
        (void) count, (void) words;
        (void) job_mark_log(&j, false);
        if (!run(&j, "verify"))
                return;
        const json_value *full = json_member(j.result, "full"), *continuous = json_member(j.result, "continuous");
        if (full != NULL)
                control_done(c, "Verified the full backup %.*s of %s%s. Databases: %.*s",
                             TEXT_OF(document_text(full, "object")), job_time(&j, "full.time_us", time),
                             document_is_true(json_member(full, "has_digest")) ? "" : ", which has no content digest",
                             TEXT_OF(document_text(full, "databases")));
        if (continuous != NULL)
                control_done(c, "Verified the continuous backup up to %s (entry %" PRIu64 "). Databases: %.*s",
                             job_time(&j, "continuous.time_us", time), job_number(&j, "continuous.index"),
                             TEXT_OF(document_text(continuous, "databases")));
        control_done(c, "Verification passed.");
}
