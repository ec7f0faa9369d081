/* What a directory of migrations means to each tool that writes one. Pure. */
#ifndef RQ_RQCTL_MIGRATE_CONVENTION_H
#define RQ_RQCTL_MIGRATE_CONVENTION_H

#include "base/bytes.h"

enum { MIGRATION_VERSION_BYTES = 256, CONVENTION_EVIDENCE_MAX = 5 };

/* The part of a file's name that a tool sorts by, or stores. For 2024-01-09-100000_orders/up.sql: */
typedef enum name_part {
        PART_VERSION, /* 2024.1.9.100000, compared as numbers */
        PART_NUMBER,  /* 2024, compared as a number */
        PART_PREFIX,  /* 20240109100000, compared as text */
        PART_NAME,    /* 2024-01-09-100000_orders, compared as text */
        PART_LABEL,   /* the same, compared as by JavaScript's localeCompare() */
} name_part;

typedef enum evidence_kind {
        EVIDENCE_MARKER,   /* only the tool writes this file. It decides even if some names don't follow the tool */
        EVIDENCE_ANY,      /* a migration has the text */
        EVIDENCE_MOST,     /* more than half of the migrations have the text */
        EVIDENCE_NEIGHBOR, /* the parent directory has this file, with the text */
        EVIDENCE_LAYOUT,   /* the names are enough */
} evidence_kind;

typedef struct convention_evidence {
        evidence_kind kind;
        const char *path, *text;
} convention_evidence;

typedef enum placeholder_form {
        PLACEHOLDERS_NONE,
        PLACEHOLDERS_BRACES,      /* ${name}, anywhere */
        PLACEHOLDERS_ENVIRONMENT, /* as in a shell, after -- +goose ENVSUB ON */
} placeholder_form;

/* A tool's own record of the applied files. The query has a row for each, with these columns:
 *   key       the part of the file's name, or NULL
 *   stamp     the journal's timestamp, or NULL
 *   checksum  SHA-256, SHA-384 or Flyway's; or NULL
 *   failed    the file was begun, but not completed
 *   through   all earlier files count as applied too
 *   optional  the directory need not have the file */
typedef struct convention_history {
        const char *table;
        const char *columns; /* a pattern for the table's column names, each enclosed in commas */
        name_part key;
        const char *query;
        bool identifies_files; /* by more than a number */
} convention_history;

/* Patterns are those of convention_matches(). */
typedef struct convention {
        const char *name;
        convention_evidence evidence[CONVENTION_EVIDENCE_MAX]; /* each is sufficient */

        const char *files;      /* its SQL migrations */
        const char *programs;   /* other files that it runs, or NULL */
        const char *repeatable; /* files that run last, and again whenever they change; or NULL */
        bool is_recursive;      /* these patterns apply in every subdirectory */
        /* A checkpoint replaces all earlier files in an empty database, and is not used in others. */
        const char *checkpoint_name, *checkpoint_text;

        const char *journal;    /* if this file exists, it lists the migrations in their order */
        name_part order;
        bool allows_duplicates; /* two files may have one number */
        bool applies_late;      /* it applies a new file that sorts before an applied one */

        const char *up, *down;  /* its comments that begin sections, without blanks and dashes; or NULL */
        bool has_many_sections; /* an up section may follow a down section */
        bool has_directives;    /* Atlas's: txtar and delimiter */
        const char *end_comment, *end_text; /* a comment or a text that ends a statement, or NULL */
        placeholder_form placeholders;
        bool keeps_keys_off;    /* PRAGMA foreign_keys=OFF lasts until the file ends, in any file with end_text */

        convention_history history;
} convention;

/* In the order of recognition. The last one is "plain", which has no evidence and no history. */
extern const convention conventions[];
extern const size_t convention_count;
#define CONVENTION_PLAIN (&conventions[convention_count - 1])

/* A shell pattern with ksh's extensions. It ignores case, and its wildcards don't match a slash. NULL matches none. */
bool convention_matches(const char *text, const char *pattern);

/* Extracts a part of a file's name: the version of "0012_x" is 12, and that of "V1_2__x" is 1.2. False: it has none. */
bool convention_name_part(const char *name, name_part part, char text[static MIGRATION_VERSION_BYTES]);

/* Compares two such parts, like strcmp(). */
int convention_compare(name_part part, const char *a, const char *b);

#endif
