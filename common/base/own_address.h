/* Whether an IP address is one of this machine's. */
#ifndef RQ_BASE_OWN_ADDRESS_H
#define RQ_BASE_OWN_ADDRESS_H

#include <stdbool.h>
#include <sys/socket.h>

/* address: IPv4 or IPv6. Works in a service's sandbox. bind() doesn't tell: with ip_nonlocal_bind, as keepalived wants
 * it, that works for every address. False also if it can't be known. */
bool rq_address_is_own(const struct sockaddr *address);

/* Whether it has an IPv4 address other than a loopback or link-local one. Some IPv6-only pods have the latter. */
bool rq_machine_has_ipv4(void);

/* rq_address_is_own() of "10.0.0.1" or "fd00::1". False for a name. */
bool rq_host_is_own(const char *host);

/* Whether the kernel refuses to listen at "10.0.0.1:4002", because the machine lacks that IP address. False for a name,
 * and if it can't be known. */
bool rq_address_is_refused(const char *address);

/* Whether the advertised address is only IPv6 and the list of listened addresses only IPv4, or the reverse. kind:
 * "http" or "raft", for the flags in the texts. Blocks while it resolves the advertised name. */
typedef struct rq_family_finding { char cause[512], remedy[128]; } rq_family_finding;
bool rq_address_misses_family(const char *kind, const char *listened, const char *advertised,
                              rq_family_finding *ret_finding);

#endif
