/* Runs SQL of any size from a file, on the writer's connection and in one transaction: all of it is
 * done, or nothing. The outcome is a function of text, record and database, like that of an entry
 * (applier_entry.h). Only one statement of the text is in memory at a time.
 *
 * A dump has statements that are meant for a database of one's own. A load does them in another
 * way, or they have no effect: core/sql_dump.h. A text that begins a transaction and doesn't end it
 * was cut off, and is refused. Where foreign keys are enforced, those of all tables are checked at
 * the end; their actions (ON DELETE CASCADE) don't run. Other settings that it makes by PRAGMA hold
 * until it ends. The text may write statistics (sqlite_stat1) and the tables of virtual tables, since
 * a dump holds them.
 *
 * Below SQL_RULES_0_2 (record.h) the text comes to what version 0.1 made of it. */
#ifndef RQ_STORE_SQL_LOAD_H
#define RQ_STORE_SQL_LOAD_H

#include <stdbool.h>

#include "core/sql_dump.h"
#include "execute/applier_entry.h"
#include "load/load_judge.h"
#include "load/load_warnings.h"
#include "record.h"

enum { SQL_LOAD_PROBLEM_BYTES = 512 };

typedef struct sql_load_outcome {
        char problem[SQL_LOAD_PROBLEM_BYTES]; /* "": there was none */
        bool is_of_file;                      /* no statement failed, but the text isn't whole, or is empty */
        bool is_transient;                    /* a retry may succeed */
        uint64_t hash;                        /* goes into the entry's outcome */
        bool changed_schema;
        load_warnings warnings;               /* about its error, if somebody asks */
} sql_load_outcome;

/* No transaction may be open; none is afterwards. last_write: the last entry that may have changed the database.
 * answer: gets the JSON of one result, that of the last statement; NULL: nobody asks.
 * Errors: RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT: the environment failed, and nothing is done. */
rq_err sql_load_run(entry_context *c, const record_header *header, int fd, uint64_t last_write,
                    const load_demands *demands, json_writer *answer, sql_load_outcome *ret_outcome);

#endif
