/* Connects the repairs of single databases (repair/repairs.h) with consensus. */
#ifndef RQ_STORE_RELAY_H
#define RQ_STORE_RELAY_H

#include "state/store.h"

/* Makes s->repairs. Errors: those of repairs_new(). */
rq_err relay_setup(store *s);

/* Whether a damaged database is repaired by itself, and not by a snapshot of all. */
bool relay_replaces_one(const store *s);

/* IPC_RELAY, IPC_RELAY_PEERS and IPC_COPY_CONFIRMED. Errors: RQ_EPROTO. */
rq_err relay_on_frame(store *s, const ipc_frame *frame);

/* Sends IPC_REPAIR_STATE. */
void relay_tell_state(store *s, bool withdraws_marks);

#endif
