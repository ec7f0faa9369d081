/* Classifies a statement by its first words. base/sql_split.h finds where it ends. */
#ifndef RQ_CLIENT_CORE_STATEMENTS_H
#define RQ_CLIENT_CORE_STATEMENTS_H

#include <stdbool.h>

#include "base/bytes.h"

typedef enum statement_kind { STATEMENT_EMPTY, STATEMENT_BEGIN, STATEMENT_COMMIT, STATEMENT_ROLLBACK, STATEMENT_SCHEMA,
                              STATEMENT_OTHER } statement_kind;

/* What its first words say. STATEMENT_ROLLBACK: of all, not to a savepoint. STATEMENT_SCHEMA: CREATE, ALTER or DROP. */
statement_kind statement_kind_of(rq_bytes text);

/* Whether it is a pragma about how SQLite writes its files, which a node decides itself. */
bool statement_tunes(rq_bytes text);

/* Whether it is an INSERT or REPLACE. */
bool statement_adds_rows(rq_bytes text);

/* Whether it is a DROP TABLE. *name gets the name of the table, without quotes. False also without memory. */
bool statement_drops_table(rq_bytes text, rq_buf *name);

/* Whether it may change anything, as far as its words tell. */
bool statement_may_write(rq_bytes text);

#endif
