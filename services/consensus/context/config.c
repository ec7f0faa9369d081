#include "context/config.h"

#include <stdlib.h>
#include <strings.h>

#include "base/address.h"
#include "io/identity.h"
#include "io/log_segment.h"
#include "log/log.h"
#include "log/log_fields.h"

enum {
        DISK_STALL_US_MIN = 1000000,
        JOIN_INTERVAL_US_MIN = 10000,
        SEGMENT_BYTES_MIN = 64 * 1024,
        SEGMENTS_KEPT     = 8,          /* so many segments make up the limit on the log */
        WITNESS_SEGMENTS  = 20,         /* and that of a witness */
        WITNESS_SEGMENT_BYTES_MAX = 2 * 1024 * 1024,
        HELD_FACTOR       = 4,
        /* Entries that come while a member takes its snapshot mustn't make it need another one. */
        HELD_BYTES_MIN    = 64 * 1024 * 1024,
};

static void read_times(const rq_config *config, consensus_config *c) {
        const rq_raft_times times = rq_config_raft_times(config);
        c->heartbeat_us = times.heartbeat_us;
        c->election_us = times.election_us;
        c->lease_us = times.lease_us;
        /* By default the lease is short: it ends before a follower would campaign after the leader's crash anyway. */
        c->lease_min_us = rq_config_duration_us(config, "raft-leader-lease-timeout") == 0 ? 20000 : 0;
        c->disk_stall_us = 4 * times.election_us > DISK_STALL_US_MIN ? 4 * times.election_us : DISK_STALL_US_MIN;
        c->join_interval_us = (uint64_t) rq_config_duration_us(config, "join-interval");
        c->reap_voter_us = (uint64_t) rq_config_duration_us(config, "raft-reap-node-timeout");
        c->reap_learner_us = (uint64_t) rq_config_duration_us(config, "raft-reap-read-only-node-timeout");
        if (c->join_interval_us < JOIN_INTERVAL_US_MIN)
                c->join_interval_us = JOIN_INTERVAL_US_MIN;
        c->contact_interval_us = (uint64_t) rq_config_duration_us(config, "raft-contact-interval");
        c->history_us = (uint64_t) rq_config_duration_us(config, "history-time");
        c->forming_timeout_us = (uint64_t) rq_config_duration_us(config, "bootstrap-expect-timeout");
}

static void read_tls(const rq_config *config, consensus_config *c) {
        c->tls = rq_config_string(config, "node-cert")[0] != '\0';
        c->tls_transition = rq_config_bool(config, "node-tls-transition");
        c->tls_options = (rq_tls_options) {
                .flags = "node",
                .cert_file = rq_config_string(config, "node-cert"),
                .key_file = rq_config_string(config, "node-key"),
                .ca_file = rq_config_string(config, "node-ca-cert"),
                .verify_client = rq_config_bool(config, "node-verify-client"),
                .client_common_name = rq_config_string(config, "node-verify-common-name"),
                .no_verify = rq_config_bool(config, "node-no-verify"),
                .server_name = rq_config_string(config, "node-verify-server-name"),
        };
}

rq_err consensus_config_tls(const consensus_config *c, rq_tls **ret_tls, rq_buf *problem) {
        *ret_tls = NULL;
        return c->tls ? rq_tls_new(&c->tls_options, ret_tls, problem) : RQ_OK;
}

