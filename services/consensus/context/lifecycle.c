#include "context/lifecycle.h"

#include "base/assert.h"

/* State and event give the next state; 0: not allowed. Each event belongs to one region.
 *
 * The directory is reopened after joining and after a snapshot. Its files may have been quarantined or changed by
 * then, so any membership state can follow. A removal is in no file, and outlasts the reopening. */
static const lifecycle_state transitions[LIFECYCLE_STATES][LIFECYCLE_EVENTS] = {
        [LIFECYCLE_UNFORMED] = {
                [LIFECYCLE_OPEN_UNFORMED]    = LIFECYCLE_UNFORMED,
                [LIFECYCLE_OPEN_MEMBER]      = LIFECYCLE_MEMBER,
                [LIFECYCLE_OPEN_LEFT_BEHIND] = LIFECYCLE_LEFT_BEHIND,
        },
        [LIFECYCLE_MEMBER] = {
                [LIFECYCLE_OPEN_UNFORMED]    = LIFECYCLE_UNFORMED,
                [LIFECYCLE_OPEN_MEMBER]      = LIFECYCLE_MEMBER,
                [LIFECYCLE_OPEN_LEFT_BEHIND] = LIFECYCLE_LEFT_BEHIND,
                [LIFECYCLE_REMOVE]           = LIFECYCLE_REMOVED,
        },
        [LIFECYCLE_REMOVED] = {
                [LIFECYCLE_OPEN_UNFORMED]    = LIFECYCLE_UNFORMED,
                [LIFECYCLE_OPEN_MEMBER]      = LIFECYCLE_REMOVED,
                [LIFECYCLE_OPEN_LEFT_BEHIND] = LIFECYCLE_LEFT_BEHIND,
                [LIFECYCLE_READMIT]          = LIFECYCLE_MEMBER,
        },
        [LIFECYCLE_LEFT_BEHIND] = {
                [LIFECYCLE_OPEN_UNFORMED]    = LIFECYCLE_UNFORMED,
                [LIFECYCLE_OPEN_MEMBER]      = LIFECYCLE_REMOVED,
                [LIFECYCLE_OPEN_LEFT_BEHIND] = LIFECYCLE_LEFT_BEHIND,
        },
        [LIFECYCLE_RUNNING]    = { [LIFECYCLE_STOP] = LIFECYCLE_STOPPING, [LIFECYCLE_RESTART] = LIFECYCLE_RESTARTING },
        [LIFECYCLE_STOPPING]   = { [LIFECYCLE_STOP] = LIFECYCLE_STOPPING, [LIFECYCLE_RESTART] = LIFECYCLE_ABORTING },
        [LIFECYCLE_RESTARTING] = { [LIFECYCLE_STOP] = LIFECYCLE_ABORTING },
        [LIFECYCLE_ABORTING]   = { [LIFECYCLE_STOP] = LIFECYCLE_ABORTING },
};

bool lifecycle_allows(const lifecycle *l, lifecycle_event event) {
        return transitions[l->membership][event] != 0 || transitions[l->process][event] != 0;
}

void lifecycle_advance(lifecycle *l, lifecycle_event event) {
        rq_assert(lifecycle_allows(l, event));
        lifecycle_state *region = transitions[l->membership][event] != 0 ? &l->membership : &l->process;
        *region = transitions[*region][event];
}
