/* Sends a request to the running rq-backup of a node, and waits for its response. */
#ifndef RQ_BACKUP_SERVICE_CALL_H
#define RQ_BACKUP_SERVICE_CALL_H

#include "config/config.h"

typedef struct service_answer {
        char destination[1024];
        uint64_t bytes;
} service_answer;

/* type: IPC_BACKUP_NOW or IPC_BACKUP_VERIFIED. An error has a sentence in *problem. */
rq_err service_call(const rq_config *node, uint16_t type, service_answer *ret_answer, rq_buf *problem);

#endif
