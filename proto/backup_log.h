/* "rq-backup log-after FILE CLUSTER INDEX" reads a cluster's continuous backup for rqd recover. FILE is that of
 * -auto-backup. It writes frames to standard output: a head, and so many bytes. */
#ifndef RQ_PROTO_BACKUP_LOG_H
#define RQ_PROTO_BACKUP_LOG_H

#include "base/bytes.h"

#define BACKUP_LOG_COMMAND "log-after"

typedef enum backup_log_type {
        BACKUP_LOG_END,
        BACKUP_LOG_REACH,   /* number: the last index in the backup */
        BACKUP_LOG_SEGMENT, /* records; number: the term before them. Those that end after INDEX come in log order */
        BACKUP_LOG_PROBLEM, /* a text */
} backup_log_type;

typedef struct backup_log_frame {
        backup_log_type type;
        uint32_t bytes;
        uint64_t number;
} backup_log_frame;

enum { BACKUP_LOG_HEAD_BYTES = 16 };

static inline void backup_log_frame_put(uint8_t head[static BACKUP_LOG_HEAD_BYTES], backup_log_frame frame) {
        rq_put_u32(head, frame.type);
        rq_put_u32(head + 4, frame.bytes);
        rq_put_u64(head + 8, frame.number);
}

static inline backup_log_frame backup_log_frame_get(const uint8_t head[static BACKUP_LOG_HEAD_BYTES]) {
        return (backup_log_frame) { (backup_log_type) rq_get_u32(head), rq_get_u32(head + 4), rq_get_u64(head + 8) };
}

#endif
