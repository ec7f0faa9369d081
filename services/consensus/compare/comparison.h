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
rq_err comparison_init(struct comparison *c, node_context *node, const struct divergence *divergence);

/* One comparison of each scope can run at a time. That of one database leaves the other's result alone. */
typedef enum comparison_scope { COMPARISON_OF_ALL, COMPARISON_OF_ONE, COMPARISON_SCOPES } comparison_scope;

void comparison_begin(struct comparison *c); /* of all databases; nothing happens if one is under way */
void comparison_restart(struct comparison *c); /* likewise, but one that is under way starts over */
void comparison_restart_one(struct comparison *c, uint64_t database);
/* The comparison under way doesn't wait for this member. */
void comparison_pass_over(struct comparison *c, comparison_scope scope, raft_id id);

typedef enum comparison_result {
        COMPARISON_PENDING,   /* it is under way */
        /* Each piece that any node can read is the same in two independent databases, or in all. None is disputed. */
        COMPARISON_CONFIRMED,
        COMPARISON_DISPUTED,  /* a node has other content, and no majority of the voters has this node's */
        COMPARISON_DAMAGED,   /* this node's copy of a database is damaged, and another member's isn't */
        COMPARISON_PARTIAL,   /* nothing is disputed, but not all is confirmed */
} comparison_result;
/* What the last comparison says of this node's database. */
comparison_result comparison_result_of(const struct comparison *c, comparison_scope scope);
raft_id comparison_better_copy(const struct comparison *c); /* that member, for COMPARISON_OF_ALL */

/* The digest of a piece from this node's store; its tag isn't 0. next: the position after it. */
void comparison_on_digest(struct comparison *c, const Rq__Digest *said, rq_bytes next);

/* For status: the last one of all databases, or the one under way. The result is the caller's. */
json_t *comparison_describe(const struct comparison *c);

/* Whether this member's rows are not needed for a confirmation. A read replica never reaches another one, so with a
 * single voter it could otherwise never verify its copy. */
bool comparison_ignores(const node_context *node, raft_id id);

#endif
