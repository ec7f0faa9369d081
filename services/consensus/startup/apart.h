/* Nodes that were told of each other, and are in different clusters all the same: each was a cluster of its own before
 * it was told, or the data of one was restored on several. All of them are ready, and a client's writes are in one of
 * them only. A member asks the addresses of -join, or of a directory, that aren't those of members, now and then, and
 * says what it finds. It changes nothing: all of them may have data that somebody needs. */
#ifndef RQ_CONSENSUS_APART_H
#define RQ_CONSENSUS_APART_H

#include "context/part.h"
#include "membership/left_behind.h"
#include "startup/enrollment.h"

struct apart;
extern const part apart_part;
rq_err apart_init(struct apart *a, node_context *node, const struct enrollment *enrollment,
                  const struct left_behind *left_behind);

void apart_look_soon(struct apart *a); /* the addresses are others */
const char *apart_text(const struct apart *a); /* "": no such node is known. Borrowed until the next iteration */

#endif
