/* What the service manager's STATUS says of this node, in an operator's words. */
#ifndef RQ_CONSENSUS_CONDITION_H
#define RQ_CONSENSUS_CONDITION_H

#include <stddef.h>

#include "cluster/log_release.h"
#include "context/part.h"
#include "leadership/shutdown.h"
#include "storage/storage.h"
#include "witness/safety.h"

struct condition;
extern const part condition_part;
rq_err condition_init(struct condition *c, node_context *node, const struct log_release *log_release,
                      const struct safety *safety, const struct shutdown *shutdown, const struct storage *storage);

enum { CONDITION_BYTES = 384 };

/* "leader of 3, term 7, index 123456, 2 peers in sync". Returns text. */
const char *condition_text(const struct condition *c, char text[static CONDITION_BYTES]);

#endif
