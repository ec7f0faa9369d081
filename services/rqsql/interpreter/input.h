/* Lines become statements and commands: those of a file, a pipe, or a person. */
#ifndef RQ_RQSQL_INTERPRETER_INPUT_H
#define RQ_RQSQL_INTERPRETER_INPUT_H

#include "base/sql_split.h"
#include "client/session/session.h"

typedef struct input {
        rq_buf text;            /* the statement that has begun */
        sql_split scan;
        size_t line, first;     /* lines read; where the statement begins */
} input;

/* Takes whole lines, and runs what is complete. */
void input_take(input *in, session *s, rq_bytes lines);

/* Whether a statement has begun. */
static inline bool input_is_open(const input *in) { return sql_split_is_open(&in->scan); }

/* Forgets what has begun. */
void input_drop(input *in);

/* Runs what is left without a semicolon, and frees. */
void input_end(input *in, session *s);

/* All of a file; source: its name for messages. Returns when it ends, or the session stops. */
void input_read(session *s, FILE *file, const char *source);

#endif
