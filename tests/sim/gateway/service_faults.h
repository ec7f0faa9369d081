/* The faults of gateway mode, in addition to those of faults.h: each service of a node dies, stops or pauses by itself,
 * and the links between them break. They come in bursts at one node, and often right after a certain frame. */
#ifndef RQ_SIM_SERVICE_FAULTS_H
#define RQ_SIM_SERVICE_FAULTS_H

#include "events.h"
#include "ipc/ipc_frame.h"

typedef struct world world;
typedef struct sim_node sim_node;

typedef enum service_fault {
        SERVICE_FAULT_NONE,
        GATEWAY_KILL, GATEWAY_KILL_IN_TURN, GATEWAY_STOP, GATEWAY_PAUSE,
        CONSENSUS_KILL, CONSENSUS_STOP, CONSENSUS_LINK_BREAKS,
        STORE_KILL, STORE_STOP, STORE_PAUSE, STORE_LINK_BREAKS,
        NODE_ISOLATED,
        SERVICE_FAULTS,
} service_fault;

typedef struct burst_step {
        ipc_type after;      /* it waits until a service of the node sends this frame; 0: it doesn't */
        uint64_t delay_us;   /* and then for at most this long */
        service_fault fault; /* NONE: the burst is over after the delay */
} burst_step;

enum { BURST_STEPS_MAX = 4 };

typedef struct service_faults {
        service_fault kinds[SERVICE_FAULTS]; /* of this seed's random bursts */
        unsigned kind_count;
        unsigned scripts;                    /* bursts that follow a script, in 1000 */
        uint64_t every_us;

        burst_step burst[BURST_STEPS_MAX + 1];
        unsigned step, victim;
        bool awaits_frame;
        uint64_t serial;                     /* of the one event that counts */
} service_faults;

void service_faults_start(world *w);
void service_faults_on_frame(world *w, const sim_node *n, ipc_type type);
void service_faults_on_fault(world *w, const event *e);
void service_faults_on_return(world *w, const event *e);
void service_faults_on_store_exit(world *w, const event *e);

#endif
