/* Refuses a load whose foreign keys or full-text indexes would give wrong results. The verdict is part of the entry's
 * outcome, so it depends only on the data and the demands, and has no time limit. On the writer's thread. */
#ifndef RQ_STORE_LOAD_JUDGE_H
#define RQ_STORE_LOAD_JUDGE_H

#include "base/bytes.h"
#include "database/declared_keys.h"
#include "sqlite/pulse.h"
#include "storage/files.h"

enum { LOAD_REFUSAL_BYTES = 512 };

/* {0} accepts everything. */
typedef struct load_demands {
        bool working_keys;     /* every foreign key has a parent table, and a unique parent key */
        bool chosen_keys;      /* no key has an action, because nobody has chosen to enforce them */
        bool matching_indexes; /* a full-text index with external content matches its table */
} load_demands;

/* path: of a verified database file, which stays unchanged. ret_refusal: "" if it may be loaded.
 * Errors: RQ_EIO, RQ_ENOMEM: trouble of this machine. */
rq_err load_judge_file(files *f, const char *path, const load_demands *demands, pulse *progress,
                       char ret_refusal[static LOAD_REFUSAL_BYTES]);

/* The schema before SQL is loaded. That load is judged only by what it adds. Starts as all zeros. */
typedef struct load_baseline {
        declared_keys keys;
        rq_buf indexes; /* names, each with its NUL */
} load_baseline;

static inline void load_baseline_done(load_baseline *b) { rq_buf_done(&b->indexes); }

/* Both run in the load's transaction, and return SQLite's result code. The second rebuilds the new indexes that don't
 * match, as after a dump has renumbered the rows. */
int load_baseline_take(sqlite3 *db, const load_demands *demands, load_baseline *ret_baseline);
int load_judge_sql(sqlite3 *db, const load_demands *demands, const load_baseline *before,
                   char ret_refusal[static LOAD_REFUSAL_BYTES]);

#endif
