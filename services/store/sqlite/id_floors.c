#include "sqlite/id_floors.h"

/* packaging/sqlite/27-rowid-hook.patch */
typedef sqlite3_int64 rowid_hook(void *arg, const char *table, sqlite3_int64 choice);
void rq_sqlite_rowid_hook(sqlite3 *db, rowid_hook *hook, void *arg);

static uint64_t distance(int64_t low, int64_t high) { return (uint64_t) high - (uint64_t) low; }

static void note(id_range *range, int64_t id) {
        if (range->count == 0)
                range->first = id;
        const uint64_t above = id > range->first ? distance(range->first, id) : 0;
        if (above >= range->count)
                range->count = above < ID_GAP_MAX ? (uint32_t) above + 1 : ID_GAP_MAX;
}

static sqlite3_int64 choose(void *arg, const char *table, sqlite3_int64 choice) {
        id_floors *f = arg;
        const uint32_t hash = table_name_hash(rq_bytes_text(table));
        size_t i = 0;
        while (i < f->count && f->floors[i].table != hash)
                i++;
        if (i == f->count)
                return choice;
        id_floor *floor = &f->floors[i];
        if (floor->skip > 0 && choice < INT64_MAX - floor->skip)
                floor->id = choice + floor->skip;
        floor->skip = 0;
        if (floor->id > choice && distance(choice, floor->id) > ID_GAP_MAX)
                floor->id = 0;
        const int64_t id = floor->id != 0 && floor->id > choice ? floor->id : choice;
        if (f->generated[i].count == 0 || id < f->to_record[i])
                f->to_record[i] = id;
        note(&f->generated[i], id);
        f->has_raised |= id != choice;
        return id;
}

void id_floors_begin(id_floors *f, sqlite3 *db, Rq__IdFloor *const *floors, size_t count) {
        f->count = count < ID_FLOORS_MAX ? count : ID_FLOORS_MAX;
        f->has_raised = false;
        for (size_t i = 0; i < f->count; i++) {
                f->floors[i] = (id_floor) { .table = floors[i]->table, .id = floors[i]->id, .skip = floors[i]->skip };
                f->generated[i] = (id_range) {0};
                f->to_record[i] = 0;
        }
        rq_sqlite_rowid_hook(db, count > 0 ? choose : NULL, f);
}

void id_floors_end(sqlite3 *db) { rq_sqlite_rowid_hook(db, NULL, NULL); }
