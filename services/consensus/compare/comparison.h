/* Compares the content of all nodes at once, because somebody waits for it: table by table, and without the pauses of
 * digests.h. Any node may be asked. It puts an entry for each piece into the log, and looks at what each member's store
 * makes of it. The digests also go where those of digests.h go: who is refuted by a majority gets another database. */
#ifndef RQ_CONSENSUS_COMPARISON_H
#define RQ_CONSENSUS_COMPARISON_H

#include <jansson.h>

#include "compare/divergence.h"
#include "consensus.pb-c.h"
#include "context/part.h"

struct comparison;
extern const part comparison_part;
rq_err comparison_init(struct comparison *p, node_context *node, const struct divergence *divergence);

void comparison_begin(struct comparison *p); /* nothing happens if one is under way */
void comparison_restart(struct comparison *p); /* likewise, but one that is under way starts over */
void comparison_pass_over(struct comparison *p, raft_id id); /* the one under way doesn't wait for this member */

typedef enum comparison_result {
        COMPARISON_PENDING,   /* it is under way */
        /* Each piece that any node can read is the same in two independent databases, or in all. None is disputed. */
        COMPARISON_CONFIRMED,
        COMPARISON_DISPUTED,  /* a node has other content, and no majority of the voters has this node's */
        COMPARISON_PARTIAL,   /* nothing is disputed, but not all is confirmed */
} comparison_result;
/* What the last comparison says of this node's database. */
comparison_result comparison_result_of(const struct comparison *p);

/* The digest of a piece from this node's store; its tag isn't 0. next: the position after it. */
void comparison_on_digest(struct comparison *p, const Rq__Digest *said, rq_bytes next);

/* For status: the last one, or the one under way. The result is the caller's. */
json_t *comparison_describe(const struct comparison *p);

/* Whether this member's rows are not needed for a confirmation. A read replica never reaches another one, so with a
 * single voter it could otherwise never verify its copy. */
bool comparison_ignores(const node_context *node, raft_id id);

#endif
