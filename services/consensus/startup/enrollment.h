/* Takes the node into a cluster. A node in no cluster bootstraps one with others (membership/forming.h), and asks to
 * join an existing one (membership/joining.h). The first to succeed writes the directory, which is then reopened. A
 * member connects to the other members and to its store.
 *
 * Several bootstraps may compete. While this node has promised nothing, it adopts the one that wins. If most of its
 * members have ended up in another cluster, no leader can ever be elected: it restarts in no cluster, and joins. */
#ifndef RQ_CONSENSUS_ENROLLMENT_H
#define RQ_CONSENSUS_ENROLLMENT_H

#include "cluster/leader.h"
#include "context/part.h"
#include "membership/former_address.h"
#include "membership/forming.h"
#include "membership/join_auth.h"
#include "membership/joining.h"
#include "membership/lookout.h"
#include "membership/old_copies.h"
#include "membership/roster.h"
#include "startup/directory.h"

struct enrollment;
extern const part enrollment_part;
rq_err enrollment_init(struct enrollment *e, node_context *node, struct directory *directory,
                       struct former_address *former_address, const struct join_auth *join_auth,
                       const struct leader *leader, const struct lookout *lookout, const struct old_copies *old_copies,
                       struct roster *roster);

/* To be called when the directory is open, and the peers exist. Errors are logged. */
rq_err enrollment_begin(struct enrollment *e);
/* Stops bootstrapping and joining. To be called before the peers are freed. */
void enrollment_end(struct enrollment *e);

/* The addresses that rq-discovery has found, in the form of -join. alone: a new node bootstraps a cluster of itself.
 * Errors: those of joining_set_seeds(). */
rq_err enrollment_set_addresses(struct enrollment *e, const char *addresses, bool alone);

/* See the callbacks of these names in peers.h. */
void enrollment_on_hello(struct enrollment *e);
rq_err enrollment_on_found(struct enrollment *e, const peer_hello *from, bool virgin, rq_bytes record);
void enrollment_on_join_reply(struct enrollment *e, const peer_hello *from, const peer_join_reply *reply,
                              rq_bytes payload);
void enrollment_on_removed(struct enrollment *e, const peer_hello *from, raft_index configuration);

/* NULL: not in progress. */
const forming *enrollment_forming(const struct enrollment *e);
const joining *enrollment_joining(const struct enrollment *e);

#endif
