/* Thresholds for too little and too old. A node's own alarms and the findings of rqd doctor have the same limits; the
 * reasons are with them. Pure. */
#ifndef RQ_BASE_HEALTH_H
#define RQ_BASE_HEALTH_H

#include <stdint.h>

/* As the exit codes of monitoring plugins. */
typedef enum rq_health { RQ_HEALTH_OK = 0, RQ_HEALTH_WARNING = 1, RQ_HEALTH_CRITICAL = 2 } rq_health;

/* Free bytes of all. Little in both senses: a large disk with 4% left has room, a small one with 500 MiB is nearly
 * full. total_bytes 0: not known. */
rq_health rq_health_of_space(uint64_t free_bytes, uint64_t total_bytes);

/* Seconds since 1970. *ret_days: whole days that are left; below 0: expired. */
rq_health rq_health_of_certificate(int64_t now, int64_t not_before, int64_t not_after, int64_t *ret_days);

/* Difference of the clocks of two nodes. Above 5 s a node should not lead (hazard 12); half of it is a warning. */
rq_health rq_health_of_clock(int64_t difference_us);

/* 99 of 100 fdatasyncs take at most p99_us: each write waits for one or two, and a leader that waits for
 * -raft-heartbeat-timeout (election_us) loses its leadership. */
rq_health rq_health_of_sync(uint64_t p99_us, uint64_t election_us);

/* Free inodes of all; total_count 0: the file system has no fixed number. */
rq_health rq_health_of_inodes(uint64_t free_count, uint64_t total_count);

/* Descriptors that a service may open: connections, and SQLite's files. */
rq_health rq_health_of_open_files(uint64_t hard_limit);

/* The fate of data on a file system of this kind (f_type of statfs). NULL: the kind isn't known here. */
typedef struct rq_file_system {
        unsigned long magic;
        const char *name;
        rq_health health;
        const char *why;
} rq_file_system;
const rq_file_system *rq_file_system_of(unsigned long magic);

#endif
