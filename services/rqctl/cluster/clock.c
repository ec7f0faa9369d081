/* rqctl clock [reset|confirm] (docs/clocks.md) */
#include <inttypes.h>
#include <stdio.h>
#include <time.h>

#include "base/cleanup.h"
#include "task/documents.h"
#include "task/tasks.h"

enum { DATE_BYTES = 32, SECOND_US = 1000 * 1000, AHEAD_US = 5 * SECOND_US };

static const char *date_of(uint64_t us, char out[static DATE_BYTES]) {
        const time_t seconds = (time_t) (us / SECOND_US);
        struct tm utc;
        return gmtime_r(&seconds, &utc) != NULL && strftime(out, DATE_BYTES, "%FT%TZ", &utc) > 0 ? out : "?";
}

static void print_json(rq_bytes now, uint64_t ahead_us, const json_value *first) {
        char from[DATE_BYTES], to[DATE_BYTES];
        (void) printf("{\"node_time\":\"%.*s\",\"ahead_seconds\":%" PRIu64 ",\"jumps\":[", TEXT_OF(now),
                      ahead_us / SECOND_US);
        for (const json_value *jump = first; jump != NULL; jump = jump->next)
                (void) printf("%s{\"from\":\"%s\",\"to\":\"%s\"}", jump != first ? "," : "",
                              date_of(document_number(json_member(jump, "from_us")), from),
                              date_of(document_number(json_member(jump, "to_us")), to));
        (void) puts("]}");
}

static void print_text(rq_bytes now, uint64_t entry_us, uint64_t ahead_us, const json_value *first) {
        char from[DATE_BYTES], to[DATE_BYTES];
        (void) printf("The node's clock says %.*s.\n", TEXT_OF(now));
        if (ahead_us > AHEAD_US)
                (void) printf("The cluster's clock is frozen at %s. If the node's date is wrong, correct it. If it is "
                              "right, run rqctl clock reset.\n", date_of(entry_us, to));
        for (const json_value *jump = first; jump != NULL; jump = jump->next)
                (void) printf("The cluster's clock jumped from %s to %s.\n",
                              date_of(document_number(json_member(jump, "from_us")), from),
                              date_of(document_number(json_member(jump, "to_us")), to));
        if (ahead_us > AHEAD_US)
                return;
        (void) puts(first == NULL ? "The cluster's clock is running normally."
                                  : "Deletions by age are deferred by that time. If the date is right, rqctl clock "
                                    "confirm ends that. If it is wrong, correct it, and run rqctl clock reset.");
}

void control_clock(control *c, int count, char **words) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *status = NULL;
        (void) count;
        (void) words;
        if (!document_ask(&c->s.http, "GET", "status", &answer, &tree, &status)) {
                document_refused(c, &answer);
                return;
        }
        const json_value *raft = document_find(status, "store.raft"), *jumps = document_find(raft, "clock.jumps");
        const uint64_t ahead_us = document_number(document_find(raft, "clock.sql_ahead_us"));
        const rq_bytes now = document_text(json_member(status, "node"), "current_time");
        if (jumps == NULL)
                session_error(&c->s, "the node doesn't report its clock: it needs rq 0.6, and a running rq-consensus");
        else if (c->s.style.form == ROWS_JSON)
                print_json(now, ahead_us, jumps->first);
        else
                print_text(now, document_number(json_member(raft, "entry_clock_us")), ahead_us, jumps->first);
}

static void change(control *c, const char *path, const char *done) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_send(&c->s.http, &(http_request) { .method = "POST", .path = rq_bytes_text(path) }, &answer);
        if (answer.status == 200)
                control_done(c, "%s", done);
        else if (answer.status == 404)
                session_error(&c->s, "the node has no /%s: upgrade all nodes to rq 0.6 or later", path);
        else
                session_refused(&c->s, &answer, true);
}

void control_clock_reset(control *c, int count, char **words) {
        (void) count;
        (void) words;
        change(c, "clock/reset", "The cluster's clock now has the leader's time.");
}

void control_clock_confirm(control *c, int count, char **words) {
        (void) count;
        (void) words;
        change(c, "clock/confirm", "The jumps now count as time that has passed. What has expired is being deleted.");
}
