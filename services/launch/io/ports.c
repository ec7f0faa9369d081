#include "io/ports.h"

#include <errno.h>
#include <netdb.h>
#include <sys/socket.h>
#include <time.h>

#include "base/address.h"
#include "base/cleanup.h"
#include "log/log.h"
#include "log/log_fields.h"

enum { LOOKS = 40, LOOK_MS = 50 };

static bool is_taken(const char *address) {
        char host[RQ_HOST_BYTES_MAX], port[RQ_PORT_BYTES_MAX];
        const struct addrinfo hints = { .ai_socktype = SOCK_STREAM, .ai_flags = AI_PASSIVE | AI_NUMERICSERV };
        struct addrinfo *list = NULL;
        const int on = 1;
        bool taken = false;
        if (rq_address_split(address, host, port) < 0 ||
            getaddrinfo(host[0] != '\0' ? host : NULL, port, &hints, &list) != 0)
                return false;
        for (const struct addrinfo *a = list; a != NULL && !taken; a = a->ai_next) {
                RQ_CLEANUP(rq_closep) int fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
                if (fd < 0)
                        continue;
                (void) setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
                if (a->ai_family == AF_INET6)
                        (void) setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &on, sizeof on);
                taken = (bind(fd, a->ai_addr, a->ai_addrlen) != 0 || listen(fd, 1) != 0) && errno == EADDRINUSE;
        }
        freeaddrinfo(list);
        return taken;
}

static rq_err check(const char *flag, const char *addresses) {
        char address[RQ_ADDRESS_BYTES_MAX];
        const char *path;
        for (size_t at = 0; rq_address_next(addresses, &at, address);) {
                unsigned looks = 0;
                if (rq_address_is_unix(address, &path))
                        continue;
                while (is_taken(address))
                        if (++looks == LOOKS) {
                                rq_log_event(LOG_ERR, RQ_MSG_CANNOT_LISTEN,
                                             "Cannot listen on %s: address already in use. Another program has that "
                                             "port, perhaps "
                                             "another node: stop it, or choose another port with -%s",
                                             address, flag);
                                return RQ_EADDRINUSE;
                        } else {
                                (void) nanosleep(&(struct timespec) { .tv_nsec = LOOK_MS * 1000000L }, NULL);
                        }
        }
        return RQ_OK;
}

rq_err ports_check(const rq_config *config) {
        const rq_err r =
                rq_config_bool(config, "witness") ? RQ_OK : check("http-addr", rq_config_string(config, "http-addr"));
        return r < 0 ? r : check("raft-addr", rq_config_string(config, "raft-addr"));
}
