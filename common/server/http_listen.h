/* The sockets on which clients connect: those that a supervisor holds open for us, or those that
 * -http-addr names, TCP and unix ones. Knows nothing of what is said on them. */
#ifndef RQ_HTTP_LISTEN_H
#define RQ_HTTP_LISTEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/err.h"

enum { HTTP_LISTENERS_MAX = 16, HTTP_ADDRESS_BYTES = 144 };

typedef struct http_place {
        const char *addresses;   /* "host:port,unix:/path": host:port, [v6]:port, :port, unix:PATH */
        uint32_t unix_mode;      /* permissions of unix sockets */
        const char *unix_group;  /* name or number; "": the process's own group */
        const char *address_flag, *unix_flags; /* for messages; NULL: "-http-addr" and "-http-unix" */
} http_place;

typedef struct http_socket {
        int fd;
        bool is_unix;
        bool inherited;
        dev_t device;            /* of the socket's file, if we made it: */
        ino_t inode;             /* only that file is removed again */
        char path[108];          /* the path of that file; "": there is none */
} http_socket;

/* If the supervisor passes sockets (LISTEN_FDS, see sd_listen_fds(3)), they stand for everything
 * that addresses says. Those count that are named "http" or after their unit, or have no name. All
 * sockets are non-blocking, and listen. The caller owns the array and the sockets in it, also after
 * an error. Errors were logged: RQ_ECONFIG, RQ_EADDRINUSE, or what bind() says. */
rq_err http_listen(const http_place *place, http_socket sockets[static HTTP_LISTENERS_MAX], size_t *ret_count);

/* Closes the socket, and removes its file if it is a unix socket that we made. */
void http_socket_close(http_socket *s);

/* Whether it is a Unix socket, or bound to a loopback address. */
bool http_socket_is_local(const http_socket *s);

/* "host:port" or "unix:/path" as it was bound. */
void http_socket_text(const http_socket *s, char text[static HTTP_ADDRESS_BYTES]);

#endif
