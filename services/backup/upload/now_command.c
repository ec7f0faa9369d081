#include "upload/now_command.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/cleanup.h"
#include "config/rqd_commands.h"
#include "ipc/ipc_frame.h"
#include "log/log.h"
#include "upload/service_call.h"

static void config_freep(rq_config **config) { *config = rq_config_free(*config); }

static bool is_help(const char *word) {
        return strcmp(word, "--help") == 0 || strcmp(word, "-help") == 0 || strcmp(word, "-h") == 0;
}

int now_command(int argc, char **argv) {
        RQ_CLEANUP(config_freep) rq_config *config = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        if (argc == 2 && is_help(argv[1])) {
                (void) fputs(RQD_BACKUP_NOW_USAGE, stdout);
                return RQ_EXIT_OK;
        }
        rq_log_open("rqd", RQ_LOG_PLAIN, LOG_WARNING);
        rq_err r = rq_config_load("rqd", argc, argv, &config, &action, &problem);
        if (r < 0) {
                (void) fprintf(stderr, "rqd backup-now: %s\n",
                               problem.size > 0 ? (char *) problem.data : rq_err_text(r));
                return r == RQ_ECONFIG ? RQ_EXIT_CONFIG : RQ_EXIT_FAILURE;
        }
        if (config == NULL)
                return RQ_EXIT_OK;
        service_answer answer;
        if (service_call(config, IPC_BACKUP_NOW, &answer, &problem) < 0) {
                (void) fprintf(stderr, "rqd backup-now: %.*s\n", (int) problem.size, (const char *) problem.data);
                return RQ_EXIT_FAILURE;
        }
        (void) printf("Backed up to %s: %" PRIu64 " bytes\n", answer.destination, answer.bytes);
        return RQ_EXIT_OK;
}
