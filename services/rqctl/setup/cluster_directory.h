/* The directory that rqctl init creates: its files, and the nodes that have a subdirectory in it. Functions that return
 * false or NULL have printed a message. */
#ifndef RQ_RQCTL_SETUP_CLUSTER_DIRECTORY_H
#define RQ_RQCTL_SETUP_CLUSTER_DIRECTORY_H

#include <sys/types.h>

#include "base/address.h"
#include "client/session/session.h"
#include "setup/member_settings.h"

#define PROXY_DIR "rq-proxy"
#define PROXY_CONFIG PROXY_DIR "/app.conf"

#define CLUSTER_HAS_NO_CA "%s contains no CA: run this where rqctl init ran, or pass that directory with --dir"

/* The exit codes of a node's "install.sh --check". */
typedef enum machine_state {
        MACHINE_EMPTY = 10,     /* the package's single node, without data */
        MACHINE_INSTALLED,      /* this very node */
        MACHINE_HAS_DATA,       /* a single node with data */
        MACHINE_MAY_HAVE_DATA,  /* a single node that is stopped, or requires a login */
        MACHINE_OTHER_MEMBER,
} machine_state;

typedef struct cluster_member {
        char id[SETTING_BYTES], directory[PATH_MAX];
        char http_address[SETTING_BYTES], raft_address[SETTING_BYTES]; /* as others reach it: HOST:PORT */
        char host[RQ_HOST_BYTES_MAX]; /* of raft_address; for an unaddressed replica, its ID. ssh logs in to it */
        bool is_witness, is_replica;
        bool is_unaddressed;          /* a replica on another machine, where it listens only on loopback */
        bool is_packaged;             /* it is installed with install.sh; otherwise rqd runs it from this directory */
} cluster_member;

typedef struct cluster_members { cluster_member *all; size_t count; } cluster_members;

static inline bool host_is_here(const char *host) {
        return strcmp(host, "localhost") == 0 || strncmp(host, "127.", 4) == 0 || strcmp(host, "::1") == 0;
}

/* Whether every client's list of nodes names it. A replica serves only its own site, and may be behind NAT. */
static inline bool cluster_member_is_for_clients(const cluster_member *m) { return !m->is_witness && !m->is_replica; }

/* Sorted by directory name. For the second function, it is an error if there are none. */
bool cluster_members_list(session *s, const char *directory, cluster_members *members);
bool cluster_members_read(session *s, const char *directory, cluster_members *members);
/* Whether a command's arguments select the member. Without any, they select all. */
bool cluster_member_is_named(const cluster_member *member, int count, char **names);
/* It is an error if a name is no member's. */
bool cluster_members_have(session *s, const char *directory, const cluster_members *members, int count, char **names);
void cluster_members_done(cluster_members *members);

/* Names are relative to the directory descriptors. No existing file is overwritten. */
FILE *cluster_file_create(session *s, int fd, const char *name, mode_t mode);
bool cluster_file_close(session *s, const char *name, FILE *file);
/* Writes a line of rq.conf that names a file. */
void cluster_file_put_path(FILE *file, const char *key, const char *directory, const char *name);
bool cluster_file_copy(session *s, int from_fd, const char *name, int to_fd, mode_t mode);
/* Removes a directory that has no subdirectories, as far as possible. */
void cluster_directory_remove(int parent_fd, const char *name);
/* Fills an empty buffer. A NUL follows its content. */
bool cluster_file_read(session *s, int fd, const char *name, rq_buf *content);

#endif
