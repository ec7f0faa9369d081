/* Starts a pipeline on its stream. If its request may have been sent before under the same Idempotency-Key, this first
 * finds out what the earlier attempts did (hrana/memory.h). */
#ifndef RQ_GATEWAY_HRANA_PIPELINE_START_H
#define RQ_GATEWAY_HRANA_PIPELINE_START_H

#include "request/exchange.h"

/* Ends in pipeline_run(), or in a refusal. */
void pipeline_start(exchange *ex);

#endif
