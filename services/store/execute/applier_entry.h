/* Runs one SQL entry on the writer connection: its statements, savepoints, outcome and answer. Part
 * of the applier. An entry runs in the transaction of applier.c, unless it runs alone. */
#ifndef RQ_STORE_APPLIER_ENTRY_H
#define RQ_STORE_APPLIER_ENTRY_H

#include "execute/apply_result.h"
#include "execute/entry_context.h"
#include "key_use.h"
#include "log_entry.pb-c.h"
#include "rights.h"
#include "base/sql_shape.h"

/* Why nothing of the entry is done, as a text for the client; NULL: the entry is run. An entry is
 * skipped on every node, either by the operator's word or because no node can apply it (hazard 3). */
const char *entry_skipped(const entry_context *c, uint64_t index);

/* What the journal says of a write. */
typedef struct entry_summary {
        char shape[SQL_SHAPE_BYTES_MAX];      /* its statements without their literals, as far as they fit */
        char user[RIGHTS_NAME_BYTES_MAX + 1]; /* "": anonymous, or a user of the -auth file, whom no entry names */
} entry_summary;

void entry_summarize(entry_context *c, uint8_t kind, rq_bytes body, entry_summary *ret_summary);

typedef enum changes_switch {
        CHANGES_STAY,
        CHANGES_ON,
        CHANGES_OFF,
        CHANGES_DELIVERED, /* as CHANGES_STAY; the entry has only told up to where they are delivered */
} changes_switch;

typedef struct entry_outcome {
        changes_switch changes; /* whether changes of rows are kept behind this entry */
        Rq__HistorySwitch history;
        Rq__ForeignKeysSwitch foreign_keys;
        uint64_t hash;       /* over the code, changes and last id of every statement */
        bool has_result;
        apply_result result; /* its JSON is in `results`, or in a spill file */
} entry_outcome;

/* The answer that is kept for a key (kept_answers.h), for entries of another kind than SQL. Appends it to *answer;
 * nothing: the key is new. If the key is another user's, an error is appended instead. *ret_first is set if the key is
 * known. Errors: as entry_run(). */
rq_err entry_find_kept(entry_context *c, rq_bytes key, key_use use, uint64_t clock_us, rq_buf *answer,
                       key_use *ret_first);

/* An idempotency record (proto/kept_answer.h). All bytes are borrowed. */
typedef struct kept_record {
        rq_bytes key, before, answer;
        key_use use;         /* ignored below SQL_RULES_0_4 */
        uint64_t clock_us;
        uint32_t keep_s;     /* 0: as long as others */
        uint64_t index, until_us; /* these and the next as in kept_time; ignored below SQL_RULES_0_4 */
        bool only_until;
} kept_record;

/* Keeps one. alone: as entry_run(). Errors: likewise. */
rq_err entry_keep(entry_context *c, bool alone, const kept_record *kept);

typedef struct entry_trial {
        bool fits;           /* it has needed no further page */
        bool has_failed;     /* a statement has, so later ones may not have been reached */
        bool changes_rows;   /* it has an INSERT, UPDATE or DELETE */
        bool changes_schema; /* or has tried to */
} entry_trial;

/* Runs an entry that isn't in the log, inside a view's transaction and under entry_forbid_growth(). The caller rolls it
 * back, and ends its temporary tables. Its idempotency record doesn't count. time_us: the cluster's time. */
entry_trial entry_try(entry_context *c, const record_header *header, uint64_t time_us, rq_bytes body);

/* Runs the entry. alone: it runs outside any transaction and makes its own, which a statement may
 * end. Otherwise it runs inside the caller's transaction. Its JSON is appended to results.
 * Errors: RQ_ECANCELED: a statement ended the caller's transaction (never if alone); RQ_ENOSPC,
 * RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT: the environment failed. */
rq_err entry_run(entry_context *c, const record_header *header, rq_bytes body, bool alone,
                 applier_wanted wanted, void *wanted_arg, rq_buf *results, entry_outcome *ret_outcome);

#endif
