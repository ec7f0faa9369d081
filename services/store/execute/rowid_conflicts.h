/* The tables in which transactions have recently conflicted over a new rowid
 * (docs/internals/transactions.md#contention). This is only a hint: it decides whether a transaction waits for the
 * write lock, never an outcome. Tables are recognized in the SQL text, by the name after INTO. One thread notes, any
 * thread asks. A zeroed object is empty. */
#ifndef RQ_STORE_ROWID_CONFLICTS_H
#define RQ_STORE_ROWID_CONFLICTS_H

#include <stdbool.h>
#include <stdint.h>

#include "value.pb-c.h"

enum { ROWID_CONFLICT_TABLES = 32, ROWID_CONFLICT_KEEP_S = 60 };

typedef struct rowid_conflicts {
        _Atomic uint64_t tables[ROWID_CONFLICT_TABLES]; /* a hash of the name, then the second of the conflict */
} rowid_conflicts;

/* Notes the tables that the statements insert into. The oldest notes make way. clock_us: wall time. */
void rowid_conflicts_note(rowid_conflicts *c, Rq__Statement *const *texts, size_t count, uint64_t clock_us);

/* Whether the statements insert into a table that was noted within ROWID_CONFLICT_KEEP_S of clock_us. */
bool rowid_conflicts_expected(const rowid_conflicts *c, Rq__Statement *const *texts, size_t count, uint64_t clock_us);

#endif
