#include "commands/verify_log.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "io/base_file.h"
#include "io/read_only_io.h"
#include "log/log.h"
#include "membership/founding.h"
#include "membership/restored.h"
#include "service/service.h"

/* The lock is released at once, so that the node can start. */
static bool is_running(int dir_fd) {
        RQ_CLEANUP(rq_closep) int fd = openat(dir_fd, "lock", O_RDONLY | O_CLOEXEC);
        return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;
}

/* A start would first create the log, or finish replacing it. */
static bool has_no_log_yet(int dir_fd) {
        RQ_CLEANUP(rq_buf_done) rq_buf firsts = {0};
        return faccessat(dir_fd, RESTORED_NAME, F_OK, 0) == 0 || faccessat(dir_fd, BASE_FILE_NAME, F_OK, 0) == 0 ||
               (faccessat(dir_fd, IDENTITY_NAME, F_OK, 0) != 0 &&
                (log_list_segments(log_io_read_only(), dir_fd, &firsts) < 0 || firsts.size == 0));
}

int verify_log_main(int argc, char **argv) {
        RQ_CLEANUP(founding_done) founding f = { .hardstate_file = { .fd = -1 } };
        const log_io *io = log_io_read_only();
        char path[PATH_MAX];
        rq_log_open("rqd doctor", RQ_LOG_PLAIN, LOG_ERR);
        if (argc != 2) {
                (void) fprintf(stderr, "rq-consensus verify-log is called by rqd doctor\n");
                return RQ_EXIT_CONFIG;
        }
        (void) snprintf(path, sizeof path, "%s/consensus", argv[1]);
        RQ_CLEANUP(rq_closep) int dir_fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (dir_fd < 0 || is_running(dir_fd) || has_no_log_yet(dir_fd))
                return RQ_EXIT_OK; /* the doctor's check of the directories covers permissions */
        const consensus_config config = {
                .node_id = "", .raft_addr = "", .bootstrap_expect = 2, .join = "", .segment_bytes = SEGMENT_BYTES,
                .witness = founding_is_of_witness(io, dir_fd),
        };
        const rq_err r = founding_open(io, dir_fd, path, &config, &f);
        if (r >= 0 && f.log.last_index > 0)
                printf("the log is intact, and ends at index %" PRIu64 "\n", f.log.last_index);
        return r == RQ_EACCES || r >= 0 ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}
