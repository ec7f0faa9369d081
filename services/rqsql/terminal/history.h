/* The file of what was typed: one statement a line, with \n for its line ends. Shells that run side by side add to it.
 */
#ifndef RQ_RQSQL_TERMINAL_HISTORY_H
#define RQ_RQSQL_TERMINAL_HISTORY_H

#include "base/bytes.h"

enum { HISTORY_ENTRIES = 2000 };

/* Name of the file: $RQSQL_HISTORY, or .rqsql_history at home; for free(). NULL: none is kept. */
char *history_path(void);

/* Calls on_entry for each, from the oldest on. A file that has grown past twice HISTORY_ENTRIES is cut. */
void history_load(const char *path, void (*on_entry)(void *arg, const char *statement), void *arg);

void history_add(const char *path, const char *statement);

#endif
