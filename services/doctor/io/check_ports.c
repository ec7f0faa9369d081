#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "base/reach.h"
#include "base/own_address.h"
#include "io/checks.h"

/* Can a service listen there? RQ_EBUSY: somebody does; else why not. */
static rq_err try_listen(const char *address, char *problem, size_t problem_size) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE };
        struct addrinfo *list = NULL;
        if (rq_address_split(address, host, port) < 0) {
                (void) snprintf(problem, problem_size, "not host:port");
                return RQ_EINVAL;
        }
        int error = getaddrinfo(host[0] != '\0' ? host : NULL, port, &hints, &list);
        if (error != 0) {
                (void) snprintf(problem, problem_size, "%s", gai_strerror(error));
                return RQ_EINVAL;
        }
        rq_err r = RQ_EINVAL;
        for (const struct addrinfo *a = list; a != NULL && r != RQ_EBUSY; a = a->ai_next) {
                const int on = 1;
                RQ_CLEANUP(rq_closep) int fd = socket(a->ai_family, a->ai_socktype | SOCK_CLOEXEC, a->ai_protocol);
                if (fd < 0)
                        continue;
                (void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on,
                                  sizeof on); /* else TIME_WAIT looks like somebody */
                if (bind(fd, a->ai_addr, a->ai_addrlen) == 0 && listen(fd, 1) == 0) {
                        r = RQ_OK;
                        continue;
                }
                if (errno == EADDRINUSE)
                        r = RQ_EBUSY;
                (void) snprintf(problem, problem_size, "%s", strerror(errno));
        }
        freeaddrinfo(list);
        return r;
}

static void check_sockets(findings *f, const rq_config *config, bool running) {
        static const char *const names[] = { "consensus.sock", "store.sock" };
        static const char check[] = "sockets";
        char path[4096];
        struct stat st;
        size_t fine = 0;
        for (size_t i = 0; i < (rq_config_bool(config, "witness") ? 1 : 2); i++) {
                (void) snprintf(path, sizeof path, "%s/%s", rq_config_run_dir(config), names[i]);
                if (stat(path, &st) < 0) {
                        if (running)
                                (void) findings_add(f, check,
                                                    errno == EACCES ? FINDING_UNKNOWN : CRITICAL_AS(socket_missing),
                                                    "%s: %s", path, strerror(errno));
                } else if ((st.st_mode & 007) != 0 && rq_reach_is_open(path, S_IXOTH)) {
                        finding *found = findings_add(f, check, FINDING_WARNING,
                                                      "%s has mode %04o: every user can connect", path,
                                                      st.st_mode & 07777u);
                        finding_remedy(found, "chmod o= %s", path);
                } else {
                        fine++;
                }
        }
        if (fine > 0)
                (void) findings_add(f, check, FINDING_OK, "the services' sockets are in %s", rq_config_run_dir(config));
}

/* A socket of this machine: its file may be left over from a process that was killed. */
static void check_unix(findings *f, const char *path, bool running) {
        struct sockaddr_un address = { .sun_family = AF_UNIX };
        if (strlen(path) >= sizeof address.sun_path) {
                (void) findings_add(f, "ports", CRITICAL_AS(config_invalid), "unix:%s is longer than %zu bytes", path,
                                    sizeof address.sun_path - 1);
                return;
        }
        (void) strcpy(address.sun_path, path);
        RQ_CLEANUP(rq_closep) int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && connect(fd, (const struct sockaddr *) &address, sizeof address) == 0)
                (void) findings_add(f, "ports", FINDING_OK, "unix:%s accepts connections", path);
        else if (errno == EACCES)
                (void) findings_add(f, "ports", FINDING_UNKNOWN, "unix:%s is not accessible to this user", path);
        else if (running)
                (void) findings_add(f, "ports", CRITICAL_AS(socket_missing),
                                    "the gateway is running, but nothing listens on unix:%s", path);
        else
                (void) findings_add(f, "ports", FINDING_OK, "unix:%s is free", path);
}

/* Whether the node says that this flag was changed since its start. */
static bool waits_for_restart(const json_t *status, const char *flag) {
        const char *changed = json_string_value(json_object_get(status, "settings_for_restart"));
        char name[RQ_ADDRESS_BYTES_MAX];
        for (size_t at = 0; changed != NULL && rq_address_next(changed, &at, name);)
                if (strcmp(name, flag) == 0)
                        return true;
        return false;
}

