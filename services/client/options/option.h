/* A command-line option of rqsql or rqctl. packaging/commands/generate writes the tables of these rows. */
#ifndef RQ_CLIENT_OPTIONS_OPTION_H
#define RQ_CLIENT_OPTIONS_OPTION_H

#include <stdbool.h>
#include <stddef.h>

/* The id of an option with a short form is its letter. A program's other ids follow, and then the connection's. */
enum { OPTION_LETTERS_END = 256, OPTION_OWN_IDS_END = 512 };

#define OPTION_SINCE(major, minor) ((major) * 1000 + (minor))

/* The last row of a table has no name. An option with several meanings has a row for each, with the same id. */
typedef struct option_row {
        int id;
        int short_for;             /* the id of an option that gets this row's name as its value; 0: none */
        const char *name;          /* without dashes */
        const char *value;         /* its name in the help; NULL: the option takes none */
        const char *help;          /* NULL: the help omits the row */
        const char *heading;       /* in the help, before this row; may be NULL */
        const char *const *tasks;  /* of rqctl, up to a NULL. NULL: it applies to all */
        bool is_ignored_elsewhere; /* by other tasks, as in released versions. Otherwise they refuse it */
        unsigned since;            /* the version that added it; 0: up to 0.5 */
} option_row;

/* Prints the row's entry of --help. */
void option_print_help(const option_row *row);

/* Prints all entries, and the headings. */
void option_print_table(const option_row *rows);

#endif
