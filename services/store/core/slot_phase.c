#include "core/slot_phase.h"

static const slot_phase transitions[SLOT_PHASES][SLOT_EVENTS] = {
        [SLOT_FORKING]  = { [SLOT_ON_COPIED] = SLOT_WAITING,   [SLOT_ON_DAMAGED] = SLOT_FAILED },
        [SLOT_WAITING]  = { [SLOT_ON_ADMITTED] = SLOT_OPENING, [SLOT_ON_DAMAGED] = SLOT_FAILED },
        [SLOT_OPENING]  = { [SLOT_ON_OPENED] = SLOT_RUNNING,   [SLOT_ON_DAMAGED] = SLOT_FAILED },
        [SLOT_RUNNING]  = { [SLOT_ON_UNUSED] = SLOT_DRAINING,  [SLOT_ON_HALTED] = SLOT_HALTING,
                            [SLOT_ON_LOADED] = SLOT_LEAVING,   [SLOT_ON_SNAPSHOT] = SLOT_RETIRING,
                            [SLOT_ON_PURGED] = SLOT_FAILING },
        [SLOT_DRAINING] = { [SLOT_ON_DURABLE] = SLOT_CLOSING,  [SLOT_ON_PURGED] = SLOT_FAILING,
                            [SLOT_ON_STALLED] = SLOT_RUNNING,  [SLOT_ON_HALTED] = SLOT_HALTING },
        [SLOT_LEAVING]  = { [SLOT_ON_VACATED] = SLOT_OPENING,  [SLOT_ON_HALTED] = SLOT_HALTING },
        [SLOT_RETIRING] = { [SLOT_ON_CLOSED] = SLOT_WAITING },
        [SLOT_HALTING]  = { [SLOT_ON_VACATED] = SLOT_FAILING,  [SLOT_ON_DAMAGED] = SLOT_FAILED },
        [SLOT_CLOSING]  = { [SLOT_ON_CLOSED] = SLOT_WAITING },
        [SLOT_FAILING]  = { [SLOT_ON_DAMAGED] = SLOT_FAILED },
        [SLOT_FAILED]   = { [SLOT_ON_REPAIRED] = SLOT_WAITING, [SLOT_ON_SNAPSHOT] = SLOT_RETIRING },
};

slot_phase slot_phase_after(slot_phase phase, slot_event event) { return transitions[phase][event]; }
