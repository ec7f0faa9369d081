#include "base/own_address.h"

#include <errno.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>

#include "base/address.h"
#include "base/cleanup.h"

enum { ROOM = 16 }; /* addresses that may come between two questions */
enum { LINK_LOCAL_NET = 169 << 8 | 254 };

static bool is_routable(const struct in_addr *address) {
        return ntohl(address->s_addr) >> 24 != IN_LOOPBACKNET && ntohl(address->s_addr) >> 16 != LINK_LOCAL_NET;
}

/* Looks through the addresses of all devices for this one, or for any routable one if it is NULL. */
static bool has_v4(const struct in_addr *wanted) {
        struct ifconf all = {0}; /* without room it tells how much it needs */
        RQ_CLEANUP(rq_closep) int fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
        if (wanted != NULL && ntohl(wanted->s_addr) >> 24 == IN_LOOPBACKNET)
                return true;
        if (fd < 0 || ioctl(fd, SIOCGIFCONF, &all) != 0)
                return false;
        all.ifc_len += ROOM * (int) sizeof(struct ifreq);
        RQ_CLEANUP(rq_freep) struct ifreq *list = calloc(1, (size_t) all.ifc_len);
        all.ifc_req = list;
        if (list == NULL || ioctl(fd, SIOCGIFCONF, &all) != 0)
                return false;
        for (size_t i = 0; i < (size_t) all.ifc_len / sizeof list[0]; i++) {
                struct sockaddr_in one;
                memcpy(&one, &list[i].ifr_addr, sizeof one);
                if (one.sin_family == AF_INET &&
                    (wanted != NULL ? one.sin_addr.s_addr == wanted->s_addr : is_routable(&one.sin_addr)))
                        return true;
        }
        return false;
}

/* "00000000000000000000000000000001 01 80 10 80 lo": there is no call for these. */
static bool has_v6(const struct in6_addr *wanted) {
        char text[2 * sizeof *wanted + 1], line[128];
        bool found = false;
        for (size_t i = 0; i < sizeof *wanted; i++)
                (void) snprintf(text + 2 * i, 3, "%02x", wanted->s6_addr[i]);
        FILE *list = fopen("/proc/self/net/if_inet6", "re");
        while (!found && list != NULL && fgets(line, sizeof line, list) != NULL)
                found = strncmp(line, text, sizeof text - 1) == 0;
        if (list != NULL)
                (void) fclose(list);
        return found;
}

bool rq_address_is_own(const struct sockaddr *address) {
        struct sockaddr_in v4;
        struct sockaddr_in6 v6;
        if (address->sa_family == AF_INET6) {
                memcpy(&v6, address, sizeof v6);
                return has_v6(&v6.sin6_addr);
        }
        if (address->sa_family != AF_INET)
                return false;
        memcpy(&v4, address, sizeof v4);
        return has_v4(&v4.sin_addr);
}

bool rq_machine_has_ipv4(void) { return has_v4(NULL); }

bool rq_host_is_own(const char *host) {
        const struct addrinfo hints = { .ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM,
                                        .ai_flags = AI_NUMERICHOST };
        struct addrinfo *address = NULL;
        if (getaddrinfo(host, NULL, &hints, &address) != 0)
                return false;
        const bool is_own = rq_address_is_own(address->ai_addr);
        freeaddrinfo(address);
        return is_own;
}

bool rq_address_is_refused(const char *address) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_NUMERICHOST };
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        struct addrinfo *a = NULL;
        if (rq_address_split(address, host, port) < 0 || getaddrinfo(host, NULL, &hints, &a) != 0)
                return false;
        RQ_CLEANUP(rq_closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const bool is_refused = fd >= 0 && bind(fd, a->ai_addr, a->ai_addrlen) < 0 && errno == EADDRNOTAVAIL;
        freeaddrinfo(a);
        return is_refused;
}

enum { FAMILY_V4 = 1, FAMILY_V6 = 2, FAMILY_BOTH = 3 };

/* Both, if it is unknown. */
static unsigned families_of(const char *host, int flags) {
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = flags };
        struct addrinfo *list = NULL;
        unsigned families = 0;
        if (host[0] == '\0' || getaddrinfo(host, NULL, &hints, &list) != 0)
                return FAMILY_BOTH;
        for (const struct addrinfo *a = list; a != NULL; a = a->ai_next)
                families |= a->ai_family == AF_INET6 ? FAMILY_V6 : FAMILY_V4;
        freeaddrinfo(list);
        return families;
}

bool rq_address_misses_family(const char *kind, const char *listened, const char *advertised,
                              rq_family_finding *ret_finding) {
        char address[RQ_ADDRESS_BYTES_MAX], host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX], other[RQ_PORT_BYTES_MAX];
        unsigned open = 0;
        for (size_t at = 0; rq_address_next(listened, &at, address);)
                if (rq_address_split(address, host, port) >= 0)
                        open |= families_of(host, AI_NUMERICHOST);
        if (open == 0 || open == FAMILY_BOTH || rq_address_split(advertised, host, other) < 0 ||
            (families_of(host, 0) & open) != 0)
                return false;
        const char *has = open == FAMILY_V4 ? "IPv4" : "IPv6", *lacks = open == FAMILY_V4 ? "IPv6" : "IPv4";
        (void) snprintf(ret_finding->cause, sizeof ret_finding->cause,
                        "-%s-adv-addr %s resolves only to %s, but -%s-addr %.100s listens only on %s", kind, advertised,
                        lacks, kind, listened, has);
        (void) snprintf(ret_finding->remedy, sizeof ret_finding->remedy,
                        "set -%s-addr to an %s address, or to :%s for all addresses, and restart the node", kind, lacks,
                        port);
        return true;
}
