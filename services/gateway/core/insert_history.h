/* How many rows recent transactions have inserted into each table, by the first table that they inserted into.
 * Tables are table_name_hash() values. {0} is empty. When it is full, the oldest record is replaced. */
#ifndef RQ_GATEWAY_INSERT_HISTORY_H
#define RQ_GATEWAY_INSERT_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
        INSERT_RECORDS_MAX    = 256,
        INSERT_ROWS_MAX       = 256, /* that is expected of a transaction in one table */
        INSERT_PERIOD_COMMITS = 128, /* a maximum is remembered for one to two such periods */
        INSERT_KEYED_STEPS    = 4,
};

typedef struct insert_record {
        uint32_t first_table, table; /* first_table 0: `count` is of steps in a row that generated no id */
        uint16_t rows, earlier_rows; /* the maximum of this period, and of the one before */
        uint16_t count;              /* of commits in this period */
} insert_record;

typedef struct insert_history {
        size_t added;
        insert_record records[INSERT_RECORDS_MAX];
} insert_history;

uint32_t insert_history_rows(const insert_history *h, uint32_t first_table, uint32_t table);
void insert_history_note(insert_history *h, uint32_t first_table, uint32_t table, uint32_t rows);
void insert_history_age(insert_history *h, uint32_t first_table); /* one such transaction has committed */

/* Whether the last INSERT_KEYED_STEPS inserts into the table have generated no id. */
bool insert_history_has_client_keys(const insert_history *h, uint32_t table);
void insert_history_note_keys(insert_history *h, uint32_t table, bool were_generated);

#endif
