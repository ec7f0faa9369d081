/* The result of one log entry, and who wants it. */
#ifndef RQ_STORE_APPLY_RESULT_H
#define RQ_STORE_APPLY_RESULT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/rng.h"
#include "result.h"

/* The answer of one entry. With spill_fd < 0 it is a part of the output's json: size bytes from
 * offset on. Otherwise it is a file of size bytes, which belongs to whoever holds the result. With
 * RESULT_LOST (core/result_queue.h) there is none: the disk had no room for it. */
typedef struct apply_result {
        rq_uuid gateway;
        uint64_t request_id, index;
        size_t offset, size;
        int spill_fd;
        bool own; /* this node took the write; false: another one may have */
        result_status status;
} apply_result;

/* Sets who waits for the result of a SqlEntry or a CatalogChange. False: nobody, or a gateway of another node. */
bool apply_result_address(rq_bytes body, const rq_uuid *disk_uuid, apply_result *result);

/* Whether results for this gateway are to be encoded. applier_run() asks it on its own thread. NULL
 * instead of the function: all are encoded. */
typedef bool (*applier_wanted)(void *arg, const rq_uuid *gateway);

#endif
