/* A client that opens a stream for each statement may expect a setting or a transaction to hold for the next one. If
 * such a sequel ends with its stream, the next write on the same WebSocket is refused. Sequels are sets of bits, which
 * rq-proxy carries between nodes (common/hrana/relayed.h): their values never change. */
#ifndef RQ_GATEWAY_HRANA_SEQUEL_H
#define RQ_GATEWAY_HRANA_SEQUEL_H

#include "hrana/run.h"

/* The sequels that would be lost if the run's stream ended now. */
uint32_t hrana_sequels_of(const hrana_run *run);

enum { HRANA_SEQUEL_TEXT_BYTES = 256 };

/* Writes the refusal for a set that is not empty. Returns the part of the set that this refusal settles. */
uint32_t hrana_sequels_explain(uint32_t lost, char text[static HRANA_SEQUEL_TEXT_BYTES]);

#endif
