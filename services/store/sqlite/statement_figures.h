/* What statements have cost this process since it was started, by database and shape (base/sql_shape.h), and the last
 * slow ones. Any thread may call.
 *
 * Memory is bounded. A database that has too many shapes loses its cheapest ones. If the node has too many, the
 * databases with the most shapes lose theirs. The counts of a lost shape move to its database's "(others)", so a
 * database's sum is always complete. */
#ifndef RQ_STORE_STATEMENT_FIGURES_H
#define RQ_STORE_STATEMENT_FIGURES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"
#include "catalog.h"

enum {
        STATEMENT_FIGURES_MAX      = 500,   /* shapes of a database */
        STATEMENT_FIGURES_IDLE_MAX = 10000, /* of all databases, without those that a prepared statement holds */
        SLOW_STATEMENTS_MAX        = 50,    /* that a database keeps */
        SLOW_STATEMENTS_NODE_MAX   = 5000,
};

/* Those of one database. The counts of errors are the node's. */
typedef struct statement_figures statement_figures;

/* One shape. A prepared statement holds it, so that counting takes no lock and no search. */
typedef struct statement_figure {
        _Atomic uint64_t calls, errors, rows, ns, max_ns;
        const char *text;
        bool writes;
} statement_figure;

/* slow_us: from when on a statement counts as slow; 0: none does. show_values: what is told of slow ones has the
 * values of their parameters. *ret is that of the default database. */
rq_err statement_figures_new(uint64_t slow_us, bool show_values, statement_figures **ret);
statement_figures *statement_figures_free(statement_figures *all); /* nothing may be held any more */

/* Those of any database, until statement_figures_close(). They are kept after that. NULL: out of memory. */
statement_figures *statement_figures_open(statement_figures *all, uint64_t number, const char *name);
void statement_figures_close(statement_figures *of_database); /* accepts NULL */
/* Frees those of the databases that the catalog no longer has, as soon as they are closed. */
void statement_figures_forget_purged(statement_figures *all, const database_catalog *catalog);

uint64_t statement_figures_slow_us(const statement_figures *all); /* UINT64_MAX: none is slow */
bool statement_figures_show_values(const statement_figures *all);

/* The figure of the statement, to be given back. all may be NULL. NULL: nothing is counted. */
statement_figure *statement_figure_take(statement_figures *all, rq_bytes sql, bool writes);
void statement_figure_give_back(statement_figures *all, statement_figure *f);

static inline void statement_figure_add(statement_figure *f, uint64_t ns, uint64_t rows, bool failed) {
        if (f == NULL)
                return;
        atomic_fetch_add_explicit(&f->calls, 1, memory_order_relaxed);
        atomic_fetch_add_explicit(&f->ns, ns, memory_order_relaxed);
        if (rows > 0)
                atomic_fetch_add_explicit(&f->rows, rows, memory_order_relaxed);
        if (failed)
                atomic_fetch_add_explicit(&f->errors, 1, memory_order_relaxed);
        if (ns > atomic_load_explicit(&f->max_ns, memory_order_relaxed)) /* of two at a time the later one stays */
                atomic_store_explicit(&f->max_ns, ns, memory_order_relaxed);
}

/* For a run that repeats one which was counted. */
static inline void statement_figure_add_time(statement_figure *f, uint64_t ns) {
        if (f != NULL)
                atomic_fetch_add_explicit(&f->ns, ns, memory_order_relaxed);
}

/* A statement that took long. */
typedef struct slow_run {
        uint64_t at_us;                 /* wall clock, at its end */
        uint64_t took_us, waited_us;    /* waited_us: before it began, and for its client */
        uint64_t rows, index;           /* index: of its entry; 0: it has none */
        bool writes;
        const char *text, *user;        /* user: "" if it is not known */
} slow_run;

/* Keeps a copy, and logs it. Each database has its own rate limit for that. */
void statement_figures_note_slow(statement_figures *all, const slow_run *run);

/* Errors that clients were told, by their kind. */
typedef enum error_kind {
        ERROR_OF_SQL, ERROR_OF_CONSTRAINT, ERROR_OF_LOCK, ERROR_OF_LIMIT, ERROR_OF_PERMISSION, ERROR_OF_DISK,
        ERROR_KINDS
} error_kind;
void statement_figures_note_error(statement_figures *all, bool of_write, int code); /* SQLite's. all may be NULL */
const char *statement_figures_errors(const statement_figures *all, bool of_writes, error_kind kind,
                                     uint64_t *ret_count); /* returns the name of the kind */

/* Forgets everything that was counted for this database. */
void statement_figures_reset(statement_figures *all);

/* {"database":..., "since":..., "statements":[...], "slow":[...]}, by total time and by age. Freed by the caller;
 * NULL: out of memory. */
char *statement_figures_json(statement_figures *all);

#endif
