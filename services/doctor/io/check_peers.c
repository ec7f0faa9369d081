#include <netdb.h>
#include <netinet/in.h>

#include "base/address.h"
#include "io/checks.h"

static bool is_loopback(const struct sockaddr *address) {
        const struct sockaddr_in *v4 = (const struct sockaddr_in *) (const void *) address;
        const struct sockaddr_in6 *v6 = (const struct sockaddr_in6 *) (const void *) address;
        return address->sa_family == AF_INET ? ntohl(v4->sin_addr.s_addr) >> IN_CLASSA_NSHIFT == IN_LOOPBACKNET
                                             : address->sa_family == AF_INET6 && IN6_IS_ADDR_LOOPBACK(&v6->sin6_addr);
}

/* Opens no connection. A name that doesn't resolve counts as reachable. */
static bool is_only_local(const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE };
        struct addrinfo *list = NULL;
        if (rq_address_split(address, host, port) < 0 ||
            getaddrinfo(host[0] != '\0' ? host : NULL, port, &hints, &list) != 0)
                return false;
        bool is_local = true;
        for (const struct addrinfo *a = list; a != NULL; a = a->ai_next)
                is_local &= is_loopback(a->ai_addr);
        freeaddrinfo(list);
        return is_local;
}

/* NULL: only holders of a certificate of the cluster get in. */
static const char *weakness_of(const rq_config *config) {
        if (rq_config_string(config, "node-cert")[0] == '\0')
                return "it has no TLS";
        if (!rq_config_bool(config, "node-verify-client"))
                return "-node-verify-client is off";
        if (rq_config_bool(config, "node-tls-transition"))
                return "-node-tls-transition also admits peers without TLS";
        if (rq_config_string(config, "node-ca-cert")[0] == '\0' &&
            rq_config_string(config, "node-verify-common-name")[0] == '\0')
                return "without -node-ca-cert, a certificate from any CA that the system trusts is enough";
        return NULL;
}

void check_peers(findings *f, const rq_config *config, const json_t *status) {
        static const char check[] = "peers";
        const bool has_grants = json_is_true(json_object_get(json_object_get(status, "access"), "enabled"));
        const char *address = rq_config_string(config, "raft-addr"), *weakness = weakness_of(config);
        if (weakness == NULL)
                (void) findings_add(f, check, FINDING_OK, "-raft-addr %s requires a certificate from peers", address);
        else if (is_only_local(address))
                (void) findings_add(f, check, FINDING_OK, "-raft-addr %s is reachable only from this machine", address);
        else
                finding_remedy(findings_add(f, check, has_grants ? FINDING_WARNING : FINDING_OK,
                                            "-raft-addr %s verifies no peer: %s. Whoever reaches it can read and "
                                            "change all data, regardless of users and grants", address, weakness),
                               "set -node-cert, -node-key, -node-ca-cert and -node-verify-client on all nodes, and "
                               "then remove -node-tls-transition. Until then, firewall the port");
}
