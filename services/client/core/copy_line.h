/* The line of psql's \copy, taken apart. Pure text. */
#ifndef RQ_CLIENT_CORE_COPY_LINE_H
#define RQ_CLIENT_CORE_COPY_LINE_H

#include <stdbool.h>

#include "base/bytes.h"

enum { COPY_PROBLEM_BYTES = 200 };

/* How PostgreSQL writes rows: as text, with \N and backslashes, or as CSV. */
typedef struct copy_format {
        bool csv, header;
        char separator, quote, escape;
        rq_bytes null;          /* stands for NULL, without quotes */
        rq_bytes encoding;      /* empty: UTF-8 */
} copy_format;

typedef enum copy_place {
        COPY_FILE,
        COPY_PROGRAM,
        COPY_STREAM,     /* stdin, stdout: where the command came from, and where results go */
        COPY_OWN_STREAM, /* pstdin, pstdout: the shell's own */
} copy_place;

/* All texts point into own. */
typedef struct copy_line {
        rq_buf own;
        bool from;              /* into the table; else out of it, or of the query */
        rq_bytes table, query;  /* one of them */
        rq_buf columns;         /* their names, each with a NUL behind it; empty: all */
        copy_place place;
        rq_bytes name;          /* of the file, or the program's command */
        copy_format format;
} copy_line;

/* text: what follows \copy. Errors: RQ_ENOMEM; RQ_EINVAL (ret_problem says why). */
rq_err copy_line_read(rq_bytes text, copy_line *ret_line, char ret_problem[static COPY_PROBLEM_BYTES]);
void copy_line_done(copy_line *line);

#endif
