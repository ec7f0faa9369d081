#include "snapshot/snapshot_slots.h"

static size_t least_advanced_replica(const snapshot_slot *slots) {
        size_t found = SNAPSHOT_SLOTS;
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++)
                if (slots[i].is_used && slots[i].is_replica &&
                    (found == SNAPSHOT_SLOTS || slots[i].offset < slots[found].offset))
                        found = i;
        return found;
}

size_t snapshot_slots_choose(const snapshot_slot slots[static SNAPSHOT_SLOTS], bool is_replica, bool is_slow) {
        size_t unused = SNAPSHOT_SLOTS, replicas = 0, slow = 0;
        for (size_t i = 0; i < SNAPSHOT_SLOTS; i++) {
                if (!slots[i].is_used)
                        unused = i;
                replicas += slots[i].is_used && slots[i].is_replica;
                slow += slots[i].is_used && slots[i].is_replica && slots[i].is_slow;
        }
        if (!is_replica)
                return unused < SNAPSHOT_SLOTS ? unused : least_advanced_replica(slots);
        if (replicas < SNAPSHOT_REPLICA_SLOTS)
                return is_slow && slow >= SNAPSHOT_SLOW_SLOTS ? SNAPSHOT_SLOTS : unused;
        return !is_slow && slow > SNAPSHOT_SLOW_SLOTS ? least_advanced_replica(slots) : SNAPSHOT_SLOTS;
}
