/* rqctl undo: finds the requests, shows the preview, asks, restores dropped tables, and reverts the rows. */
#include <stdlib.h>

#include "base/cleanup.h"
#include "client/sql/moments.h"
#include "history/summary.h"
#include "history/undo_report.h"
#include "task/reply.h"
#include "task/tasks.h"

enum { NUMBER_BYTES = 24 };

typedef struct undo {
        control *c;
        char from[NUMBER_BYTES], to[NUMBER_BYTES];
        dropped_tables dropped;
        undo_report report;
        reply summary, preview, second_preview, result;
} undo;

static void undo_done(undo *u) {
        dropped_tables_done(&u->dropped);
        reply_done(&u->summary);
        reply_done(&u->preview);
        reply_done(&u->second_preview);
        reply_done(&u->result);
}

static bool is_json(const undo *u) { return u->c->s.style.form == ROWS_JSON; }

/* --- whether there is anything to undo ------------------------------------------------------------ */

static bool is_request_number(const char *text) {
        return text != NULL && text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
}

/* named: the argument of undo, or NULL. */
static void report_no_changes(control *c, const char *named) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *status = NULL;
        const bool is_index = is_request_number(named);
        if (is_index)
                (void) document_ask(&c->s.http, "GET", "status", &answer, &tree, &status);
        const unsigned long long first = is_index ? strtoull(named, NULL, 10) : 0,
                                 applied = document_number(document_find(status, "store.applied_index"));
        if (applied > 0 && first > applied)
                session_error_with_code(&c->s, ERROR_NOT_FOUND,
                                        "request %llu does not exist: the last one is %llu. rqctl history lists the "
                                        "largest requests",
                                        first, applied);
        else
                session_error(&c->s, "no row%s%s was changed %s: rqctl history lists the largest requests",
                              c->tables != NULL ? " of " : "", c->tables ?: "",
                              is_index && c->to == NULL ? "by this request" : "in this range");
}

/* False: there is nothing that an undo could do, which was reported. */
static bool is_possible(undo *u, const char *named) {
        control *c = u->c;
        const json_value *root = u->summary.root;
        char since[TIME_TEXT_BYTES];
        if (summary_is_incomplete(root, since)) {
                session_error_with_code(&c->s, ERROR_GONE,
                                        "nothing was undone: this node has changes only since %s. Ask another node, or "
                                        "restore a backup. --from %llu --to -0s undoes only those that it has",
                                        since, number_of(root, "oldest"));
                return false;
        }
        if (document_first(root, "tables") != NULL || u->dropped.count > 0)
                return true;
        if (number_of(root, "schema_changes") == 0 && json_member(root, "omitted") == NULL) {
                report_no_changes(c, named);
                return false;
        }
        undo_report_summary(c, &u->report);
        session_error(&c->s,
                      "nothing was undone: an undo does not revert schema changes or the load of another database, "
                      "nor anything else outside tables. rqctl backup FILE --as-of %llu saves the database as it was",
                      number_of(root, "from") - 1);
        return false;
}

/* False: the undo would not be atomic, which was reported. */
static bool may_be_strict(control *c, const json_value *root, const dropped_tables *dropped) {
        if (!document_is_true(json_member(root, "strict"))) {
                session_error_with_code(&c->s, ERROR_UPGRADE_PENDING,
                                        "nothing was undone: --strict needs version 0.5 on all nodes");
                return false;
        }
        for (const dropped_table *t = dropped->v; t < dropped->v + dropped->count; t++)
                if (!t->is_taken) {
                        session_error_with_code(&c->s, ERROR_CONFLICT,
                                                "nothing was undone: restoring the dropped table %s takes a separate "
                                                "transaction. Repeat the undo without --strict", t->name);
                        return false;
                }
        return true;
}

/* --- the preview ---------------------------------------------------------------------------------- */

/* Reading changes the body, so --json needs a copy. */
static bool read_reply(undo *u, reply *r) {
        (void) rq_buf_append_bytes(&r->json, rq_buf_bytes(&r->answer.body));
        r->root = undo_query_read(u->c, &r->answer, &r->tree);
        return r->root != NULL;
}

/* False: the undo would be refused, which was reported. r->root NULL: there is no preview, which keeps no undo from
 * running. An older node ignores the parameter, or refuses it. */
static bool ask_preview(undo *u, reply *r) {
        control *c = u->c;
        (void) undo_query_send(c, "GET", (undo_query) { .from = u->from, .to = u->to, .flag = "plan" }, &r->answer);
        const bool is_busy = r->answer.status == 429 || r->answer.status == 503 || r->answer.status == 504;
        const bool is_unknown = r->answer.status == 400 && r->answer.body.size > 0 &&
                                memmem(r->answer.body.data, r->answer.body.size, "'plan'", strlen("'plan'")) != NULL;
        if (!is_busy && !is_unknown && !read_reply(u, r))
                return false;
        if (json_member(r->root, "plan") != NULL)
                return true;
        r->root = NULL;
        const char *why = is_busy ? "it is busy, or a migration came in between" : "its version is older than 0.7";
        if (c->dry_run)
                session_error(&c->s, "the node has no preview: %s", why);
        else if (!is_json(u))
                session_warning(&c->s, "the node has no preview, so the undo may skip rows, or be refused: %s", why);
        return !c->dry_run;
}