/* The node runs, and that port is free. */
static void say_closed(findings *f, const char *flag, const char *address, const own_node *own, const json_t *status) {
        static const char check[] = "ports";
        const char *opened = json_string_value(json_object_get(json_object_get(status, "http"), "bind_addr"));
        if (strcmp(flag, "raft-addr") == 0 && own_node_lacks_consensus(status))
                finding_remedy(findings_add(f, check, FINDING_WARNING,
                                            "-%s %s is closed: rq-consensus is starting, or cannot start", flag,
                                            address),
                               "if this persists, see journalctl -t rq-consensus, or its standard error");
        else if (strcmp(flag, "http-addr") == 0 && own->of_unit)
                finding_remedy(findings_add(f, check, FINDING_WARNING, "-%s %s is closed: the node listens at %s",
                                            flag, address, opened != NULL ? opened : own->way),
                               "systemd opens this port: run systemctl edit on the node's rq-gateway socket unit, set "
                               "ListenStream= to a numeric address, and restart that unit");
        else if (waits_for_restart(status, flag))
                finding_remedy(findings_add(f, check, FINDING_WARNING,
                                            "-%s %s is closed: the node will open it at its next start", flag, address),
                               "restart the node");
        else
                finding_remedy(findings_add(f, check, CRITICAL_AS(own_arguments),
                                            "the node is running, but nothing listens on -%s %s", flag, address),
                               "if the flag was changed, restart the node; otherwise pass rqd doctor the node's flags");
}

/* Whether it is an IP address that this machine doesn't have. With ip_nonlocal_bind a service can listen there all the
 * same. */
static bool is_elsewhere(const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        struct in_addr v4;
        struct in6_addr v6;
        if (rq_address_split(address, host, port) < 0)
                return false;
        const bool is_ip = (inet_pton(AF_INET, host, &v4) == 1 && v4.s_addr != INADDR_ANY) ||
                           (inet_pton(AF_INET6, host, &v6) == 1 && !IN6_IS_ADDR_UNSPECIFIED(&v6));
        return is_ip && !rq_host_is_own(host);
}

static void check_port(findings *f, const char *flag, const char *address, const own_node *own, const json_t *status) {
        static const char check[] = "ports";
        const bool is_http = strcmp(flag, "http-addr") == 0;
        char problem[256] = "it cannot be opened";
        rq_err r = try_listen(address, problem, sizeof problem);
        if ((r == RQ_OK || r == RQ_EBUSY) && is_elsewhere(address)) {
                finding_remedy(findings_add(f, check, FINDING_WARNING,
                                            "-%s %s is not currently an address of this machine, so the node is "
                                            "unreachable there",
                                            flag, address),
                               "ignore this for a floating address, as with keepalived; otherwise use one that ip "
                               "address lists");
        } else if (r == RQ_OK && !own->running) {
                (void) findings_add(f, check, FINDING_OK, "-%s %s is free", flag, address);
        } else if (r == RQ_OK) {
                say_closed(f, flag, address, own, status);
        } else if (r != RQ_EBUSY) {
                const bool is_idle = is_http && own->of_unit; /* the node listens where its socket unit says */
                finding *found = findings_add(f, check, is_idle ? FINDING_WARNING : CRITICAL_AS(config_invalid),
                                              "-%s %s: %s", flag, address, problem);
                finding_remedy(found,
                               "use an address of this machine (ip address), and set -%s-adv-addr to the address that "
                               "others use",
                               is_http ? "http" : "raft");
        } else if (own->running) {
                (void) findings_add(f, check, FINDING_OK, "-%s %s is in use by this node", flag, address);
        } else {
                finding *found = findings_add(f, check, CRITICAL_AS(node_down),
                                              "-%s %s is in use, but not by a responding node", flag, address);
                finding_remedy(found, "find the process with ss -ltnp and stop it, or choose another port");
        }
}

static void check_family(findings *f, const char *kind, const char *listened, const char *advertised) {
        rq_family_finding found;
        if (rq_address_misses_family(kind, listened, advertised, &found))
                finding_remedy(findings_add(f, "ports", FINDING_WARNING, "%s", found.cause), "%s", found.remedy);
}

void check_ports(findings *f, const rq_config *config, const own_node *own, const json_t *status) {
        char address[RQ_ADDRESS_BYTES_MAX];
        const char *http = rq_config_bool(config, "witness") ? "" : rq_config_string(config, "http-addr");
        for (size_t at = 0; rq_address_next(http, &at, address);)
                if (strncmp(address, "unix:", 5) != 0)
                        check_port(f, "http-addr", address, own, status);
        for (size_t at = 0; rq_address_next(http, &at, address);)
                if (strncmp(address, "unix:", 5) == 0)
                        check_unix(f, address + 5, own->running && !waits_for_restart(status, "http-addr"));
        check_port(f, "raft-addr", rq_config_string(config, "raft-addr"), own, status);
        if (!own->of_unit)
                check_family(f, "http", http, rq_config_http_adv_addr(config));
        check_family(f, "raft", rq_config_string(config, "raft-addr"), rq_config_raft_adv_addr(config));
        check_sockets(f, config, own->running);
}
