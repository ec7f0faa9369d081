/* The gateway's part of the configuration. */
#ifndef RQ_GATEWAY_CONFIG_H
#define RQ_GATEWAY_CONFIG_H

#include <stdint.h>

#include "base/err.h"
#include "config/config.h"
#include "core/consistency.h"
#include "server/http_listen.h"
#include "tls/tls.h"

typedef struct gateway_config {
        http_place http_place;
        rq_tls_options tls;      /* for TCP sockets; used if it has a cert_file */
        const char *api_addr; /* http_adv_addr as nodes tell it to each other: with https:// before it if TLS is on */
        const char *self_url;    /* where clients reach this very node; "": not known */
        const char *auth_file;   /* "": no users */
        uint64_t access_staleness_us;
        read_default read_default;
        const char *data_dir;    /* NULL: nothing is stored */
        const char *database_domain; /* the host NAME.DOMAIN selects a database; "": no host does */
        const char *join_as;     /* one of the users; "": nobody */
        const char *http_adv_addr, *http_allow_origin, *raft_adv_addr, *node_id, *extensions_path;
        uint64_t http_idle_timeout_us, max_body_bytes, write_step_budget, turn_us;
        uint64_t max_answer_rows, max_answer_bytes; /* of a read; 0: no limit */
        uint64_t transaction_idle_us;
        uint32_t max_inflight;
        /* These are shown in /status. The first one also says how long a leader may be away. */
        uint64_t heartbeat_timeout_us, commit_timeout_us, checkpoint_interval_us, checkpoint_entries;
        uint32_t queue_capacity, queue_batch_size;
        uint64_t queue_timeout_us;
        bool console;               /* the web console is served */
        bool restores;              /* -auto-restore: restore_wait.h */
        bool queue_tx;              /* each queued request all or nothing */
        bool discovers;             /* -disco-mode */
        bool pushes_metrics;          /* -otlp-endpoint, every */
        uint64_t otlp_interval_us;    /* -otlp-interval */
        bool sends_changes;         /* -cdc-config */
        bool has_backups;           /* -auto-backup: rq-backup tells of them in /status */
        uint32_t max_connections;   /* -max-connections, and what the limit on open files allows */
        uint32_t spare_connections; /* how many more it allows, for the reserve */
} gateway_config;

/* Texts are borrowed from config. Errors: RQ_ECONFIG (logged). */
rq_err gateway_config_read(const rq_config *config, gateway_config *ret_config);

/* Checks the files that the configuration names (--check-config). Errors: as rq_program_check. */
rq_err gateway_config_check(const rq_config *config, char *const *argv, rq_buf *problem);

#endif
