#include "core/fair_share.h"

#include <stdlib.h>

static int ascending(const void *a, const void *b) {
        const uint64_t x = *(const uint64_t *) a, y = *(const uint64_t *) b;
        return (x > y) - (x < y);
}

uint64_t fair_share(uint64_t *sizes, size_t count, uint64_t budget) {
        size_t i = 0;
        for (uint64_t left = budget; i < count && sizes[i] <= left; i++)
                left -= sizes[i];
        if (i == count)
                return FAIR_SHARE_UNLIMITED;
        qsort(sizes, count, sizeof *sizes, ascending);
        for (i = 0; sizes[i] <= budget / (count - i); i++)
                budget -= sizes[i];
        return budget / (count - i);
}
