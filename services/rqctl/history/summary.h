/* Requests to /db/undo, and the summary of a range of requests, which history and undo share. */
#ifndef RQ_RQCTL_HISTORY_SUMMARY_H
#define RQ_RQCTL_HISTORY_SUMMARY_H

#include "base/time_text.h"
#include "task/documents.h"

static inline unsigned long long number_of(const json_value *object, const char *name) {
        return document_number(json_member(object, name));
}

/* Of a member in milliseconds, as local time. Returns text. */
const char *time_of(const json_value *object, const char *name, char text[static TIME_TEXT_BYTES]);

/* The strings may be NULL. */
typedef struct undo_query {
        const char *from, *to, *tables;
        const char *flag; /* a further parameter */
        bool is_strict, is_forced;
} undo_query;

/* Appends the path with its parameters. Errors: RQ_ENOMEM. */
rq_err undo_query_put(rq_buf *path, const undo_query *query);

/* Sends it with the command's options. False: the status is not 200, which the caller reports. */
bool undo_query_send(control *c, const char *method, undo_query query, http_answer *answer);

/* The result lives as long as tree and answer. NULL: the response is a refusal or no JSON, which was reported. */
const json_value *undo_query_read(control *c, http_answer *answer, answer_tree *tree);

/* Checks --from and --to. False: an error was reported. */
bool summary_check_range(control *c);

/* Gets the summary of a range, from a node that has all of it if there is one. If the whole of c->tables, commas
 * included, names a table that was changed there, c->tables becomes that one item, which `item` holds.
 * NULL: the failure was reported. */
const json_value *summary_ask(control *c, const char *from, rq_buf *item, http_answer *answer, answer_tree *tree);

/* Sends a GET for one database of many, again after transient failures. False: job->error says why. */
bool job_get(fleet_job *job, rq_bytes path, http_answer *answer);

/* Like summary_ask(), for such a database. NULL: job->error says why. */
const json_value *summary_ask_for_job(fleet_job *job, undo_query query, http_answer *answer, answer_tree *tree);

/* True: the period begins before the oldest change that the node has, and ret_time is when that was. */
bool summary_is_incomplete(const json_value *root, char ret_time[static TIME_TEXT_BYTES]);

/* The element for this table in the member "tables" of a summary or of one of its requests, or NULL. */
const json_value *summary_find_table(const json_value *object, const char *name);

/* A misspelled table would look like one that nobody has changed. That is a warning, or with --strict an error, which
 * returns false. */
bool summary_check_tables(control *c, const json_value *root);

#endif
