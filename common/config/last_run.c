#include "config/last_run.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

/* A file of another user is not the node's. */
static bool find_file(const rq_config *config, char file[static PATH_MAX]) {
        struct stat directory, st;
        return !rq_config_is_set(config, "config") &&
               (size_t) snprintf(file, PATH_MAX, "%s/rqd.conf", rq_config_run_dir(config)) < PATH_MAX &&
               lstat(file, &st) == 0 && S_ISREG(st.st_mode) && stat(rq_config_run_dir(config), &directory) == 0 &&
               st.st_uid == directory.st_uid && access(file, R_OK) == 0;
}

rq_err rq_config_load_last_run(const char *program, int argc, char ***argv, rq_config **ret_config,
                               rq_config_action *ret_action, rq_buf *ret_problem) {
        static char config_flag[] = "-config", file[PATH_MAX];
        static char **words;
        const rq_err r = rq_config_load(program, argc, *argv, ret_config, ret_action, ret_problem);
        if (r < 0 || *ret_action != RQ_CONFIG_RUN || !find_file(*ret_config, file))
                return r;
        *ret_config = rq_config_free(*ret_config);
        free(words);
        words = calloc((size_t) argc + 3, sizeof *words);
        if (words == NULL)
                return RQ_ENOMEM;
        words[0] = (*argv)[0];
        words[1] = config_flag;
        words[2] = file;
        memcpy(words + 3, *argv + 1, ((size_t) argc - 1) * sizeof *words);
        *argv = words;
        return rq_config_load(program, argc + 2, words, ret_config, ret_action, ret_problem);
}
