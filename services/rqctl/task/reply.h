/* Requests to /databases and /access, whose responses --json prints as they are. */
#ifndef RQ_RQCTL_TASK_REPLY_H
#define RQ_RQCTL_TASK_REPLY_H

#include "task/documents.h"

typedef struct reply {
        http_answer answer;
        rq_buf json;            /* the body as it came: reading changes answer.body */
        answer_tree tree;
        const json_value *root; /* NULL: the request has failed */
} reply;

void reply_done(reply *r);

/* body: "" for none. False: an error was printed. */
bool reply_fetch(control *c, const char *method, const char *path, const char *body, reply *r);
/* The same. Returns whether the caller is to describe the result; otherwise an error or the JSON was printed. */
bool reply_ask(control *c, const char *method, const char *path, const char *body, reply *r);

/* Their parts, for a caller that has sent the request itself. Its path must end with a NUL. */
bool reply_read(control *c, const http_request *request, reply *r);
bool reply_needs_words(control *c, const reply *r);

/* Like reply_ask(), for access/COLLECTION/NAME followed by the action. Does nothing if body is NULL. */
bool reply_ask_named(control *c, const char *method, const char *collection, const char *name, const char *action,
                     const char *body, reply *r);

/* Prints the rights that the response lists as added and removed. Returns whether there are any. */
bool reply_show_changes(control *c, const reply *r);
void reply_show_warnings(control *c, const reply *r);

/* Ends a change of access control: prints the changes, the text and the warnings, unless JSON was printed. Fails if a
 * member has not confirmed the change. Does nothing after an error. */
void reply_report(control *c, const reply *r, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* Whether a request that has failed may have taken effect. */
bool reply_is_in_doubt(const reply *r);

/* Whether a request that creates a token may have succeeded, although the token has not reached the output. */
bool reply_may_have_lost_token(control *c, const reply *r);

/* Each appends a member to an object, or begins one in an empty buffer, unless the value is NULL. A list has commas
 * between its items. Errors: RQ_ENOMEM. */
rq_err body_put_text(rq_buf *body, const char *name, const char *text);
rq_err body_put_list(rq_buf *body, const char *name, const char *list);
/* Closes the object, and returns it. built: the result so far. NULL after a message. */
const char *body_end(control *c, rq_buf *body, rq_err built);

/* Appends a text file, or stdin for "-", as a C string. False after a message. */
bool body_read_file(control *c, const char *name, rq_buf *text);

#endif
