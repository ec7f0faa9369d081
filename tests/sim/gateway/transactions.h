/* The open transactions of a model store (proto/README.md#a-transaction-over-several-requests). */
#ifndef RQ_SIM_TRANSACTIONS_H
#define RQ_SIM_TRANSACTIONS_H

#include "consensus.pb-c.h"
#include "gateway/database.h"
#include "store.pb-c.h"

typedef struct sim_node sim_node;

enum { TRANSACTION_STEPS_MAX = 8 };

typedef struct store_reply {
        Rq__RequestFailed__Reason refusal; /* 0: it is a result */
        result_header header;
        rq_buf payload;                    /* the caller frees it */
} store_reply;

store_reply transactions_step(world *w, sim_node *n, const Rq__Request *request);

#endif
