#include "execute/rowid_conflicts.h"

#include <stdatomic.h>

#include "id_floor.h"

static uint32_t next_table(const Rq__Statement *text, size_t *at) {
        return sql_next_insert_table(rq_bytes_of(text->sql.data, text->sql.len), at);
}

static uint32_t second_of(uint64_t clock_us) { return (uint32_t) (clock_us / 1000000); }
static uint32_t table_of(uint64_t slot) { return (uint32_t) (slot >> 32); }

/* A note may be from the future, since clocks differ and are set back. */
static uint32_t distance_s(uint64_t slot, uint64_t clock_us) {
        const uint32_t noted_s = (uint32_t) slot, now_s = second_of(clock_us);
        return slot == 0 ? UINT32_MAX : noted_s > now_s ? noted_s - now_s : now_s - noted_s;
}

static void note_table(rowid_conflicts *c, uint32_t table, uint64_t clock_us) {
        size_t chosen = 0;
        uint32_t farthest_s = 0;
        for (size_t i = 0; i < ROWID_CONFLICT_TABLES; i++) {
                const uint64_t slot = atomic_load(&c->tables[i]);
                if (table_of(slot) == table) {
                        chosen = i;
                        break;
                }
                if (distance_s(slot, clock_us) > farthest_s) {
                        farthest_s = distance_s(slot, clock_us);
                        chosen = i;
                }
        }
        atomic_store(&c->tables[chosen], (uint64_t) table << 32 | second_of(clock_us));
}

void rowid_conflicts_note(rowid_conflicts *c, Rq__Statement *const *texts, size_t count, uint64_t clock_us) {
        for (size_t i = 0; i < count; i++) {
                size_t at = 0;
                for (uint32_t table; (table = next_table(texts[i], &at)) != 0;)
                        note_table(c, table, clock_us);
        }
}

static bool inserts_into_any(const Rq__Statement *text, const uint32_t *tables, size_t count) {
        size_t at = 0;
        for (uint32_t table; (table = next_table(text, &at)) != 0;)
                for (size_t i = 0; i < count; i++)
                        if (tables[i] == table)
                                return true;
        return false;
}

bool rowid_conflicts_expected(const rowid_conflicts *c, Rq__Statement *const *texts, size_t count, uint64_t clock_us) {
        uint32_t recent[ROWID_CONFLICT_TABLES];
        size_t recent_count = 0;
        for (size_t i = 0; i < ROWID_CONFLICT_TABLES; i++) {
                const uint64_t slot = atomic_load(&c->tables[i]);
                if (distance_s(slot, clock_us) < ROWID_CONFLICT_KEEP_S)
                        recent[recent_count++] = table_of(slot);
        }
        for (size_t i = 0; i < count && recent_count > 0; i++)
                if (inserts_into_any(texts[i], recent, recent_count))
                        return true;
        return false;
}
