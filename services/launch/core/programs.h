/* The programs of the one file: X(name, its main function). "rqd links" creates a link for each. */
#ifndef LAUNCH_PROGRAMS_H
#define LAUNCH_PROGRAMS_H

#define RQ_PROGRAMS(X)                       \
        X("rqd", rqd_main)                   \
        X("rqctl", rqctl_main)               \
        X("rqsql", rqsql_main)               \
        X("rq-proxy", rq_proxy_main)         \
        X("rq-consensus", rq_consensus_main) \
        X("rq-store", rq_store_main)         \
        X("rq-gateway", rq_gateway_main)     \
        X("rq-backup", rq_backup_main)       \
        X("rq-discovery", rq_discovery_main) \
        X("rq-cdc", rq_cdc_main)             \
        X("rqd-doctor", rqd_doctor_main)

#endif
