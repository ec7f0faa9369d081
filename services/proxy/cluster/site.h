/* Which nodes are near the proxy, and how often each node is probed. Loop thread only.
 *
 * A proxy is *at a site* if -nodes lists only read replicas, or with -local-reads on. The listed nodes are then *near*.
 * A discovered read replica is a *spare*: it may be at another site, behind NAT or on a metered link. */
#ifndef RQ_PROXY_SITE_H
#define RQ_PROXY_SITE_H

#include "cluster/nodes.h"

enum { PROBE_INTERVAL_US = 250 * 1000 };

/* A node has been added, or has told its role. */
void site_update(nodes *all);

/* Whether a read with this query and these header lines goes to a near node first. */
bool site_takes_read(const nodes *all, rq_bytes query, rq_bytes fields);

/* Whether the node is a spare that is not needed now, and gets no probes. */
bool site_lets_rest(const node *n);

/* Whether only a request that is kept waiting makes the proxy probe this node often: see nodes_hurry(). */
bool site_saves_probes(const node *n);

/* usual_us: what the node's state calls for. */
uint64_t site_probe_interval_us(const node *n, uint64_t usual_us);
uint64_t site_probe_timeout_us(const node *n);

#endif
