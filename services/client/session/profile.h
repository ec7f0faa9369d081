/* A client profile: a file with a cluster's nodes, its CA and credentials
 * (docs/internals/packaging.md#installation). */
#ifndef RQ_CLIENT_SESSION_PROFILE_H
#define RQ_CLIENT_SESSION_PROFILE_H

#include <limits.h>

#include "io/http.h"

#define PROFILE_NAME "admin.profile"
#define PROFILE_DEFAULT_DIR "cluster"

/* The strings live as long as the program, and are NULL if the file doesn't set them. */
typedef struct profile {
        enum { PROFILE_NONE, PROFILE_OPTION, PROFILE_ENVIRONMENT, PROFILE_SEARCH } origin;
        char path[PATH_MAX];
        const char *nodes, *socket, *ca_cert, *client_cert, *client_key, *user, *password_file, *token_file;
        const char *scheme, *hosts[HTTP_HOSTS_MAX]; /* of nodes; "name:port" */
        size_t host_count;
        bool is_elsewhere; /* none was found, but the user has installed a cluster; problem has the advice */
        char problem[PATH_MAX + 256];
} profile;

/* Sets the origin and path of a zeroed profile. file and directory: --profile and --dir, or NULL. */
void profile_find(profile *p, const char *file, const char *directory);

/* Records in the user's configuration directory that this profile's cluster was installed. False: errno says why. */
bool profile_remember(const profile *p);

/* Prints nothing. False: p->problem has the message. */
bool profile_read(profile *p);

bool profile_has_host(const profile *p, const char *host);
/* Whether this is the same file as the profile's CA. */
bool profile_has_ca(const profile *p, const char *file);

#endif