/* The log is dropped in whole segments. With small limits they are small, too. */
static void read_log_size(const rq_config *config, consensus_config *c) {
        c->log_kept_bytes = (uint64_t) rq_config_int(config, "raft-log-keep-size");
        c->log_held_bytes = HELD_FACTOR * c->log_kept_bytes > HELD_BYTES_MIN ? HELD_FACTOR * c->log_kept_bytes
                                                                             : HELD_BYTES_MIN;
        c->witness_bytes = (uint64_t) rq_config_int(config, "witness-log-size");
        c->segment_bytes = c->witness ? c->witness_bytes / WITNESS_SEGMENTS : c->log_kept_bytes / SEGMENTS_KEPT;
        c->segment_bytes -= c->segment_bytes % SEGMENT_BLOCK_BYTES;
        if (c->witness && c->segment_bytes > WITNESS_SEGMENT_BYTES_MAX)
                c->segment_bytes = WITNESS_SEGMENT_BYTES_MAX;
        if (c->segment_bytes < SEGMENT_BYTES_MIN)
                c->segment_bytes = SEGMENT_BYTES_MIN;
        if (c->segment_bytes > SEGMENT_BYTES)
                c->segment_bytes = SEGMENT_BYTES;
}

/* Whether this node is one of the founders that -join lists for -bootstrap-expect. */
static bool names_itself(const consensus_config *c) {
        char address[RQ_ADDRESS_BYTES_MAX];
        for (size_t at = 0; c->bootstrap_expect > 0 && rq_address_next(c->join, &at, address);)
                if (strcmp(address, c->raft_addr) == 0 ||
                    (c->bootstrap_expect == 1 && strcmp(address, c->raft_listen_addr) == 0))
                        return true;
        return false;
}

static record_keys keys_of(const rq_config *config) {
        if (!rq_config_is_set(config, "fk"))
                return RECORD_KEYS_BY_DEFAULT;
        return rq_config_bool(config, "fk") ? RECORD_KEYS_ON : RECORD_KEYS_OFF;
}

rq_err consensus_config_read(const rq_config *config, consensus_config *ret_config) {
        *ret_config = (consensus_config) {
                .node_id = rq_config_node_id(config),
                .node_id_given = rq_config_string(config, "node-id")[0] != '\0',
                .raft_addr = rq_config_raft_adv_addr(config),
                .raft_listen_addr = rq_config_string(config, "raft-addr"),
                .api_addr = rq_config_api_addr(config),
                .bootstrap_expect = (uint32_t) rq_config_int(config, "bootstrap-expect"),
                .keys = keys_of(config),
                .join = rq_config_string(config, "join"),
                .offline = getenv("RQ_INTERNAL_OFFLINE") != NULL,
                .discovers = rq_config_string(config, "disco-mode")[0] != '\0',
                .join_attempts = (uint32_t) rq_config_int(config, "join-attempts"),
                .stays_learner = rq_config_bool(config, "raft-non-voter"),
                .priority = (uint32_t) rq_config_int(config, "raft-priority"),
                .witness = rq_config_bool(config, "witness"),
                .witness_stops = strcasecmp(rq_config_string(config, "witness-full"), "stop") == 0,
                .auth_file = rq_config_string(config, "auth"), .join_as = rq_config_string(config, "join-as"),
                .leaves = rq_config_bool(config, "raft-cluster-remove-shutdown"),
                .users = rq_config_string(config, "auth")[0] != '\0',
                .backs_up = rq_config_string(config, "auto-backup")[0] != '\0',
                .step_down = rq_config_bool(config, "raft-shutdown-stepdown"),
        };
        if (ret_config->witness)
                ret_config->api_addr = "";
        read_times(config, ret_config);
        read_tls(config, ret_config);
        read_log_size(config, ret_config);
        ret_config->joins_as_user = ret_config->users && rq_config_string(config, "join-as")[0] != '\0';
        ret_config->joins = ret_config->join[0] != '\0' && !names_itself(ret_config);
        if (ret_config->join_attempts == 0)
                ret_config->join_attempts = 1;
        if (strlen(ret_config->node_id) > IDENTITY_NODE_BYTES_MAX)
                return rq_log_error_event(RQ_ECONFIG, RQ_MSG_BAD_CONFIG, "The node id is longer than %d bytes",
                                          IDENTITY_NODE_BYTES_MAX);
        return RQ_OK;
}
