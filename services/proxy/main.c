/* rq-proxy: one address for an application, which survives the loss of any node (docs/proxy.md). */
#include <malloc.h>

#include "base/cleanup.h"
#include "service.h"
#include "service/service.h"
#include "state/spool.h"

#define NAME "rq-proxy"

static proxy_config config;
static rq_service *skeleton;

static int finish_action(void) {
        if (config.action == CONFIG_HELP)
                proxy_config_print_help(stdout);
        else
                (void) puts(config.action == CONFIG_VERSION ? NAME " " RQ_VERSION : "configuration is valid");
        return fflush(stdout) == 0 ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}

static bool configure(int argc, char **argv, int *ret_exit_code) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        rq_log_open(NAME, RQ_LOG_PLAIN, LOG_INFO);
        rq_err r = proxy_config_load(argc, argv, &config, &problem);
        if (r >= 0 && config.action == CONFIG_CHECK_CONFIG)
                r = proxy_service_check(&config, &problem);
        if (r < 0)
                *ret_exit_code = rq_service_cannot_start(r, &problem) == RQ_ECONFIG ? RQ_EXIT_CONFIG : RQ_EXIT_FAILURE;
        else if (config.action != CONFIG_RUN)
                *ret_exit_code = finish_action();
        else
                rq_log_open(NAME, config.log_format, config.log_level);
        if (r >= 0 && config.warning != NULL)
                rq_log_warning("%s", config.warning);
        return r >= 0 && config.action == CONFIG_RUN;
}

static rq_err start(rq_service *service, void **ret_state) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        proxy_service *s;
        skeleton = service;
        const rq_err r = proxy_service_new(rq_service_loop(service), &config, &s, &problem);
        if (r < 0)
                return r == RQ_ECONFIG || r == RQ_ENOMEM ? rq_service_cannot_start(r, &problem) : r;
        rq_log_info("Listening on %s", proxy_service_address(s));
        rq_service_ready(service, "listening on %s", proxy_service_address(s));
        *ret_state = s;
        return RQ_OK;
}

static void on_stopped(void *arg) { rq_service_stopped(arg); }
static void shut_down(void *state) { proxy_service_stop(state, on_stopped, skeleton); }
static void reload(void *state) { proxy_service_reload(state); }
static void free_state(void *state) { (void) proxy_service_free(state); }

int main(int argc, char **argv) {
        static const rq_service_def def = { .name = NAME, .configure = configure, .start = start,
                                            .shutdown = shut_down, .reload = reload, .free = free_state };
        /* With glibc's adaptive threshold, large buffers would grow by copying, and leave holes in the heap. */
        (void) mallopt(M_MMAP_THRESHOLD, 2 * SPOOL_MEMORY_BYTES_MAX);
        (void) mallopt(M_TRIM_THRESHOLD, 4 * SPOOL_MEMORY_BYTES_MAX);
        const int exit_code = rq_service_main(argc, argv, &def);
        proxy_config_done(&config);
        return exit_code;
}
