/* What follows each run of a statement: it is counted, and the journal is told of it if it took long
 * (-slow-statement). */
#ifndef RQ_STORE_STATEMENT_RAN_H
#define RQ_STORE_STATEMENT_RAN_H

#include <sqlite3.h>
#include <stdint.h>

#include "sqlite/statement_figures.h"

typedef struct statement_run {
        uint64_t took_ns;      /* without the time in which it waited */
        uint64_t waited_us;    /* before it began, and for its client */
        uint64_t rows, index;  /* index: of its entry; 0: it has none */
        bool writes, failed;
        bool is_repeat;        /* this node has counted an earlier run, so only the time counts */
        rq_bytes rights, user; /* encoded (rights.h); without them, the name of a user of the file, if it is known */
} statement_run;

/* stmt isn't finalized yet, and has its parameters. all and f may be NULL. Any thread. */
void statement_ran(statement_figures *all, statement_figure *f, const statement_run *run, sqlite3_stmt *stmt);

#endif
