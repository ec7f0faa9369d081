/* Read replicas at distant sites. Each has an uplink with a round trip of up to three election timeouts and a low
 * rate. All of its connections share one queue in each direction, so a heartbeat waits for the appends before it. A
 * direction may fail by itself. When the faults are healed the rate limit ends, but the distance stays. */
#ifndef RQ_SIM_SITES_H
#define RQ_SIM_SITES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct world world;

enum { SITES_MAX = 2 };

typedef struct uplink {
        uint64_t one_way_us;          /* 0: the node is at no site */
        uint64_t bytes_per_s;
        uint64_t contact_interval_us; /* the node's setting, in virtual time */
        bool has_nat;                 /* nobody can connect to it */
        uint64_t busy_until_us[2];    /* outward, inward */
} uplink;

/* Decides whether this run has sites, and fits its tuning and faults to them. Returns their number. */
unsigned sites_tune(world *w);
void sites_build(world *w, unsigned count); /* the last so many nodes */

/* The leader adds a replica that isn't a member yet. */
void sites_enroll(world *w);
bool sites_are_enrolled(const world *w);

void sites_heal(world *w);

/* Queues a packet. Returns how much later it arrives than on the local network. */
uint64_t sites_transit_us(world *w, unsigned from, unsigned to, size_t bytes);

#endif
