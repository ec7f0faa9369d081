/* rqctl database restore: returns one database, or many, to a past state.
 *
 * For many, or before a migration, it first finds the state of each database, then asks, and then restores them one by
 * one. A database that fails doesn't stop the others. */
#include <inttypes.h>
#include <stdlib.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/duration.h"
#include "client/sql/moments.h"
#include "history/migration_point.h"
#include "history/summary.h"
#include "task/reply.h"
#include "task/tasks.h"

enum { PATH_BYTES = 320, QUESTION_BYTES = 160 };

#define TIMEOUT "24h" /* a past state is loaded through the log, which can take longer than the node's default */

/* --- one database --------------------------------------------------------------------------------- */

static void report_restore(control *c, const char *name, const json_value *result) {
        const uint64_t previous = document_number(json_member(result, "previous"));
        control_done(c, "Restored the database %s to its state after request %" PRIu64 ".", name,
                     document_number(json_member(result, "as_of")));
        if (!document_is_true(json_member(result, "exact")))
                control_done(c, "That is earlier than requested: the node's history lacks the exact state.");
        if (previous == 0)
                control_done(c, "The history may not have kept the replaced state, so only a backup can reverse this.");
        else
                control_done(c, "To reverse this: rqctl database restore %s --as-of %" PRIu64, name, previous);
}

static void restore_one(control *c) {
        RQ_CLEANUP(reply_done) reply r = {0};
        const char *name = c->s.http.database.name;
        char path[PATH_BYTES];
        if (!control_agreed(c, "database restore", "Replace its content with that past state? All later writes are "
                                                   "undone.") || !moment_enter(&c->s, c->as_of)) {
                c->s.failed = true;
                return;
        }
        (void) snprintf(path, sizeof path, "db/restore?timeout=%.32s%s", c->s.timeout ?: TIMEOUT,
                        c->databases.force ? "&force" : "");
        const http_request request = { .method = "POST", .path = rq_bytes_text(path), .activity = "Restoring",
                                       .endless = true };
        http_send(&c->s.http, &request, &r.answer);
        if (reply_read(c, &request, &r) && reply_needs_words(c, &r))
                report_restore(c, name, r.root);
        else if (r.root == NULL && reply_is_in_doubt(&r))
                session_error(&c->s, "rqctl --database %s history shows a restore as a load. To reverse it, restore as "
                              "of the request before it", name);
}

/* --- many databases ------------------------------------------------------------------------------- */

typedef enum state { STATE_PENDING, STATE_RESTORED, STATE_UNCHANGED, STATE_FAILED, STATE_UNKNOWN, STATE_COUNT } state;

static const char *const state_names[STATE_COUNT] = { "pending", "restored", "unchanged", "failed", "unknown" };

typedef struct outcome {
        state state;
        uint64_t as_of, previous; /* 0: not known */
        bool is_inexact;
        fleet_error error;
} outcome;

typedef struct restore {
        const control *c;
        selection chosen;
        outcome *outcomes;
        char as_of[MOMENT_BYTES]; /* for all databases, escaped; "": each has its own */
} restore;

static void restore_done(restore *r) {
        selection_done(&r->chosen);
        free(r->outcomes);
}

/* A time before now would be another one for each database. */
static bool fix_moment(control *c, restore *r) {
        char utc[TIME_TEXT_BYTES];
        struct timespec now;
        struct tm fields;
        int64_t ns = 0;
        const bool is_relative = c->as_of[0] == '-' && rq_duration_parse(rq_bytes_text(c->as_of), &ns) == RQ_OK;
        (void) clock_gettime(CLOCK_REALTIME, &now);
        const int64_t us = now.tv_sec * INT64_C(1000000) + (now.tv_nsec + ns) / 1000;
        const time_t seconds = us / 1000000;
        const size_t size = strftime(utc, sizeof utc, "%Y-%m-%dT%H:%M:%S", gmtime_r(&seconds, &fields));
        (void) snprintf(utc + size, sizeof utc - size, ".%06dZ", (int) (us % 1000000));
        if (!moment_enter(&c->s, is_relative ? utc : c->as_of))
                return false;
        (void) snprintf(r->as_of, sizeof r->as_of, "%s", strchr(c->s.http.view, '=') + 1);
        c->s.http.view[0] = '\0';
        return true;
}

