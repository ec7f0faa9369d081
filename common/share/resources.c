#include "share/resources.h"

#include <stddef.h>

const resource resource_table[RESOURCE_COUNT] = {
#define X(id, ...) [RESOURCE_##id] = { __VA_ARGS__ },
        RESOURCES(X)
#undef X
};

uint64_t resource_reserve(resource_id id, uint64_t limit) {
        const unsigned percent = resource_table[id].reserve_percent;
        const uint64_t reserve = limit / 100 * percent + limit % 100 * percent / 100;
        return reserve > RESOURCE_RESERVE_MIN ? reserve : RESOURCE_RESERVE_MIN;
}
