/* rq-discovery: finds the other nodes of a cluster in DNS, Consul or etcd. */
#include <string.h>

#include "look_command.h"
#include "service.h"

/* For the unit: without a word, since whoever lists nodes by -join is to hear nothing of it. */
static int is_configured(int argc, char **argv) {
        rq_config *config = NULL;
        rq_buf problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        const rq_err r = rq_config_load("rq-discovery", argc, argv, &config, &action, &problem);
        const bool configured = r >= 0 && config != NULL && rq_config_string(config, "disco-mode")[0] != '\0';
        rq_buf_done(&problem);
        (void) rq_config_free(config);
        return configured ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}

int main(int argc, char **argv) {
        if (argc > 1 && strcmp(argv[1], "look") == 0)
                return discovery_look(argc - 1, argv + 1);
        if (argc > 1 && strcmp(argv[1], "is-configured") == 0)
                return is_configured(argc - 1, argv + 1);
        return rq_service_main(argc, argv, &discovery_service);
}
