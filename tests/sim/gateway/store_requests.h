/* The model store's side of its link to the gateway (proto/README.md): results, reads, and the steps of transactions.
 * All of this state ends with the store's process. */
#ifndef RQ_SIM_STORE_REQUESTS_H
#define RQ_SIM_STORE_REQUESTS_H

#include "gateway/channel.h"
#include "record.h"

typedef struct store_requests {
        bool is_linked;      /* HELLO was exchanged */
        bool is_stopping;
        uint64_t paused_until_us;
        rq_buf waiting;      /* waiting_read */
        rq_buf kept;         /* kept_result: for a gateway that is not connected */
        rq_buf transactions; /* sim_transaction */
} store_requests;

void store_requests_end(world *w, sim_node *n);
void store_requests_stop(world *w, sim_node *n); /* SIGTERM: it refuses reads until it ends */
void store_requests_unlink(sim_node *n);

channel_taker store_requests_take;
void store_requests_on_read_at(world *w, sim_node *n, const ipc_frame *frame);
void store_requests_on_entry(world *w, sim_node *n, const record_header *header, rq_bytes body);
void store_requests_serve(world *w, sim_node *n); /* the reads whose index is applied */

#endif
