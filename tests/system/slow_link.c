/* For slow_link.py, as LD_PRELOAD: a connection to 127.0.0.1 goes to the same port of $SLOW_LINK_HOST instead. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dlfcn.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>

static int (*next_connect)(int, const struct sockaddr *, socklen_t);
static struct in_addr link_host;

__attribute__((constructor)) static void prepare(void) {
        const char *host = getenv("SLOW_LINK_HOST");
        *(void **) &next_connect = dlsym(RTLD_NEXT, "connect");
        if (next_connect == NULL || host == NULL || inet_pton(AF_INET, host, &link_host) != 1)
                abort();
}

/* Named by its symbol, because the C library declares connect() with a union. */
int connect_by_link(int fd, const struct sockaddr *address, socklen_t size) __asm__("connect");

int connect_by_link(int fd, const struct sockaddr *address, socklen_t size) {
        struct sockaddr_in to;
        if (size < sizeof to || address->sa_family != AF_INET)
                return next_connect(fd, address, size);
        memcpy(&to, address, sizeof to);
        if (to.sin_addr.s_addr == htonl(INADDR_LOOPBACK))
                to.sin_addr = link_host;
        return next_connect(fd, (const struct sockaddr *) &to, sizeof to);
}
