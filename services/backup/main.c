/* rq-backup: backups of the node's database in an object store. Beside it, the commands of rqd that concern them. */
#include <string.h>

#include "backup_log.h"
#include "backup_task.h"
#include "config/rqd_commands.h"
#include "log/log.h"
#include "restore/command.h"
#include "restore/log_command.h"
#include "service.h"
#include "tasks/command.h"
#include "upload/look_command.h"
#include "upload/now_command.h"

/* For the unit: without a word, since whoever wants no backups is to hear nothing of them. */
static int is_configured(int argc, char **argv) {
        rq_config *config = NULL;
        rq_buf problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        const rq_err r = rq_config_load("rq-backup", argc, argv, &config, &action, &problem);
        const bool configured = r >= 0 && config != NULL && backup_is_configured(config);
        rq_buf_done(&problem);
        (void) rq_config_free(config);
        return configured ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}

int main(int argc, char **argv) {
        if (argc > 1 && strcmp(argv[1], RQD_BACKUP_NOW) == 0)
                return now_command(argc - 1, argv + 1);
        if (argc > 3 && strcmp(argv[2], BACKUP_TASK_OPTION) == 0)
                return task_command(argc - 3, argv + 3);
        if (argc > 1 && restore_is_command(argv[1]))
                return restore_command(argc, argv);
        if (argc > 1 && strcmp(argv[1], BACKUP_LOG_COMMAND) == 0)
                return log_command(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "look") == 0)
                return look_command(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "is-configured") == 0)
                return is_configured(argc - 1, argv + 1);
        return rq_service_main(argc, argv, &backup_service);
}
