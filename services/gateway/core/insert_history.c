#include "core/insert_history.h"

#include <string.h>

#include "base/assert.h"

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
                h->records[i] = (insert_record) { .first_table = first_table, .table = table, .typical = 1 };
        }
        return &h->records[i];
}

uint32_t insert_history_rows(const insert_history *h, uint32_t first_table, uint32_t table) {
        const size_t i = index_of(h, first_table, table);
        return i < INSERT_RECORDS_MAX ? h->records[i].expected : 0;
}

static uint8_t capped(uint32_t rows) { return rows < INSERT_ROWS_MAX ? (uint8_t) rows : INSERT_ROWS_MAX; }

static void expect_unless_import(insert_record *r, uint8_t rows) {
        if (rows > r->expected && rows <= INSERT_SPREAD * r->typical + INSERT_SLACK)
                r->expected = rows;
}

/* At least 1. */
static uint8_t typical_size(const insert_record *r) {
        uint8_t sorted[INSERT_RECENT_SIZES];
        for (size_t i = 0; i < INSERT_RECENT_SIZES; i++) {
                size_t at = i;
                for (; at > 0 && sorted[at - 1] > r->sizes[i]; at--)
                        sorted[at] = sorted[at - 1];
                sorted[at] = r->sizes[i];
        }
        return sorted[INSERT_RECENT_SIZES / 4 - 1] ?: 1;
}

static void add_size(insert_record *r, uint8_t rows) {
        memmove(r->sizes + 1, r->sizes, INSERT_SIZES - 1);
        r->sizes[0] = rows;
        r->typical = typical_size(r);
        r->expected = 0;
        for (size_t i = 0; i < INSERT_SIZES; i++)
                expect_unless_import(r, r->sizes[i]);
}

void insert_history_note_open(insert_history *h, uint32_t first_table, insert_size size) {
        expect_unless_import(find_or_add(h, first_table, size.table), capped(size.rows));
}

void insert_history_note_finished(insert_history *h, const insert_size *sizes, size_t count) {
        rq_assert(count > 0);
        for (size_t i = 0; i < count; i++)
                (void) find_or_add(h, sizes[0].table, sizes[i].table);
        for (insert_record *r = h->records; r < h->records + count_of(h); r++) {
                if (r->first_table != sizes[0].table)
                        continue;
                size_t i = 0;
                while (i < count && sizes[i].table != r->table)
                        i++;
                add_size(r, i < count ? capped(sizes[i].rows) : 0);
        }
}

bool insert_history_has_client_keys(const insert_history *h, uint32_t table) {
        const size_t i = index_of(h, 0, table);
        return i < INSERT_RECORDS_MAX && h->records[i].keyed_steps == INSERT_KEYED_STEPS;
}

void insert_history_note_keys(insert_history *h, uint32_t table, bool were_generated) {
        if (were_generated && index_of(h, 0, table) == INSERT_RECORDS_MAX)
                return;
        insert_record *r = find_or_add(h, 0, table);
        if (were_generated)
                r->keyed_steps = 0;
        else if (r->keyed_steps < INSERT_KEYED_STEPS)
                r->keyed_steps++;
}
