#include "core/operation_machine.h"

#include <stdint.h>

#define ON(event, next) [OP_ON_##event] = OP_##next

static const uint8_t of_reads[OP_PHASES][OP_EVENTS] = {
        [OP_DRAFT]      = { ON(START, PENDING), ON(REDRAFT, DRAFT), ON(END, ENDED) },
        [OP_PENDING]    = { ON(SEND, SENT), ON(REDRAFT, DRAFT), ON(END, ENDED) },
        [OP_SENT]       = { ON(REFUSE, PENDING), ON(REPEAT, PENDING), ON(COLLECT, COLLECTING), ON(STREAM, STREAMING),
                            ON(END, ENDED) },
        [OP_COLLECTING] = { ON(REFUSE, PENDING), ON(REPEAT, PENDING), ON(COLLECT, COLLECTING), ON(END, ENDED) },
        [OP_STREAMING]  = { ON(STREAM, STREAMING), ON(END, ENDED) },
        [OP_ENDED]      = { ON(START, PENDING) },
};

static const uint8_t of_writes[OP_PHASES][OP_EVENTS] = {
        [OP_DRAFT]      = { ON(START, PENDING), ON(REDRAFT, DRAFT), ON(END, ENDED) },
        [OP_PENDING]    = { ON(SEND, SENT), ON(REDRAFT, DRAFT), ON(END, ENDED) },
        [OP_SENT]       = { ON(REFUSE, PENDING), ON(LOSE_LINK, IN_DOUBT), ON(COLLECT, COLLECTING),
                            ON(STREAM, STREAMING), ON(END, ENDED) },
        [OP_IN_DOUBT]   = { ON(REFUSE, PENDING), ON(COLLECT, COLLECTING), ON(STREAM, STREAMING), ON(END, ENDED) },
        [OP_COLLECTING] = { ON(COLLECT, COLLECTING), ON(END, ENDED) },
        [OP_STREAMING]  = { ON(STREAM, STREAMING), ON(END, ENDED) },
        [OP_ENDED]      = { ON(START, PENDING) },
};

operation_phase operation_phase_after(operation_phase phase, operation_event event, bool is_write) {
        return (operation_phase) (is_write ? of_writes : of_reads)[phase][event];
}
