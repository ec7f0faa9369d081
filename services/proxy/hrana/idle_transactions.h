/* The open transactions of HTTP streams between two requests. Their batons work only in this process, so a proxy that
 * stops rolls them back. Otherwise they would hold the write lock until the node's timeout. */
#ifndef RQ_PROXY_HRANA_IDLE_TRANSACTIONS_H
#define RQ_PROXY_HRANA_IDLE_TRANSACTIONS_H

#include "hrana/stream_call.h"

/* Both ignore a baton without a transaction. The scope is taken if it is needed. If memory is short, or its database
 * has too many, a transaction is left to the node's timeout. */
void idle_transactions_add(hrana_proxy *h, stream_scope *scope, const stream_position *position);
void idle_transactions_remove(hrana_proxy *h, const stream_position *position);

void idle_transactions_init(hrana_proxy *h);
void idle_transactions_roll_back(hrana_proxy *h);
void idle_transactions_done(hrana_proxy *h);

#endif
