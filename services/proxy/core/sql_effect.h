/* Recognizes SQL that cannot write, by its words. Retries never depend on this. It lets the proxy say "nothing was
 * done" instead of "the outcome is unknown", and send a read to a near node. */
#ifndef RQ_PROXY_SQL_EFFECT_H
#define RQ_PROXY_SQL_EFFECT_H

#include "base/bytes.h"

/* Whether each statement of the text certainly is a query or a harmless PRAGMA, or begins or ends a transaction.
 * may_commit_earlier: a transaction with writes may be open already. */
bool sql_writes_nothing(rq_bytes sql, bool may_commit_earlier);

#endif
