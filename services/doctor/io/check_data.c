#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "io/checks.h"
#include "service/service.h"

/* Finds existing data for which a service would refuse to start. --check-config doesn't look at data. */

static const char check[] = "start";

/* docs/internals/disk-format-consensus.md, docs/internals/disk-format-store.md */
enum { IDENTITY_FIXED_BYTES = 40, STARTS_SEEN_AT = 104, STATE_HEAD_BYTES = 16, STATE_SECTION_BYTES = 16,
       STATE_SETTINGS = 3, STATE_FOREIGN_KEYS = 1,
       STATE_SWITCHES_AT = STATE_HEAD_BYTES + STATE_SECTION_BYTES + 63, STATE_KEYS_SWITCHED = 0x40 };

/* Its first bytes; 0: it isn't there, or not open to this user, which check_folders() says. */
static size_t read_file(const rq_config *config, const char *name, uint8_t *bytes, size_t size) {
        char path[PATH_MAX];
        if ((size_t) snprintf(path, sizeof path, "%s/%s", rq_config_data_dir(config), name) >= sizeof path)
                return 0;
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
        const ssize_t got = fd >= 0 ? read(fd, bytes, size) : -1;
        return got > 0 ? (size_t) got : 0;
}

static bool is_missing(const rq_config *config, const char *name) {
        char path[PATH_MAX];
        struct stat st;
        return (size_t) snprintf(path, sizeof path, "%s/%s", rq_config_data_dir(config), name) < sizeof path &&
               stat(path, &st) < 0 && errno == ENOENT;
}

static void check_node_id(findings *f, const rq_config *config, const char *own) {
        if (!rq_config_is_set(config, "node-id") || rq_config_is_same_node(rq_config_node_id(config), own))
                return;
        finding_remedy(findings_add(f, check, CRITICAL_AS(config_invalid),
                                    "the node in %s is \"%s\", not \"%s\": the next start will fail",
                                    rq_config_data_dir(config), own, rq_config_node_id(config)),
                       "set node-id = %s, or empty that directory to start without its data", own);
}

static void check_role(findings *f, const rq_config *config) {
        const bool is_witness = !is_missing(config, "consensus/witness");
        if (is_witness != rq_config_bool(config, "witness"))
                finding_remedy(findings_add(f, check, CRITICAL_AS(config_invalid),
                                            "the node in %s is a %s: the next start will fail",
                                            rq_config_data_dir(config),
                                            is_witness ? "witness" : "full node"),
                               "set witness = %s, or remove the node from the cluster and empty that directory",
                               is_witness ? "true" : "false");
}

/* Of the founders' list, which names this node, too, nobody is asked to take it in. */
static bool asks_to_join(const rq_config *config) {
        const char *list = rq_config_string(config, "join");
        char address[RQ_ADDRESS_BYTES_MAX];
        for (size_t at = 0; rq_config_int(config, "bootstrap-expect") > 0 && rq_address_next(list, &at, address);)
                if (strcmp(address, rq_config_raft_adv_addr(config)) == 0 ||
                    strcmp(address, rq_config_string(config, "raft-addr")) == 0)
                        return false;
        return list[0] != '\0';
}

/* A node that has seen another member, was taken in by a cluster or has founded one with others may have any -join. */
static bool was_always_alone(const rq_config *config) {
        uint8_t starts[STARTS_SEEN_AT + 4];
        return read_file(config, "consensus/starts", starts, sizeof starts) == sizeof starts &&
               rq_get_u32(starts + STARTS_SEEN_AT) == 0 && is_missing(config, "consensus/cluster") &&
               is_missing(config, "consensus/founding");
}

