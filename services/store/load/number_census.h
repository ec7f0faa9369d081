/* Finds the values of a load that were stored as text by mistake: all of a new TEXT column that is mostly numbers, or
 * any value of an existing numeric or boolean column. It only observes. */
#ifndef RQ_STORE_NUMBER_CENSUS_H
#define RQ_STORE_NUMBER_CENSUS_H

#include "load/load_warnings.h"
#include "load/rows_table.h"

typedef struct number_census number_census;

/* Borrows the open table. Release the result with free(). NULL: out of memory. */
number_census *number_census_new(const rows_table *table);

/* row: the values of a row that was inserted. record: its number in the file, from 1. */
void number_census_add(number_census *census, rows_cursor row, uint64_t line, uint64_t record);

/* Names each such column, its first value that is not a plain number, and the option that reads the numbers. */
void number_census_warn(const number_census *census, load_warnings *warnings);

#endif
