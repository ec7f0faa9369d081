/* What the parts of rqctl init and rqctl node add share. Functions that return false have printed a message. */
#ifndef RQ_RQCTL_SETUP_NEW_CLUSTER_H
#define RQ_RQCTL_SETUP_NEW_CLUSTER_H

#include "config/admin_files.h"
#include "setup/authority.h"
#include "setup/cluster_directory.h"

#define JOIN_USER "joiner"

enum { NODES_MAX = 15, NAME_BYTES = 64, HOST_BYTES = 256, HTTP_PORT = 4001 };

typedef struct new_node {
        char id[NAME_BYTES], host[HOST_BYTES];
        unsigned port;     /* for clients; the next one is for the other nodes */
        bool is_address;   /* host is an IP address */
        bool is_replica;
} new_node;

typedef struct new_cluster {
        session *s;
        new_node nodes[NODES_MAX];
        int count;
        bool here;         /* all of them are on this machine */
        bool secure;       /* the cluster has generated users and a profile */
        bool has_backups;  /* init has --backup */
        char *folder;      /* as an absolute path */
        int folder_fd;
        authority *nodes_ca, *clients_ca;
        rq_buf urls;       /* of the existing and the new voters, as a C string with commas */
        char *join;        /* the Raft addresses of the existing voters; NULL: the cluster is new */
        char like[PATH_MAX];      /* the directory with a member's rq.conf, */
        member_settings settings; /* and what the new node copies from it */
} new_cluster;

static inline const char *node_address(const new_node *n, unsigned port, char text[static HOST_BYTES + 16]) {
        const bool v6 = strchr(n->host, ':') != NULL;
        (void) snprintf(text, HOST_BYTES + 16, "%s%s%s:%u", v6 ? "[" : "", n->host, v6 ? "]" : "", port);
        return text;
}

/* new_cluster.c. Adds an element to a C string with commas, unless it is there. */
rq_err list_add(rq_buf *list, const char *prefix, const char *address);

/* install_script.c. fd: the node's directory. */
bool install_script_write(const new_cluster *k, const new_node *n, int fd);

/* secure_cluster.c: the users, the profile and the proxy's files; then each node's share of them. */
bool secure_cluster_write(const new_cluster *k);
bool secure_cluster_write_node(const new_cluster *k, int fd);
/* Puts the nodes' URLs into the directory's profile and proxy configuration. */
bool secure_cluster_update_clients(session *s, const char *directory, const char *urls);
/* After the removal of a node: if the session's profile is in a directory that has installed it, retires its files. */
void secure_cluster_forget_node(session *s, const char *id);

#endif
