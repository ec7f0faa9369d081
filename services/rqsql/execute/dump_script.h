/* A dump of sqlite3, libSQL, D1 or rq goes to the node as a load: that is atomic, accepts what statements may not do,
 * such as statistics, and is quicker. It adds to the database, as the statements would. */
#ifndef RQ_RQSQL_EXECUTE_DUMP_SCRIPT_H
#define RQ_RQSQL_EXECUTE_DUMP_SCRIPT_H

#include "client/session/session.h"

typedef struct dump_format dump_format;

/* Lines of a script. Some may have been read ahead. */
typedef struct script_lines {
        FILE *file;
        char *line;             /* the one at hand */
        size_t capacity;
        rq_buf ahead;           /* lines behind it */
        const dump_format *format; /* of the last dump whose first line was seen */
        bool in_head;           /* that was the previous line, and a second one must follow */
} script_lines;

/* Returns the size of the next line, which is in lines->line; -1: there is none. */
ssize_t script_next_line(script_lines *lines);
void script_lines_done(script_lines *lines);

/* Whether the line at hand, which begins a statement, is in the head of a dump, and nothing but a dump follows. If so,
 * dump_script_load() has to follow. */
bool dump_script_begins(script_lines *lines);

/* Loads it, up to its end, and says what failed. Returns how many lines it had beyond the one at hand. */
size_t dump_script_load(session *s, script_lines *lines);

#endif
