/* rq-consensus: the log. */
#include <malloc.h>
#include <stdlib.h>
#include <string.h>

#include "base/cleanup.h"
#include "commands/recover.h"
#include "commands/restore.h"
#include "commands/verify_log.h"
#include "config/rqd_commands.h"
#include "log/log.h"
#include "membership/join_check.h"
#include "membership/recovery.h"
#include "service.h"
#include "service/service.h"
#include "startup/directory.h"
#include "status/condition.h"

enum {
        STATUS_INTERVAL_US = 2000000,
        NO_LEADER_US       = 100000, /* while no leader is known, which is over soon, or matters */
        /* An allocation of this size or more has pages of its own, which go back to the kernel when
         * it is freed. */
        MAPPED_BYTES_MIN   = 1024 * 1024,
        TRIMMED_BYTES_MIN  = 2 * 1024 * 1024, /* so much free memory at the end of the heap goes back, too */
};

typedef struct state {
        rq_service *service;
        consensus *consensus;
        rq_timer tick;
        char told[CONDITION_BYTES];
} state;

static void tell_status(state *s) {
        char text[CONDITION_BYTES];
        if (strcmp(condition_text(consensus_parts(s->consensus)->condition, text), s->told) == 0)
                return;
        memcpy(s->told, text, sizeof text);
        rq_service_ready(s->service, "%s", text);
}

static void on_tick(void *arg) {
        state *s = arg;
        tell_status(s);
        rq_timer_set(&s->tick,
                     node_leader(consensus_parts(s->consensus)->node) != 0 ? STATUS_INTERVAL_US : NO_LEADER_US);
}

static void on_stopped(void *arg) {
        state *s = arg;
        rq_service_stopped(s->service);
}

static void on_failed(void *arg) {
        state *s = arg;
        rq_service_fail(s->service, RQ_EXIT_FAILURE);
}

static void on_misconfigured(void *arg) {
        state *s = arg;
        rq_service_fail(s->service, RQ_EXIT_CONFIG);
}

static const char *next_refusal(void *arg) {
        const state *s = arg;
        return rq_service_next_start(s->service).refusal;
}

static void free_service(void *arg) {
        state *s = arg;
        (void) consensus_free(s->consensus);
        if (s->tick.event != NULL)
                rq_timer_done(&s->tick);
        free(s);
}

static rq_err start(rq_service *service, void **ret_state) {
        state *s = calloc(1, sizeof *s);
        if (s == NULL)
                return rq_log_error(RQ_ENOMEM, "Cannot start");
        s->service = service;
        consensus_options options = {
                .loop = rq_service_loop(service), .io = log_io_kernel(),
                .dir_fd = rq_service_folder_fd(service), .run_dir_fd = rq_service_run_dir_fd(service),
                .dir_path = rq_service_folder_path(service), .incarnation = *rq_service_incarnation(service),
                .on_stopped = on_stopped, .on_failed = on_failed, .on_misconfigured = on_misconfigured,
                .next_refusal = next_refusal, .arg = s,
        };
        rq_err r = consensus_config_read(rq_service_config(service), &options.config);
        if (r >= 0)
                r = rq_timer_init(&s->tick, options.loop, on_tick, s);
        if (r >= 0)
                r = consensus_new(&options, &s->consensus);
        if (r < 0) {
                free_service(s);
                return r;
        }
        *ret_state = s;
        tell_status(s); /* READY: it serves its status, whether or not there is a quorum */
        rq_timer_set(&s->tick, NO_LEADER_US);
        return RQ_OK;
}

/* argv is NULL for the check of a running service, which must not block. */
static rq_err check(const rq_config *config, char *const *argv, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        consensus_config c;
        rq_tls *tls = NULL;
        rq_err r = consensus_config_read(config, &c);
        if (r >= 0)
                r = consensus_config_tls(&c, &tls, problem);
        if (r >= 0 && argv != NULL)
                r = join_check(config, &c, tls, problem);
        if (argv != NULL)
                rq_program_check_warn(recovery_check_file(rq_config_data_dir(config), &warning));
        (void) rq_tls_free(tls);
        return r;
}

static rq_err next(void *arg, const rq_config *config, rq_buf *problem) {
        const state *s = arg;
        consensus_config c;
        rq_err r = consensus_config_read(config, &c);
        if (r >= 0 && c.joins && directory_was_always_alone(consensus_parts(s->consensus)->directory))
                return rq_buf_append_text(problem, "this node has a cluster of its own, and join names another one. "
                                                   "Take join away, or empty the data directory to join without its "
                                                   "data") < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        if (r >= 0)
                r = rq_service_check_addresses(s->service, config, "raft-addr", problem);
        return r < 0 ? r : check(config, NULL, problem);
}

static void reload(void *arg) {
        state *s = arg;
        consensus_reload(s->consensus);
}

static void shutdown_service(void *arg) {
        state *s = arg;
        consensus_stop(s->consensus);
        tell_status(s);
}

/* Recent records lie in pieces of 1 MiB and more, which come and go in order. Left alone, the C library puts such
 * pieces into its heap once it has freed one, and the few buffers that grow between them keep twice as much from the
 * kernel as is in use. */
static void prepare_memory(void) {
        (void) mallopt(M_MMAP_THRESHOLD, MAPPED_BYTES_MIN);
        (void) mallopt(M_TRIM_THRESHOLD, TRIMMED_BYTES_MIN);
}

int main(int argc, char **argv) {
        if (argc > 1 && strcmp(argv[1], RQD_RECOVER) == 0)
                return recovery_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "restore") == 0)
                return restored_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "verify-log") == 0)
                return verify_log_main(argc - 1, argv + 1);
        static const rq_service_def def = {
                .name = "rq-consensus", .folder = "consensus",
                .start = start, .check = check, .reload = reload, .next = next, .shutdown = shutdown_service,
                .free = free_service,
        };
        prepare_memory();
        return rq_service_main(argc, argv, &def);
}
