/* The process of rq-gateway on a machine. It starts, pauses and ends independently of consensus and the store. */
#ifndef RQ_SIM_PROCESS_H
#define RQ_SIM_PROCESS_H

#include <stdio.h>

#include "events.h"
#include "gateway/channel.h"
#include "gateway/service/embedded.h"

typedef struct gateway_process {
        embedded *service;     /* NULL: it is down */
        rq_loop *loop;
        ipc_connector *connectors[CHANNEL_KINDS];
        bool stopping, exits;
        bool dying;            /* it was killed in this callback, and has no more effects */
        uint32_t effects_left; /* until it is killed; UINT32_MAX: it isn't */
        uint64_t incarnation;  /* counts starts and ends */
        uint64_t paused_until_us;
} gateway_process;

void process_start(world *w, sim_node *n);
void process_start_later(world *w, sim_node *n, uint64_t after_us);
void process_stop(world *w, sim_node *n); /* SIGTERM; it then starts again */
void process_kill(world *w, sim_node *n); /* it does not start again by itself */

/* Every call into the process is between these two. The process may have ended when process_leave() returns. */
void process_enter(sim_node *n);
void process_leave(world *w, sim_node *n);
sim_node *process_current(void); /* the one that was entered; NULL: none */

/* Counts an effect that others could see. False: the process was killed before it. */
bool process_effect(sim_node *n);

void process_describe(const sim_node *n, FILE *out); /* one line, for the report of a failure */

#endif
