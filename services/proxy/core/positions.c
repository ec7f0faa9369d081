#include "core/positions.h"

#include <string.h>

/* Where the database is, or would be inserted. */
static size_t offset_of(const positions *p, uint64_t database) {
        size_t low = 0, high = p->count;
        while (low < high) {
                const size_t middle = low + (high - low) / 2;
                if (p->sorted[middle].database < database)
                        low = middle + 1;
                else
                        high = middle;
        }
        return low;
}

uint64_t positions_get(const positions *p, uint64_t database) {
        const size_t at = offset_of(p, database);
        return at < p->count && p->sorted[at].database == database ? p->sorted[at].index : p->evicted;
}

static void evict_lowest(positions *p) {
        size_t lowest = 0;
        for (size_t i = 1; i < p->count; i++)
                if (p->sorted[i].index < p->sorted[lowest].index)
                        lowest = i;
        if (p->sorted[lowest].index > p->evicted)
                p->evicted = p->sorted[lowest].index;
        p->count--;
        memmove(p->sorted + lowest, p->sorted + lowest + 1, (p->count - lowest) * sizeof p->sorted[0]);
}

void positions_raise(positions *p, uint64_t database, uint64_t index) {
        if (index <= positions_get(p, database))
                return;
        size_t at = offset_of(p, database);
        if (at == p->count || p->sorted[at].database != database) {
                if (p->count == POSITIONS_MAX) {
                        evict_lowest(p);
                        at = offset_of(p, database);
                }
                memmove(p->sorted + at + 1, p->sorted + at, (p->count - at) * sizeof p->sorted[0]);
                p->count++;
        }
        p->sorted[at] = (struct position) { .database = database, .index = index };
        if (index > p->highest)
                p->highest = index;
}

void positions_clear(positions *p) {
        p->highest = p->evicted = 0;
        p->count = 0;
}
