#include "core/load_machine.h"

#define TO(phase) (1U << LOAD_##phase)

static const unsigned transitions[LOAD_PHASES] = {
        [LOAD_GATHERING]  = TO(SENDING) | TO(COMMITTING) | TO(ASKING_KEY) | TO(ABORTING) | TO(ENDED),
        [LOAD_SENDING]    = TO(GATHERING) | TO(SKIPPING) | TO(ASKING_KEY) | TO(ABORTING) | TO(ENDED),
        [LOAD_COMMITTING] = TO(ASKING_KEY) | TO(ABORTING) | TO(ENDED),
        [LOAD_ASKING_KEY] = TO(SKIPPING) | TO(ENDED),
        [LOAD_SKIPPING]   = TO(ABORTING) | TO(ENDED),
        [LOAD_ABORTING]   = TO(ENDED),
};

bool load_phase_may_follow(load_phase phase, load_phase next) { return (transitions[phase] & 1U << next) != 0; }