static void check_join(findings *f, const rq_config *config, bool is_member) {
        const bool forms = rq_config_int(config, "bootstrap-expect") > 1;
        if (!is_member && !forms && rq_config_string(config, "join")[0] == '\0' &&
            is_missing(config, "consensus/aside"))
                finding_remedy(
                        findings_add(f, check, CRITICAL_AS(no_cluster),
                                     "the node in %s has not joined a cluster yet, and -join is not set: the next "
                                     "start will fail",
                                     rq_config_data_dir(config)),
                        "set join (and bootstrap-expect) as before, or empty that directory to bootstrap a new "
                        "cluster");
        else if (is_member && asks_to_join(config) && was_always_alone(config))
                finding_remedy(findings_add(f, check, CRITICAL_AS(config_invalid),
                                            "the node in %s has its own cluster, but -join refers to another one: the "
                                            "next start will fail",
                                            rq_config_data_dir(config)),
                               "start it without join, or empty that directory to join without its data");
}

static void check_first_start(findings *f, const rq_config *config) {
        if (rq_config_bool(config, "raft-non-voter") && rq_config_string(config, "join")[0] == '\0')
                finding_remedy(
                        findings_add(f, check, CRITICAL_AS(node_down),
                                     "a new read replica (-raft-non-voter) has no cluster to join: it will fail to "
                                     "start"),
                        "set join to the Raft addresses of the cluster's nodes");
}

static void check_identity(findings *f, const rq_config *config) {
        static const uint8_t no_database[16] = {0};
        uint8_t bytes[IDENTITY_FIXED_BYTES + RQ_NODE_ID_BYTES_MAX];
        char own[RQ_NODE_ID_BYTES_MAX + 1];
        const size_t size = read_file(config, "consensus/identity", bytes, sizeof bytes);
        if (is_missing(config, "consensus/identity"))
                check_first_start(f, config);
        const size_t length = size > IDENTITY_FIXED_BYTES ? rq_get_u16(bytes + 6) : 0;
        if (length == 0 || length > RQ_NODE_ID_BYTES_MAX || size < IDENTITY_FIXED_BYTES + length)
                return;
        (void) snprintf(own, sizeof own, "%.*s", (int) length, (const char *) bytes + IDENTITY_FIXED_BYTES);
        check_node_id(f, config, own);
        check_role(f, config);
        check_join(f, config, memcmp(bytes + 24, no_database, sizeof no_database) != 0);
}

static void check_fk_flag(findings *f, const rq_config *config) {
        uint8_t bytes[4096];
        const size_t size = read_file(config, "store/state", bytes, sizeof bytes);
        if (size > STATE_SWITCHES_AT && (bytes[STATE_SWITCHES_AT] & STATE_KEYS_SWITCHED) != 0)
                return; /* -fk has no effect any more */
        for (size_t at = STATE_HEAD_BYTES; at + STATE_SECTION_BYTES + 4 <= size;) {
                const size_t length = rq_get_u32(bytes + at + 8);
                if (rq_get_u32(bytes + at) != STATE_SETTINGS) {
                        at += STATE_SECTION_BYTES + (length + 7) / 8 * 8;
                        continue;
                }
                const bool was = (rq_get_u32(bytes + at + STATE_SECTION_BYTES) & STATE_FOREIGN_KEYS) != 0;
                if (was != (rq_config_is_set(config, "fk") && rq_config_bool(config, "fk")))
                        finding_remedy(
                                findings_add(f, check, CRITICAL_AS(config_invalid),
                                             "the database in %s was created with -fk=%s, not %s: the next start will "
                                             "fail",
                                             rq_config_data_dir(config), was ? "true" : "false",
                                             was ? "false" : "true"),
                                "set fk = %s, and run rqctl foreign-keys %s instead", was ? "true" : "false",
                                was ? "off" : "on");
                return;
        }
}

static void check_whole(findings *f, const rq_config *config) {
        const char *data_dir = rq_config_data_dir(config);
        char path[PATH_MAX];
        struct stat st;
        if ((size_t) snprintf(path, sizeof path, "%s/%s", data_dir, RQ_HALF_RESTORED) < sizeof path &&
            lstat(path, &st) == 0)
                finding_remedy(findings_add(f, check, CRITICAL_AS(node_down),
                                            "%s holds a partially restored node, because the restore was killed: the "
                                            "next start will fail", data_dir),
                               "run it again: rqd restore --from CONFIG --replace %s", data_dir);
}

void check_data(findings *f, const rq_config *config) {
        check_whole(f, config);
        check_identity(f, config);
        check_fk_flag(f, config);
}
