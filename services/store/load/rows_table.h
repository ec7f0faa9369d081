/* The table that a file of rows is loaded into: creates it if necessary, learns what each column needs, and prepares
 * the INSERT. */
#ifndef RQ_STORE_ROWS_TABLE_H
#define RQ_STORE_ROWS_TABLE_H

#include "load/rows_file.h"
#include "load/rtree_values.h"

typedef struct column_needs {
        bool empty_text; /* for an empty field, instead of NULL */
        bool numbers;    /* it turns text into a number where that says the same */
        bool is_real;    /* and integers into REALs */
        bool truths, bytes, dates; /* it is declared for these, and other databases write them as texts */
        bool is_computed; /* the table has its own values; those of the file are passed over */
        bool is_numeric;  /* it is declared for quantities, unlike DATE or JSON, which have the same affinity */
        bool expects_numbers; /* is_numeric, and not just by a part of its type's name, as ENUM and INTERVAL are */
        bool is_known;    /* the table has it */
        bool has_default;
        bool is_omitted;  /* the prepared INSERT leaves it to its default */
        char decimal;     /* the decimal sign of its texts; 0: SQLite reads them as they are */
        rtree_role role;
} column_needs;

/* Set the first two members, and zero the others. */
typedef struct rows_table {
        entry_context *c;
        load_problem *problem; /* gets all errors */
        char *name;
        bool is_new;           /* this load has created it */
        bool skips;            /* LOAD_ROWS_SKIPS */
        bool keeps_text;       /* LOAD_ROWS_KEEPS_TEXT */
        bool is_untyped;       /* LOAD_ROWS_UNTYPED */
        bool is_named;         /* LOAD_ROWS_NAMED */
        bool takes_defaults;   /* LOAD_ROWS_DEFAULTS, and one of the columns has a default */
        bool is_rtree;
        uint32_t count;        /* of the file's columns */
        char **names;          /* of each column, and then NULL */
        column_needs *needs;   /* of each column */
        statement st;          /* the INSERT. The value of column i is parameter i + 1 */
        sqlite3_stmt *echo;    /* for an R*Tree: returns the values of a row as they are bound */
} rows_table;

void rows_table_open(rows_table *t, rows_file *file);
void rows_table_done(rows_table *t);

/* Switches to the INSERT that omits the columns with a default for which this row has no value. */
void rows_table_omit_missing(rows_table *t, rows_cursor row);

/* Whether the text is stored as 1 or 0: it is t, true, f or false of a CSV file, in a boolean column. */
bool rows_table_reads_boolean(const rows_table *t, const column_needs *needs, rq_bytes text);

bool rows_table_has_triggers(rows_table *t);

/* Records SQLite's error: as trouble of the machine, or else as a refusal with this text. */
void rows_table_fail(rows_table *t, int code, const char *text);

#endif
