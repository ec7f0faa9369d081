/* The HTTP responses of Hrana. Each of these functions ends the exchange, now or later. */
#ifndef RQ_GATEWAY_HRANA_PIPELINE_ANSWERS_H
#define RQ_GATEWAY_HRANA_PIPELINE_ANSWERS_H

#include "cluster/operation.h"
#include "request/conversion.h"

/* The requests have run, or the run has stopped. Keeps the stream, unless it is closed. */
void pipeline_answer(exchange *ex);

/* code: for libSQL's clients. exact: for X-Rq-Error. */
void hrana_refuse(exchange *ex, unsigned status, const char *text, const char *code, error_code exact);
void hrana_refuse_busy(exchange *ex);
void hrana_refuse_invalid(exchange *ex, const char *text);
void hrana_refuse_failed(exchange *ex, const failure_answer *refusal);
/* For a failed call, whose outcome may be unknown. */
void hrana_refuse_stopped(exchange *ex, unsigned status, const char *text, error_code error);

/* Converts the run's answer, and appends it to the results. The converter gets a hrana_outcome. */
void pipeline_convert(exchange *ex, converter *convert, void (*done)(void *ex, rq_err r));

#endif
