/* Keeps DATA/gateway/allowance (core/allowance.h) current, so that a node that restarts offline still accepts the
 * cluster's users and tokens. Loop thread only; a thread does the writing. Times are monotonic. */
#ifndef RQ_GATEWAY_ALLOWANCE_FILE_H
#define RQ_GATEWAY_ALLOWANCE_FILE_H

#include "loop/loop.h"

typedef struct allowance_file allowance_file;

/* Reads the file, and deducts the first lease. A file that cannot be read or written allows nothing.
 * data_dir: borrowed; NULL: nothing is stored. Errors: RQ_ENOMEM, RQ_EMFILE. */
rq_err allowance_file_new(rq_loop *loop, const char *data_dir, uint64_t staleness_us, allowance_file **ret_file);
/* Accepts NULL, returns NULL. */
allowance_file *allowance_file_free(allowance_file *f);

/* Until when the access catalog with this index may be trusted; 0: not at all. */
uint64_t allowance_file_until_us(const allowance_file *f, uint64_t epoch, uint64_t index);

/* A leader has confirmed this catalog. */
void allowance_file_renew(allowance_file *f, uint64_t epoch, uint64_t index, uint64_t until_us);

#endif