static bool find_moment(fleet_job *job, const restore *all, outcome *o) {
        RQ_CLEANUP(reply_done) reply r = {0};
        char path[PATH_BYTES];
        (void) snprintf(path, sizeof path, "db/query?q=SELECT+1&as_of=%s%s", all->as_of,
                        all->c->databases.force ? "&complete=false" : "");
        if (job_get(job, rq_bytes_text(path), &r.answer) &&
            answer_tree_read(&r.tree, &r.answer.body, JSON_NO_BLOBS, &r.root) == RQ_OK)
                o->as_of = document_number(document_find(r.root, "as_of.index"));
        return r.answer.status == 200 && fleet_check(job, r.root);
}

static void find_state(fleet_job *job, void *arg) {
        const restore *r = arg;
        outcome *o = &r->outcomes[job->index];
        const char *migration = r->c->databases.before_migration;
        const bool is_found = migration != NULL ? migration_point_find(job, migration, &o->as_of)
                                                : find_moment(job, r, o);
        o->state = !is_found ? STATE_FAILED : migration != NULL && o->as_of == 0 ? STATE_UNCHANGED : STATE_PENDING;
        o->error = job->error;
}

/* A restore that may have happened is not repeated: that would discard the writes since, and hide the way back. */
static void restore_state(fleet_job *job, void *arg) {
        RQ_CLEANUP(reply_done) reply response = {0};
        const restore *r = arg;
        outcome *o = &r->outcomes[job->index];
        char path[PATH_BYTES], index[MOMENT_BYTES];
        if (o->state != STATE_PENDING)
                return;
        (void) snprintf(index, sizeof index, "%" PRIu64, o->as_of);
        (void) snprintf(path, sizeof path, "db/restore?as_of=%s%s", r->as_of[0] != '\0' ? r->as_of : index,
                        r->c->databases.force ? "&force" : "");
        const http_request request = { .method = "POST", .path = rq_bytes_text(path), .endless = true };
        do
                http_answer_done(&response.answer);
        while (!fleet_send(job, request, TIMEOUT, &response.answer) && !job->error.is_uncertain && fleet_retry(job));
        if (response.answer.status == 200 &&
            answer_tree_read(&response.tree, &response.answer.body, JSON_NO_BLOBS, &response.root) != RQ_OK)
                job->error = (fleet_error) { .text = "the response is not the expected JSON", .is_uncertain = true };
        o->error = job->error;
        o->state = response.root != NULL ? STATE_RESTORED : job->error.is_uncertain ? STATE_UNKNOWN : STATE_FAILED;
        if (response.root == NULL)
                return;
        o->as_of = number_of(response.root, "as_of");
        o->previous = number_of(response.root, "previous");
        o->is_inexact = !document_is_true(json_member(response.root, "exact"));
}

static size_t count_of(const restore *r, state wanted) {
        size_t count = 0;
        for (size_t i = 0; i < r->chosen.count; i++)
                count += r->outcomes[i].state == wanted;
        return count;
}

static void put_index(rq_buf *row, uint64_t index) {
        if (index != 0)
                (void) rq_buf_printf(row, ",%" PRIu64, index);
        else
                cell_put(row, NULL);
}

