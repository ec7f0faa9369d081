#include "load/load_watch.h"

void load_watch_end(load_watch *w) { atomic_store(&w->group, 0); }

void load_watch_note(load_watch *w, const load_progress *before, const load_progress *after, uint64_t now_us) {
        if (!after->open) {
                load_watch_end(w);
        } else if (!before->open || before->group != after->group || before->next_number != after->next_number) {
                atomic_store(&w->heard_us, now_us); /* first: a new group never has an old time */
                atomic_store(&w->group, after->group);
        } else if (before->rival_count != after->rival_count) {
                atomic_store(&w->rival_us, now_us);
        }
}

uint64_t load_watch_find(const load_watch *w, bool snapshot_waits, uint64_t now_us, load_silence *ret_cause) {
        const uint64_t group = atomic_load(&w->group), heard_us = atomic_load(&w->heard_us);
        if (snapshot_waits && now_us > heard_us + LOAD_YIELDS_US)
                *ret_cause = SILENCE_DELAYS_SNAPSHOT;
        else if (atomic_load(&w->rival_us) > heard_us + LOAD_YIELDS_US)
                *ret_cause = SILENCE_DELAYS_LOAD;
        else if (now_us > heard_us + LOAD_IDLE_US)
                *ret_cause = SILENCE_IS_TOO_LONG;
        else
                return 0;
        return group;
}
