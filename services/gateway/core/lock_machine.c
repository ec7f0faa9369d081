#include "core/lock_machine.h"

#define ON(event, next) [LOCK_ON_##event] = LOCK_##next

static const lock_state transitions[LOCK_STATES][LOCK_EVENTS] = {
        [LOCK_FREE]              = { ON(REQUEST, REQUESTED), ON(CANCEL, FREE), ON(YIELD, YIELDED), ON(GRANT, DRAINING),
                                     ON(RELEASE, FREE) },
        [LOCK_REQUESTED]         = { ON(CANCEL, FREE), ON(YIELD, YIELDED_REQUESTED), ON(GRANT, DRAINING),
                                     ON(RELEASE, REQUESTED) },
        [LOCK_YIELDED]           = { ON(REQUEST, YIELDED_REQUESTED), ON(CANCEL, YIELDED), ON(RELEASE, FREE) },
        [LOCK_YIELDED_REQUESTED] = { ON(CANCEL, YIELDED), ON(GRANT, DRAINING), ON(RELEASE, REQUESTED) },
        [LOCK_DRAINING]          = { ON(CANCEL, DRAINING), ON(GRANT, DRAINING), ON(DRAINED, HELD), ON(KEEP, KEPT),
                                     ON(RELEASE, FREE) },
        [LOCK_HELD]              = { ON(CANCEL, HELD), ON(GRANT, DRAINING), ON(KEEP, KEPT), ON(RELEASE, FREE) },
        [LOCK_KEPT]              = { ON(CANCEL, KEPT), ON(GRANT, DRAINING), ON(RELEASE, FREE) },
};

lock_state lock_state_after(lock_state state, lock_event event) { return transitions[state][event]; }
