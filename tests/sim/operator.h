/* Life mode: machines begin with empty disks and bootstrap a cluster. An operator then does some of the things that the
 * manual describes, one after another, while the usual faults continue.
 *
 * The operator keeps the role that each machine is to have, and asks gateways for changes until the committed
 * configuration agrees. An operation is a script (operations.c) that begins and ends in that state. */
#ifndef RQ_SIM_OPERATOR_H
#define RQ_SIM_OPERATOR_H

#include "net.h"

typedef enum operator_role { ROLE_NONE, ROLE_VOTER, ROLE_REPLICA } operator_role;

enum { OPERATIONS_COUNT = 10 };

typedef struct operation {
        const char *name;
        /* Chooses the machines. False: it isn't possible in this cluster, or not now. */
        bool (*begin)(world *w);
        /* Called at each tick, with operator.step from 0. True: it is over. */
        bool (*advance)(world *w);
} operation;

extern const operation operations[OPERATIONS_COUNT];

typedef struct operator {
        operator_role wanted[NET_NODES_MAX];
        unsigned left;                   /* operations */
        unsigned finished, counts[OPERATIONS_COUNT];
        uint64_t ask_us;                 /* when gateways are asked again */
        bool may_wipe_a_founder;         /* during the bootstrap */

        /* The operation under way. */
        const operation *current;        /* NULL: none */
        unsigned step;
        sim_node *target, *other;
        sim_node *absent;                /* a voter that is off: no new quorum may depend on it. NULL: none */
        uint64_t until_us;
        disk *copy;
        uint64_t copy_start;             /* the number of the last start that the copy knows */
} operator;

void operator_start(world *w);
void operator_done(operator *o);
void operator_on_tick(world *w);
bool operator_has_finished(const world *w); /* also in the other modes */

/* For operations.c. */
bool operator_is_settled(const world *w); /* the committed configuration is the wanted one, and all members have it */
void operator_switch_off(world *w, sim_node *n);
void operator_switch_on(world *w, sim_node *n);
void operator_wipe(world *w, sim_node *n); /* of a machine that is off */

#endif
