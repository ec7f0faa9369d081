/* Weighs whether the first line of a CSV file names the columns, where no rule tells (csv_header.h): a row looks like
 * the rows below it, and names don't (docs/internals/loads.md#csv-and-json). */
#ifndef RQ_GATEWAY_CSV_ODDS_H
#define RQ_GATEWAY_CSV_ODDS_H

#include "csv/csv_line.h"

/* In bits: at 10 it is a thousand times as likely that the line names the columns as that it is a row, at -10 the other
 * way round. 0: nothing tells. */
typedef int csv_bits;

/* text: from that line on; last: to the end of the file. line is room to work in. Errors: RQ_ENOMEM. */
rq_err csv_odds_of_names(rq_bytes text, bool last, const csv_syntax *syntax, csv_line *line, csv_bits *ret_bits);

#endif
