/* The data folder within the running service. It is opened at the start, and opened anew when the
 * node has been taken into a cluster. */
#ifndef RQ_CONSENSUS_FOLDER_H
#define RQ_CONSENSUS_FOLDER_H

#include "node/consensus.h"

/* store: the rules for the link to the store, which stands as long as the folder is open. Errors: RQ_ENOMEM and the
 * like. */
rq_err folder_new(consensus *c, const ipc_handlers *store, struct folder **ret_folder);
struct folder *folder_free(struct folder *f); /* accepts NULL, returns it */

/* Opens identity, log, driver and writer. c->unformed then says whether the node is in no cluster
 * yet. Errors, logged: see founding_open(). */
rq_err folder_open(consensus *c);

/* Closes log, driver and writer. folder_leave() first tells whoever waits for an answer why there is none. */
void folder_close(consensus *c);
void folder_leave(consensus *c, const char *why);
/* Opens them anew with what the folder holds now. An error starts the service anew, which says what is wrong. */
void folder_reopen(consensus *c);

/* Whether the node is in a cluster, but its folder holds nothing but the founding. Such a node has
 * promised nothing to anybody. */
bool folder_is_virgin(const consensus *c);

/* Whether the node has founded a cluster of itself, and never had another member. A start with -join refuses it. */
bool folder_was_always_alone(const consensus *c);

/* To be called when more is known of other nodes. Several nodes may have been founded as different clusters at once. If
 * most members of this one's are in another cluster for good, nobody can ever lead here: the service starts anew, in no
 * cluster, and joins the others. */
void folder_look(consensus *c);

/* Goes over to another founding at the end of the loop's turn. This node must be virgin in its own
 * cluster. Copies the record. Errors: RQ_ENOMEM. */
rq_err folder_adopt_later(consensus *c, rq_bytes record);

/* Other nodes are at these addresses, says rq-discovery: a list as that of -join. alone: a new node is to found a
 * cluster of itself. Errors: those of joining_set_seeds(). */
rq_err folder_set_addresses(consensus *c, const char *addresses, bool alone);

/* Tells peers and gateways what the folder says, and connects to the store. */
rq_err folder_announce(consensus *c);

#endif
