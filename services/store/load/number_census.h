/* Finds the values of a load that were stored as text by mistake: all of a new TEXT column that is mostly numbers, or
 * any value of an existing numeric or boolean column. Such a load is refused. */
#ifndef RQ_STORE_NUMBER_CENSUS_H
#define RQ_STORE_NUMBER_CENSUS_H

#include "load/rows_table.h"

typedef struct number_census number_census;

/* Borrows the open table. Release the result with free(). NULL: out of memory. */
number_census *number_census_new(const rows_table *table);

/* row: the values of a row that was inserted. record: its number in the file, from 1. */
void number_census_add(number_census *census, rows_cursor row, uint64_t line, uint64_t record);

/* Refuses the load if there is such a column. Names the first one's value, and the options that read the numbers. */
void number_census_judge(const number_census *census);

/* For on-error=skip: whether this row has text for an existing numeric or boolean column. */
enum { NUMBER_CENSUS_WHY_BYTES = 160 };
bool number_census_finds_text(const rows_table *table, rows_cursor row, char ret_why[static NUMBER_CENSUS_WHY_BYTES]);

#endif