/* Restoring the dropped tables may remove any cause but the loss of other values. */
static bool is_refused(const json_value *preview, bool lacks_tables) {
        return preview != NULL && undo_refusal(preview).size > 0 &&
               (!lacks_tables || document_is(json_member(preview, "loses"), "values"));
}

/* False: the undo would be refused, which was reported. */
static bool show_preview(undo *u) {
        control *c = u->c;
        const bool lacks_tables = dropped_tables_restorable(&u->dropped) > 0;
        if (is_json(u) && !c->dry_run && !lacks_tables)
                return true;
        if (!ask_preview(u, &u->preview))
                return false;
        const json_value *preview = u->preview.root;
        const bool refuses = is_refused(preview, lacks_tables);
        if (is_json(u) && (refuses || c->dry_run))
                control_put_json(c, rq_buf_bytes(&u->preview.json));
        else if (!is_json(u) && preview == NULL)
                undo_report_summary(c, &u->report);
        else if (!is_json(u) && !refuses)
                undo_report_preview(c, &u->report, preview, lacks_tables);
        undo_report_migration(c, &u->report);
        if (!is_json(u) && c->to == NULL && is_request_number(c->from))
                (void) fprintf(session_notes(&c->s),
                               "This is only request %s. Add --to -0s to include all later requests.\n", c->from);
        if (refuses)
                undo_report_refusal(c, &u->report, preview);
        return !refuses;
}

static bool is_agreed(control *c, const char *question) {
        const bool agrees = control_agreed(c, "undo", question);
        c->s.failed |= !agrees;
        return agrees;
}

/* Only now can the node plan for the rows of the restored tables. False: the undo ends here. */
static bool confirm_rest(undo *u) {
        control *c = u->c;
        if (c->yes || is_json(u) || u->preview.root == NULL || dropped_tables_restorable(&u->dropped) == 0)
                return true;
        if (!ask_preview(u, &u->second_preview))
                return false;
        const json_value *preview = u->second_preview.root, *done = document_first(preview, "results"),
                         *expected = document_first(u->preview.root, "results");
        if (is_refused(preview, false)) {
                undo_report_refusal(c, &u->report, preview);
                return false;
        }
        if (done == NULL ||
            (done->next == NULL && number_of(done, "rows_affected") == number_of(expected, "rows_affected")))
                return true;
        undo_report_preview(c, &u->report, preview, false);
        return is_agreed(c, "Continue with these changes?");
}

/* --- the undo ------------------------------------------------------------------------------------- */

/* False: it was refused, or its outcome is unknown. */
static bool revert_rows(undo *u) {
        control *c = u->c;
        reply *r = &u->result;
        if (!undo_query_send(c, "POST", (undo_query) { .from = u->from, .to = u->to }, &r->answer)) {
                session_refused(&c->s, &r->answer, r->answer.status == 0);
                return false;
        }
        if (!read_reply(u, r))
                return false;
        if (is_json(u))
                control_put_json(c, rq_buf_bytes(&r->json));
        const bool refuses = undo_refusal(r->root).size > 0;
        (refuses ? undo_report_refusal : undo_report_result)(c, &u->report, r->root);
        return !refuses;
}

void control_undo(control *c, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf item = {0};
        RQ_CLEANUP(undo_done) undo u = { .c = c };
        const char *named = count > 1 ? words[1] : NULL;
        if ((named != NULL) == (c->from != NULL)) {
                session_error(&c->s, named != NULL ? "pass either a request or --from, not both"
                                     : "pass a request or --from: rqctl history lists the largest requests");
                return;
        }
        if (!summary_check_range(c) || (named != NULL && !moment_check(&c->s, "undo", named)))
                return;
        const json_value *root = summary_ask(c, named ?: c->from, &item, &u.summary.answer, &u.summary.tree);
        u.summary.root = root;
        u.report = (undo_report) { .summary = root, .dropped = &u.dropped };
        (void) snprintf(u.from, sizeof u.from, "%llu", number_of(root, "from"));
        (void) snprintf(u.to, sizeof u.to, "%llu", number_of(root, "to"));
        if (root == NULL || !summary_check_tables(c, root) ||
            !dropped_tables_find(c, json_member(root, "schema"), &u.dropped) || !is_possible(&u, named) ||
            (c->strict && !may_be_strict(c, root, &u.dropped)) || !show_preview(&u) || c->dry_run)
                return;
        if (!is_agreed(c, c->strict ? "Undo this? Nothing changes unless all of it can be reverted."
                                    : "Undo this? Rows that are changed again meanwhile are skipped, too.") ||
            !dropped_tables_load(c, &u.dropped))
                return;
        if ((!confirm_rest(&u) || !revert_rows(&u)) && dropped_tables_restorable(&u.dropped) > 0)
                (void) fputs("The restored rows are unchecked: if a parent row was replaced since the drop, they refer "
                             "to the new one. Resolve the error, and repeat the undo.\n", session_notes(&c->s));
}
