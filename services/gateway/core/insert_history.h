/* How many rows a transaction is expected to insert into each table, by the first table that it inserts into.
 *
 * Expecting too few rows causes a conflict, and expecting too many wastes ids. So the estimate is the largest of the
 * last INSERT_SIZES sizes, leaving out imports: sizes far above the typical one. That is the lower quartile of the last
 * INSERT_RECENT_SIZES, so large sizes count only while more than three quarters of all transactions are large.
 *
 * Tables are table_name_hash() values. {0} is empty. When it is full, the oldest record is replaced. */
#ifndef RQ_GATEWAY_INSERT_HISTORY_H
#define RQ_GATEWAY_INSERT_HISTORY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

enum {
        INSERT_RECORDS_MAX  = 256,
        INSERT_ROWS_MAX     = UINT8_MAX, /* that is expected of a transaction in one table */
        INSERT_SIZES        = 128,
        INSERT_RECENT_SIZES = 16,
        INSERT_SPREAD       = 8,  /* an import has more than this multiple of the typical size, */
        INSERT_SLACK        = 12, /* plus this */
        INSERT_KEYED_STEPS  = 4,
};

typedef struct insert_record {
        uint32_t first_table, table; /* first_table 0: only keyed_steps is used */
        uint8_t keyed_steps;         /* in a row that generated no id */
        uint8_t typical, expected;
        uint8_t sizes[INSERT_SIZES]; /* the newest first; 0: that transaction did not insert into the table */
} insert_record;

typedef struct insert_history {
        size_t added;
        insert_record records[INSERT_RECORDS_MAX];
} insert_history;

typedef struct insert_size { uint32_t table, rows; } insert_size;

uint32_t insert_history_rows(const insert_history *h, uint32_t first_table, uint32_t table);
/* An open transaction has reached this size. That counts until the next one with this first table finishes. */
void insert_history_note_open(insert_history *h, uint32_t first_table, insert_size size);
/* A transaction has finished with these sizes, of which the first is that of its first table. */
void insert_history_note_finished(insert_history *h, const insert_size *sizes, size_t count);

/* Whether the last INSERT_KEYED_STEPS inserts into the table have generated no id. */
bool insert_history_has_client_keys(const insert_history *h, uint32_t table);
void insert_history_note_keys(insert_history *h, uint32_t table, bool were_generated);

#endif
