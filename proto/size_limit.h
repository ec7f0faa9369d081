/* Which SQL a database accepts while it is above its size limit. */
#ifndef RQ_PROTO_SIZE_LIMIT_H
#define RQ_PROTO_SIZE_LIMIT_H

#include "base/bytes.h"

/* Whether any statement in sql may add data, judged by its first word. Any thread may call. */
bool size_limit_refuses(rq_bytes sql);

#endif
