/* How many named databases may be open within the limit on open files. */
#ifndef RQ_STORE_OPEN_BUDGET_H
#define RQ_STORE_OPEN_BUDGET_H

#include <stdint.h>

enum {
        OPEN_DATABASES_MAX        = 256,
        TRANSACTION_DATABASES_MAX = 192,
        OPEN_FOR_OTHERS           = 54, /* places that transactions leave to backups and reads, or else half of all */
};

typedef struct open_budget {
        uint32_t databases;
        uint32_t with_transactions; /* an open transaction keeps its database open */
} open_budget;

open_budget open_budget_of(uint64_t files_max, uint32_t transactions_max);

#endif
