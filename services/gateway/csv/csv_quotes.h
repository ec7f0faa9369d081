/* The meaning of a quote in a file of a database, whose backslashes may change what follows them. */
#ifndef RQ_GATEWAY_CSV_QUOTES_H
#define RQ_GATEWAY_CSV_QUOTES_H

#include "csv/csv_line.h"

typedef enum csv_quotes {
        CSV_QUOTES_NONE,        /* there are none */
        CSV_QUOTES_ARE_TEXT,    /* with tabs: PostgreSQL's text, MySQL's without ENCLOSED BY */
        CSV_QUOTES_ESCAPE,      /* MySQL's ENCLOSED BY: around all texts, with \" for one inside */
        CSV_QUOTES_DOUBLE,      /* CSV of PostgreSQL and others: with "" for one inside, and backslashes as they are */
        CSV_QUOTES_UNCLEAR,     /* around all texts, and nothing tells what a backslash is */
} csv_quotes;

/* text: the beginning of the file; last: all of it. Of syntax separator and end count. line is room to work in. */
csv_quotes csv_quotes_find(rq_bytes text, bool last, csv_syntax syntax, csv_line *line);

/* Whether quotes must be text in a file with tabs: else a value would go on behind its closing quote, or over tabs and
 * line ends, and with quotes as text each line has as many values. */
bool csv_quotes_must_be_text(rq_bytes text, bool last, csv_syntax syntax, csv_line *line);

#endif
