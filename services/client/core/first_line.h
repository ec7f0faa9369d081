/* Reads the beginning of a file with rows, for .import. */
#ifndef RQ_CLIENT_CORE_FIRST_LINE_H
#define RQ_CLIENT_CORE_FIRST_LINE_H

#include <stdio.h>

#include "core/answer_tree.h"

typedef enum first_line {
        FIRST_LINE_UNKNOWN,     /* the file isn't plain text, the names stand further down, or a few are no column's */
        FIRST_LINE_IS_NAMES,    /* of the table's columns, and nothing else */
        FIRST_LINE_IS_ROW,
} first_line;

/* columns: rows with one name each. */
first_line first_line_look(const char *file, const json_value *columns);

/* Opens the file without its first rows. In their place are as many empty lines as they had, so that all others keep
 * their numbers. A quote may hold line ends. NULL: errno says why; EILSEQ: it isn't plain text. */
FILE *first_lines_skip(const char *file, unsigned long rows);

#endif
