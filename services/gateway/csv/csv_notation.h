/* Detects how the columns of a CSV file write numbers: 1.234,5 or 1,234.5. The decision is made for a whole column,
 * after its last value, because 1,200 alone may mean 1.2 or 1200. */
#ifndef RQ_GATEWAY_CSV_NOTATION_H
#define RQ_GATEWAY_CSV_NOTATION_H

#include "base/csv_number.h"
#include "messages/rows_writer.h"

/* The evidence from one column. Starts as all zeros. */
typedef struct csv_notation {
        unsigned seen;
        char example[CSV_NUMBER_BYTES]; /* the first value that SQLite would not read as a number */
} csv_notation;

void csv_notation_add(csv_notation *column, rq_bytes value);

/* Tells rows the notation of each of its columns. The examples are borrowed until rows_writer_finish(). */
void csv_notation_decide(const csv_notation *columns, char separator, rows_writer *rows);

#endif
