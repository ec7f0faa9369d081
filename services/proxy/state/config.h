/* The proxy's flags. The command line overrides the environment, where -ca-cert is RQ_PROXY_CA_CERT, and that
 * overrides the file of -config. */
#ifndef RQ_PROXY_CONFIG_H
#define RQ_PROXY_CONFIG_H

#include <stdio.h>

#include "base/rng.h"
#include "core/node_url.h"
#include "log/log.h"
#include "tls/tls.h"

enum { CONFIG_NODES_MAX = 32 };

typedef enum config_action { CONFIG_RUN, CONFIG_CHECK_CONFIG, CONFIG_HELP, CONFIG_VERSION } config_action;

typedef enum local_reads { LOCAL_READS_AUTO, LOCAL_READS_ON, LOCAL_READS_OFF } local_reads;

/* Texts point into argv or the environment, and are "" if not given. */
typedef struct proxy_config {
        config_action action;
        rq_buf listen;             /* as for http_place, with a NUL */
        uint32_t unix_mode;
        const char *unix_group;
        rq_tls_options listen_tls; /* cert_file is "" for plain HTTP */
        node_url nodes[CONFIG_NODES_MAX]; /* all with the same scheme */
        size_t node_count;
        rq_uuid cluster_id;        /* zero: that of the listed nodes */
        const char *database;      /* the X-Namespace of all clients' requests */
        const char *database_domain; /* the host NAME.DOMAIN selects a database; "": no host does */
        rq_tls_options node_tls;
        rq_buf authorization;      /* the header line for the proxy's own user; empty: none */
        uint64_t timeout_us, probe_timeout_us;
        uint64_t idle_probe_interval_us; /* 0: the usual pace */
        local_reads local_reads;
        const char *read_level;
        const char *warning;       /* about the settings, for the log; NULL: none */
        rq_buf read_default;       /* the header lines for -read-level and -read-freshness */
        const char *buffer_dir;
        int log_level;
        rq_log_format log_format;
} proxy_config;

/* Fills a zeroed config, which needs proxy_config_done() even after an error. Reads -config and the password
 * file, but no other. Errors: RQ_ECONFIG (problem has one line), RQ_ENOMEM. */
rq_err proxy_config_load(int argc, char **argv, proxy_config *config, rq_buf *problem);
void proxy_config_done(proxy_config *config);

void proxy_config_print_help(FILE *out);

#endif
