/* Repair mode: each store has one named database, the tenant, whose rows may be wrong and whose pages may be damaged. A
 * damaged or refuted tenant is stopped, and replaced by any other member's copy, right or wrong. The stores keep the
 * contract of RELAY, RELAY_PEERS, REPAIR_STATE and COPY_CONFIRMED in proto/README.md. */
#ifndef RQ_SIM_REPAIRS_H
#define RQ_SIM_REPAIRS_H

#include "store.h"

enum { TENANT = 1 }; /* its number */

typedef struct repairs {
        /* The value of store_state.corruption that means wrong rows; 0: none does. The operator corrects all copies at
         * once, also those in transit, by resetting it. */
        uint64_t wrong;
        uint64_t stalemate_us; /* since when the cluster cannot tell who is right; 0: it can */
        uint64_t repaired, wrong_copies, confirmed;
} repairs;

void repairs_start(world *w);
void repairs_on_tick(world *w);
bool repairs_are_finished(const world *w); /* no tenant is stopped, or an unconfirmed copy */

/* What a store's wrong rows add to its hashes. In other modes, this is state->corruption. */
uint64_t repairs_corruption(const world *w, const store_state *state);

/* The store's side. Outside repair mode, these do nothing. */
void repairs_after_fetch(world *w, sim_node *n);
void repairs_on_peers(world *w, sim_node *n, rq_bytes body);
void repairs_on_relay(world *w, sim_node *n, rq_bytes body, rq_bytes payload);
void repairs_on_confirmed(world *w, sim_node *n, rq_bytes body);
void repairs_stop_tenant(world *w, sim_node *n, bool differs);

#endif