static void show_databases(control *c, const restore *r) {
        RQ_CLEANUP(rq_buf_done) rq_buf rows = {0}, row = {0};
        const bool is_json = c->s.style.form == ROWS_JSON;
        row_end(&rows, &row);
        for (size_t i = 0; i < r->chosen.count; i++) {
                const outcome *o = &r->outcomes[i];
                cell_put_text(&row, r->chosen.databases[i].name);
                cell_put_text(&row, state_names[o->state]);
                put_index(&row, o->as_of);
                put_index(&row, o->previous);
                if (is_json && o->error.text[0] == '\0') {
                        (void) rq_buf_append_text(&row, ",null,null");
                } else if (is_json) {
                        cell_put_text(&row, o->error.text);
                        cell_put_text(&row, o->error.code != ERROR_NONE ? error_code_name(o->error.code) : "");
                }
                row_end(&rows, &row);
        }
        table_show(c, is_json ? "[\"database\",\"state\",\"as_of\",\"previous\",\"error\",\"code\"]"
                              : "[\"database\",\"state\",\"as_of\",\"previous\"]", rq_buf_bytes(&rows));
        for (size_t i = 0; i < r->chosen.count; i++) {
                const outcome *o = &r->outcomes[i];
                const char *name = r->chosen.databases[i].name;
                if (o->error.text[0] != '\0')
                        session_error_with_code(&c->s, o->error.code, "database %s: %s%s", name, o->error.text,
                                                o->state == STATE_UNKNOWN ? ". If it was restored, rqctl history shows "
                                                                            "a load" : "");
                if (o->is_inexact)
                        session_warning(&c->s, "database %s: the history lacks the exact state, so it has an earlier "
                                        "one", name);
                if (o->state == STATE_RESTORED && o->previous == 0)
                        session_warning(&c->s, "database %s: only a backup can reverse this restore", name);
        }
}

static void report(control *c, const restore *r) {
        const char *before = "Databases:";
        show_databases(c, r);
        if (count_of(r, STATE_PENDING) > 0 && !c->dry_run)
                session_error(&c->s, "the pending databases were not restored: %s",
                              http_cancelled ? "cancelled" : "the cluster is unavailable");
        if (count_of(r, STATE_UNCHANGED) == r->chosen.count)
                session_error_with_code(&c->s, ERROR_NOT_FOUND, "nothing was restored: no database has the migration "
                                        "%s. rqctl migrate --status shows their versions",
                                        c->databases.before_migration);
        if (c->s.style.form == ROWS_JSON)
                return;
        for (state s = 0; s < STATE_COUNT; s++)
                if (count_of(r, s) > 0)
                        (void) fprintf(c->s.out, "%s %zu %s", RQ_TAKE(before, ","), count_of(r, s), state_names[s]);
        (void) fputs(".\n", c->s.out);
        if (count_of(r, STATE_RESTORED) > 0)
                control_done(c, "To reverse a restore: rqctl database restore NAME --as-of PREVIOUS");
}

static bool is_agreed(control *c, const restore *r) {
        char question[QUESTION_BYTES];
        const size_t count = count_of(r, STATE_PENDING);
        if (!c->yes && c->s.style.form != ROWS_JSON)
                show_databases(c, r);
        (void) snprintf(question, sizeof question, "Return %zu database%s to that past state? All later writes in %s "
                        "are discarded.", count, count == 1 ? "" : "s", count == 1 ? "it" : "them");
        return control_agreed(c, "database restore", question);
}

static void restore_many(control *c) {
        RQ_CLEANUP(restore_done) restore r = { .c = c };
        if ((c->as_of != NULL && !fix_moment(c, &r)) || !selection_read(&c->s, c->fleet.patterns, 0, &r.chosen))
                return;
        r.outcomes = calloc(r.chosen.count, sizeof *r.outcomes);
        if (r.outcomes == NULL) {
                session_error(&c->s, "out of memory");
                return;
        }
        if (fleet_run(&c->s, &c->fleet, &r.chosen, "Checked", find_state, &r) < r.chosen.count || http_cancelled) {
                session_error(&c->s, "nothing was restored: %s",
                              http_cancelled ? "cancelled" : "the cluster is unavailable");
                return;
        }
        const bool has_work = !c->dry_run && count_of(&r, STATE_PENDING) > 0;
        if (has_work && !is_agreed(c, &r)) {
                c->s.failed = true;
                return;
        }
        if (has_work)
                (void) fleet_run(&c->s, &c->fleet, &r.chosen, "Restored", restore_state, &r);
        report(c, &r);
}

void control_database_restore(control *c, int count, char **words) {
        if (count > 1 && !database_choice_read(rq_bytes_text(words[1]), &c->s.http.database))
                session_error(&c->s, "%s: " DATABASE_CHOICE_RULE, words[1]);
        else if (count > 1 && c->as_of != NULL && !c->dry_run)
                restore_one(c);
        else
                restore_many(c);
}
