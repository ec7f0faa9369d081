/* The state of one execution of a plan, shared by the parts of patch_run.h, and how they report results. */
#ifndef RQ_STORE_PATCH_H
#define RQ_STORE_PATCH_H

#include "undo_released/facts.h"
#include "undo_released/patch_table.h"
#include "undo/undo_outcome.h"

enum {
        /* By row identity, during one attempt: */
        FACT_LEFT_OUT = FACT_PRIVATE, /* how many rows with this identity exist, but aren't as the next step expects */
        FACT_MISSING,                 /* how many were not inserted */
        FACT_GONE,                    /* how many were deleted by later writes */
        FACT_REPORT,                  /* the report that names such a row */
        FACT_BLOCKED,                 /* the columns with a conflict (fact_column_bit) */
        FACT_IN_DOUBT,                /* 1: a step was not made, so a row with this identity may belong to that step */
        /* By what a search for a row without a key asks for, during one attempt: */
        FACT_CANDIDATES,              /* the result of patch_table_compare() */
        /* By row content, during one attempt: */
        FACT_NOT_REMOVED,             /* a step was to delete it: 1 if it was gone, else 2 + its new report */
        /* By parent key, during one attempt: */
        FACT_VACATED,                 /* 1: the patch has removed its row */
        /* By row identity, across attempts: */
        FACT_FROZEN,                  /* 1: a step is left out after others were made, so none is made */
        /* By row content, across attempts: */
        FACT_IRREPLACEABLE,           /* 1: the patch can't put it back, so it doesn't delete it first */
        /* By parent key, across attempts: */
        FACT_NO_CHILDREN,             /* 1: no row may be made to refer to it */
        FACT_ADOPTED,                 /* 1: a row that was left out refers to it */
        FACT_PINNED,                  /* 1: it must not pass to another row */
};

enum { WRITTEN_BITS = 1 << 26 };

/* What the execution knows about a table of the catalog. */
typedef struct patch_subject {
        bool in_patch, has_inserts, has_deletes, only_deletes; /* by the recorded changes */
        /* During one attempt: */
        bool is_written;
        bool lacks_rows;      /* a whole row was left out */
        bool has_conflicts;   /* a row or a value was */
        bool has_moved_rows;  /* a row didn't get its recorded rowid */
        bool has_new_rows;    /* rows were inserted or deleted */
        bool has_kept_rows;   /* there is a FACT_NOT_REMOVED */
        bool has_vacated;     /* a parent key lost its row */
        bool has_new_children; /* a parent key became FACT_ADOPTED */
        bool *updated;        /* by column; followed by two more such arrays, as scratch space */
        content_index index;
        /* Of a virtual table: */
        bool is_exact;        /* its shadow tables are patched */
} patch_subject;

typedef struct patch {
        sqlite3 *db;
        writer_functions *functions;
        change_origin origin;
        bool foreign_keys;       /* they are enforced, so the end result is checked */
        bool has_rules, is_strict; /* PLAN_RULES */
        catalog catalog;
        patch_subject *subjects; /* one for each table of the catalog */
        facts planned;           /* from the plan, and those that outlast an attempt */
        facts facts;             /* of this attempt, on top of `planned` */
        uint8_t *written;        /* WRITTEN_BITS: this attempt may have written an identity, or deleted a content */
        rq_buf suspects;         /* uint64_t: parent keys that may have been lost */
        bool must_repeat;        /* the attempt has learned something that changes earlier steps */
        uint64_t reports;
        undo_outcome *outcome;
} patch;

static inline bool patch_is_branch(const patch *p) { return p->origin.branch != 0; }

static inline patch_subject *patch_subject_of(const patch *p, const catalog_table *t) {
        return &p->subjects[t - p->catalog.tables];
}

static inline uint64_t patch_fact(const patch *p, unsigned kind, uint64_t hash) {
        return facts_get(&p->facts, fact_key(kind, hash));
}

void patch_set_fact(patch *p, unsigned kind, uint64_t hash, uint64_t value);
/* Sets a fact to 1 for all later attempts. False: it was set already. */
bool patch_learn(patch *p, unsigned kind, uint64_t hash);

/* The first failure ends the execution. */
bool patch_continues(const patch *p);
void patch_check(patch *p, rq_err r);          /* RQ_EPROTO: the plan is damaged */
void patch_check_sqlite(patch *p, int code);
void patch_refuse(patch *p, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* Adds to the list of what was left out. Returns a number, above 0, by which the report can be withdrawn. */
uint64_t patch_report_row(patch *p, const catalog_table *t, const row_image *row, const char *why);
void patch_report_table(patch *p, const char *table, const char *why);
void patch_withdraw(patch *p, uint64_t report);

#endif
