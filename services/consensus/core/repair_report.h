/* What a node tells the other members about its damaged and repaired databases
 * (docs/internals/repair.md#verification). Pure; docs/internals/wire.md#outcomes has the encoding. */
#ifndef RQ_CONSENSUS_REPAIR_REPORT_H
#define RQ_CONSENSUS_REPAIR_REPORT_H

#include "base/bytes.h"
#include "base/err.h"
#include "catalog.h"
#include "raft/raft_types.h"

enum {
        REPORT_DATABASES_MAX   = DATABASES_MAX + 1,
        REPORT_DATABASE_BYTES  = 17,
        REPORT_CAUSES_MAX      = 32,
        REPORT_CAUSE_TEXT_MAX  = 199,
        REPORT_CAUSE_BYTES     = 17, /* without the text */
        REPORT_BYTES_MAX       = 4 + REPORT_DATABASES_MAX * REPORT_DATABASE_BYTES +
                                 REPORT_CAUSES_MAX * (REPORT_CAUSE_BYTES + REPORT_CAUSE_TEXT_MAX),
};

typedef enum report_state {
        REPORT_RUNNING,
        REPORT_STOPPED,  /* it applies no entries until it is repaired */
        REPORT_DISABLED, /* likewise, but it waits for an operator */
} report_state;

typedef struct report_database {
        uint64_t database;
        raft_id source;   /* the database is an unconfirmed copy of this member's; 0: it isn't */
        raft_index index; /* RepairedCopy.index; not sent to other members */
        bool is_suspected; /* a fork that may have copied wrong rows; likewise */
        report_state state;
} report_database;

typedef struct report_cause {
        uint64_t database;
        raft_index index; /* of the digest that found the damage; 0: the database is stopped */
        char text[REPORT_CAUSE_TEXT_MAX + 1];   /* empty: the store is still looking for damage */
        char name[DATABASE_NAME_BYTES_MAX + 1]; /* of the database; not sent to other members */
} report_cause;

/* {0} is empty. */
typedef struct repair_report {
        rq_buf databases; /* of report_database, by rising number */
        rq_buf causes;    /* of report_cause: the latest ones, at most one for each database */
        uint16_t version; /* changes with the content; see repair_report_version() */
} repair_report;

void repair_report_done(repair_report *r);

/* 0: the report is empty. */
uint16_t repair_report_version(const repair_report *r);

/* Replaces the databases, and takes the buffer. */
void repair_report_set_databases(repair_report *r, rq_buf *take_databases);
/* Replaces the database's cause. An empty text only removes it. Without memory, the cause is lost. */
void repair_report_set_cause(repair_report *r, uint64_t database, const char *name, raft_index index,
                             const char *text);
void repair_report_set_checking(repair_report *r, uint64_t database); /* until its next cause is set */
void repair_report_clear_causes(repair_report *r);

/* The results are borrowed until the report changes. NULL: there is none. */
const report_database *repair_report_find(const repair_report *r, uint64_t database);
const report_database *repair_report_next_copy(const repair_report *r, uint64_t from_database);
const report_database *repair_report_next_unconfirmed(const repair_report *r, uint64_t from_database); /* or a fork */
const report_cause *repair_report_cause(const repair_report *r, uint64_t database);
report_state repair_report_state(const repair_report *r, uint64_t database);
bool repair_report_has_stopped(const repair_report *r);
bool repair_report_is_checking(const repair_report *r, uint64_t database);

/* Appends to out. Errors: RQ_ENOMEM. */
rq_err repair_report_encode(const repair_report *r, rq_buf *out);
/* The version is not part of the encoding. Errors: RQ_EPROTO, RQ_ENOMEM. */
rq_err repair_report_decode(rq_bytes encoded, repair_report *ret_report);

#endif
