#include "core/open_budget.h"

enum {
        FILES_PER_DATABASE = 16,  /* eight of its own, and one for each spare connection */
        FILES_RESERVED     = 128, /* links, the default database, checkpoints and temporary files */
        DATABASES_MIN      = 4,
};

static uint64_t lower(uint64_t a, uint64_t b) { return a < b ? a : b; }

open_budget open_budget_of(uint64_t files_max, uint32_t transactions_max) {
        const uint64_t reserved = FILES_RESERVED + lower(transactions_max, files_max / 4);
        const uint64_t fit = (files_max - lower(reserved, files_max)) / FILES_PER_DATABASE;
        const uint64_t open = fit < DATABASES_MIN ? DATABASES_MIN : lower(fit, OPEN_DATABASES_MAX);
        const uint64_t kept_open = lower(open - lower(OPEN_FOR_OTHERS, open / 2), TRANSACTION_DATABASES_MAX);
        return (open_budget) { (uint32_t) open, (uint32_t) kept_open };
}
