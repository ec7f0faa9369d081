/* Parses rqctl's options, and knows which tasks accept each. */
#ifndef RQ_RQCTL_OPTIONS_H
#define RQ_RQCTL_OPTIONS_H

#include "task_table.h"

enum { OPTION_TEXT_BYTES = 200 };

/* Generated from commands.toml. The general options come first, and rows with the same tasks are adjacent. */
extern const option_row option_table[];

/* Whether the row lists the task. */
bool option_applies_to(const option_row *row, const control_task *task);

/* Returns text, filled with the prefix and the tasks, up to a NULL, as "a, b and c". */
const char *option_list_tasks(const char *prefix, const char *const *tasks, char text[static OPTION_TEXT_BYTES]);

/* Sets the defaults in c, and then the options. c borrows argv, whose other words then begin at optind. --version exits
 * the program. Errors: RQ_EINVAL, after a message. */
rq_err options_parse(control *c, int argc, char **argv);

/* Returns text, filled with a message, if an option of another task was given; otherwise NULL. */
const char *options_misplaced(const control *c, const control_task *task, char text[static OPTION_TEXT_BYTES]);

#endif
