#include "look_command.h"

#include <signal.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "config/disco_config.h"
#include "seeker.h"

enum { LOOK_SECONDS = 10 };

static void on_alarm(int number) {
        static const char text[] = "the directory doesn't answer within 10 s\n";
        (void) number;
        (void) !write(STDOUT_FILENO, text, sizeof text - 1);
        _exit(RQ_EXIT_FAILURE);
}

static void config_freep(rq_config **config) { *config = rq_config_free(*config); }
static void disco_freep(disco_config **config) { *config = disco_config_free(*config); }

int discovery_look(int argc, char **argv) {
        RQ_CLEANUP(config_freep) rq_config *config = NULL;
        RQ_CLEANUP(disco_freep) disco_config *disco = NULL;
        RQ_CLEANUP(rq_buf_done) rq_buf found = {0}, problem = {0};
        rq_config_action action = RQ_CONFIG_RUN;
        (void) signal(SIGALRM, on_alarm);
        (void) alarm(LOOK_SECONDS);
        rq_err r = rq_config_load("rq-discovery", argc, argv, &config, &action, &problem);
        if (r >= 0 && config == NULL)
                return RQ_EXIT_OK;
        if (r >= 0 && rq_config_string(config, "disco-mode")[0] == '\0')
                r = rq_buf_printf(&problem, "-disco-mode isn't set") < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        if (r >= 0)
                r = disco_config_read(config, &disco, &problem);
        if (r >= 0)
                r = seeker_ask_once(disco, &found, &problem);
        const rq_buf *line = r >= 0 ? &found : &problem;
        const char *warning = disco != NULL ? disco->warning : NULL; /* a mistyped key may be why */
        (void) printf("%s%s%s\n", line->size > 0 ? (const char *) line->data : rq_err_text(r),
                      warning != NULL ? "; " : "", warning != NULL ? warning : "");
        return r >= 0 ? RQ_EXIT_OK : r == RQ_ECONFIG ? RQ_EXIT_CONFIG : RQ_EXIT_FAILURE;
}
