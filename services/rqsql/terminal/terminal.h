/* Lines that a person types: editing, history and completion by libedit. */
#ifndef RQ_RQSQL_TERMINAL_TERMINAL_H
#define RQ_RQSQL_TERMINAL_TERMINAL_H

#include <stdbool.h>

#include "base/bytes.h"

typedef struct terminal terminal;

/* Appends to words, each with a NUL behind it, what may stand in line before cursor, where word is what has been typed
 * of it. */
typedef void (*terminal_complete)(void *arg, rq_bytes line, size_t cursor, rq_bytes word, rq_buf *words);

/* On standard input and output. NULL: out of memory. */
terminal *terminal_open(terminal_complete complete, void *arg);
terminal *terminal_close(terminal *t);

/* on_idle is called whenever nobody has typed anything for so many seconds. */
void terminal_on_idle(terminal *t, int seconds, void (*on_idle)(void *arg), void *arg);

typedef enum terminal_event { TERMINAL_LINE, TERMINAL_CANCELLED, TERMINAL_END } terminal_event;

/* TERMINAL_LINE: *ret_line has a line end, and lives until the next call. TERMINAL_CANCELLED: Ctrl-C. TERMINAL_END:
 * Ctrl-D. */
terminal_event terminal_read(terminal *t, const char *prompt, rq_bytes *ret_line);

/* Keeps a statement for the arrow keys, and in the file of the history. */
void terminal_remember(terminal *t, rq_bytes statement);

#endif
