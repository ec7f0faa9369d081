/* Reads and replaces a node's certificate files, on its machine or in its directory. Each file is replaced atomically,
 * and keeps its owner and mode. Functions that return false have printed a message. */
#ifndef RQ_RQCTL_SETUP_RENEWAL_FILES_H
#define RQ_RQCTL_SETUP_RENEWAL_FILES_H

#include "setup/cluster_directory.h"

/* In the order in which they are replaced. */
typedef enum renewal_file_id {
        RENEWAL_NODE_CA, RENEWAL_HTTP_CA, RENEWAL_ADMIN_CA, RENEWAL_NODE_CERT, RENEWAL_HTTP_CERT, RENEWAL_FILE_COUNT
} renewal_file_id;

typedef struct renewal_file_row {
        const char *setting; /* has its path; NULL: it is the CA of root's profile */
        const char *copy;    /* its name in a packaged node's directory, or NULL */
        bool is_for_peers;   /* it belongs to the nodes' CA, not to the clients' */
        bool is_served;      /* it is the node's own certificate, not a CA's */
} renewal_file_row;
extern const renewal_file_row renewal_file_table[RENEWAL_FILE_COUNT];

/* Empty content: the node does not use this file. A file is written only if `renewed` differs. */
typedef struct renewal_file { rq_buf content, renewed; } renewal_file;
void renewal_file_done(renewal_file *file);
bool renewal_file_write(session *s, const char *path, const renewal_file *file);

typedef struct renewal_files {
        const cluster_member *node;
        const char *ssh; /* NULL: the node is on this machine */
        /* Set by renewal_files_read(). */
        renewal_file of[RENEWAL_FILE_COUNT];
        bool is_witness;
        int64_t now_s;   /* on the node's clock */
} renewal_files;

bool renewal_files_read(session *s, renewal_files *files);
bool renewal_files_write(session *s, const renewal_files *files);
void renewal_files_done(renewal_files *files);

#endif
