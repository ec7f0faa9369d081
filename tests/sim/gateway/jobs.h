/* The clients of gateway mode. Each runs one job at a time, and retries it as the manual allows: after a refusal, and
 * with an Idempotency-Key after any failure, at any node. While faults last, some clients are slow, disconnect, or
 * leave their transactions open. */
#ifndef RQ_SIM_JOBS_H
#define RQ_SIM_JOBS_H

#include "gateway/calls.h"

void jobs_start_clients(world *w);
/* A write, a read or an immediate transaction, with one attempt. */
const sim_job *jobs_probe(world *w, job_kind kind, unsigned node);

void jobs_on_client(world *w, const event *e);
void jobs_on_response(world *w, sim_call *c);
void jobs_on_continue(world *w, sim_call *last); /* the client has thought about this response */
void jobs_on_impatience(world *w, sim_call *c);
void jobs_on_overdue(world *w, sim_call *c);

#endif
