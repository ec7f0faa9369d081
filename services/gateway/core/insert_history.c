#include "core/insert_history.h"

static size_t count_of(const insert_history *h) {
        return h->added < INSERT_RECORDS_MAX ? h->added : INSERT_RECORDS_MAX;
}

/* INSERT_RECORDS_MAX if there is none. */
static size_t index_of(const insert_history *h, uint32_t first_table, uint32_t table) {
        for (size_t i = 0; i < count_of(h); i++)
                if (h->records[i].table == table && h->records[i].first_table == first_table)
                        return i;
        return INSERT_RECORDS_MAX;
}

static insert_record *find_or_add(insert_history *h, uint32_t first_table, uint32_t table) {
        size_t i = index_of(h, first_table, table);
        if (i == INSERT_RECORDS_MAX) {
                i = h->added++ % INSERT_RECORDS_MAX;
                h->records[i] = (insert_record) { .first_table = first_table, .table = table };
        }
        return &h->records[i];
}

uint32_t insert_history_rows(const insert_history *h, uint32_t first_table, uint32_t table) {
        const size_t i = index_of(h, first_table, table);
        if (i == INSERT_RECORDS_MAX)
                return 0;
        const insert_record *r = &h->records[i];
        return r->rows > r->earlier_rows ? r->rows : r->earlier_rows;
}

void insert_history_note(insert_history *h, uint32_t first_table, uint32_t table, uint32_t rows) {
        insert_record *r = find_or_add(h, first_table, table);
        if (rows > r->rows)
                r->rows = rows < INSERT_ROWS_MAX ? (uint16_t) rows : INSERT_ROWS_MAX;
}

void insert_history_age(insert_history *h, uint32_t first_table) {
        for (insert_record *r = h->records; r < h->records + count_of(h); r++)
                if (r->first_table == first_table && ++r->count == INSERT_PERIOD_COMMITS)
                        *r = (insert_record) { .first_table = first_table, .table = r->table, .earlier_rows = r->rows };
}

bool insert_history_has_client_keys(const insert_history *h, uint32_t table) {
        const size_t i = index_of(h, 0, table);
        return i < INSERT_RECORDS_MAX && h->records[i].count == INSERT_KEYED_STEPS;
}

void insert_history_note_keys(insert_history *h, uint32_t table, bool were_generated) {
        if (were_generated && index_of(h, 0, table) == INSERT_RECORDS_MAX)
                return;
        insert_record *r = find_or_add(h, 0, table);
        if (were_generated)
                r->count = 0;
        else if (r->count < INSERT_KEYED_STEPS)
                r->count++;
}
