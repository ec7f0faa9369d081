/* What Tab offers: words of SQL, tables, columns, commands and files. */
#ifndef RQ_RQSQL_WORDS_H
#define RQ_RQSQL_WORDS_H

#include <time.h>

#include "client/session/session.h"

typedef struct known_words {
        session *session;
        const rq_buf *begun;    /* the lines of the statement before the one that is typed */
        rq_buf names;           /* of tables, each with its columns behind it: a sign, the name, and a NUL */
        unsigned version;       /* of the schema that they are from */
        time_t asked;           /* when; others change tables, too */
        bool known;
} known_words;

/* As terminal_complete; arg is known_words. */
void words_complete(void *arg, rq_bytes line, size_t cursor, rq_bytes word, rq_buf *ret_words);

void words_done(known_words *w);

#endif
