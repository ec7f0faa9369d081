/* A consensus node as a whole: creates the parts, and opens the directory and the sockets. */
#ifndef RQ_CONSENSUS_SERVICE_H
#define RQ_CONSENSUS_SERVICE_H

#include "node/parts.h"

typedef struct consensus consensus;

/* Errors (logged): RQ_ECONFIG, RQ_ECORRUPT and the like. */
rq_err consensus_new(const consensus_options *options, consensus **ret_consensus);
consensus *consensus_free(consensus *c);

/* Takes nothing new, writes what it has taken, and then calls on_stopped(). */
void consensus_stop(consensus *c);

/* Reads files again that may have changed: certificates. */
void consensus_reload(consensus *c);

const parts *consensus_parts(const consensus *c);

#endif
