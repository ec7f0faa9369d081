/* rq-store: owns the database file; applies what is committed, answers reads. */
#include <string.h>

#include "commands/page_commands.h"
#include "commands/position_command.h"
#include "config/rqd_commands.h"
#include "service.h"
#include "stopped_store.h"
#include "transfer/restored.h"

int main(int argc, char **argv) {
        if (argc > 1 && strcmp(argv[1], "restore") == 0)
                return restored_store_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "settings") == 0)
                return restored_settings_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "verify-pages") == 0)
                return verify_pages_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], STOPPED_STORE_COMMAND) == 0)
                return position_main(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], RQD_ACCEPT_DAMAGE) == 0)
                return accept_damage_main(argc - 1, argv + 1);
        return rq_service_main(argc, argv, &store_service);
}
