/* What statements have cost this process since it was started, by their shape (base/sql_shape.h), and the last slow
 * ones. Its memory is bounded: the shapes that took least time make room for new ones. Any thread may call. */
#ifndef RQ_STORE_STATEMENT_FIGURES_H
#define RQ_STORE_STATEMENT_FIGURES_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "base/err.h"

enum {
        STATEMENT_FIGURES_MAX = 500, /* shapes */
        SLOW_STATEMENTS_MAX   = 50,  /* slow statements that are kept */
};

/* What one database counts in, and reads from. All databases share the table, its limits and the counts of errors. */
typedef struct statement_figures {
        struct statement_table *table;
        uint64_t database;
} statement_figures;

/* Valid for as long as `all` is. */
static inline statement_figures statement_figures_of(const statement_figures *all, uint64_t number) {
        return (statement_figures) { .table = all->table, .database = number };
}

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

/* A statement that took long. */
typedef struct slow_run {
        uint64_t at_us;                 /* wall clock, at its end */
        uint64_t took_us, waited_us;    /* waited_us: before it began, and for its client */
        uint64_t rows, index;           /* index: of its entry; 0: a read */
        const char *text;
} slow_run;

void statement_figures_note_slow(statement_figures *all, const slow_run *run); /* text is copied */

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

/* {"since":..., "statements":[...], "slow":[...]}, by total time and by age. Freed by the caller; NULL: out of
 * memory. */
char *statement_figures_json(statement_figures *all);

#endif
