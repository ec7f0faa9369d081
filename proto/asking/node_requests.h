/* Requests of a service beside the database to its own node: who leads, a read, a write, a piece of a load. One request
 * at a time. All calls are the loop's. */
#ifndef RQ_NODE_REQUESTS_H
#define RQ_NODE_REQUESTS_H

#include "catalog.pb-c.h"
#include "error_code.h"
#include "ipc/ipc_frame.h"
#include "load_chunk.h"
#include "log_entry.pb-c.h"
#include "loop/loop.h"

typedef struct node_requests node_requests;

typedef enum node_outcome {
        NODE_ANSWERED,
        NODE_REFUSED,  /* nothing has happened, text says why */
        NODE_UNKNOWN,  /* it may have happened, or may still */
} node_outcome;

typedef struct node_answer {
        node_outcome outcome;
        rq_bytes data;     /* borrowed: a result as of proto/README.md */
        error_code error;  /* the first one in that result */
        const char *text;
} node_answer;

typedef struct node_requests_options {
        rq_loop *loop;
        int run_dir_fd;
        ipc_role role; /* of the service that asks */
        void (*on_state)(void *arg); /* the node leads, or doesn't any more, or is ready; may be NULL */
        /* Once for each request that was begun; may begin another. */
        void (*on_answer)(void *arg, const node_answer *answer);
        void *arg;
} node_requests_options;

rq_err node_requests_new(const node_requests_options *options, node_requests **ret_link);
node_requests *node_requests_free(node_requests *n); /* not from on_answer */

bool node_requests_is_ready(const node_requests *n); /* a leader is known, the store fits, and both can be asked */
bool node_requests_leads(const node_requests *n);
/* This node is to lead. Nobody is told what comes of it: on_state tells if it does. */
void node_requests_step_down(node_requests *n, const char *node_id);
const rq_uuid *node_requests_cluster(const node_requests *n); /* once a leader is known */

/* The number of the database that later reads, writes and loads are for; at first 0, the default database. */
void node_requests_use(node_requests *n, uint64_t database);
/* Whether both services know named databases. The store's version is known from its first answer on. */
bool node_requests_knows_databases(const node_requests *n);

/* Errors of all: RQ_EAGAIN (not ready), RQ_ENOMEM, RQ_EFULL: nothing was begun. */
rq_err node_requests_read(node_requests *n, const char *sql);   /* of the node's own database, as it is */
rq_err node_requests_status(node_requests *n); /* the document of rq-consensus */
rq_err node_requests_write(node_requests *n, const char *sql);
rq_err node_requests_entry(node_requests *n, Rq__SqlEntry *entry); /* its origin is filled in here */
/* The answer is a Catalog: of all databases or, with a name, of that live one. It is the node's own, as it is.
 * An older store gives something that catalog_unpack() refuses. */
rq_err node_requests_catalog(node_requests *n, const char *name);
rq_err node_requests_change(node_requests *n, Rq__CatalogChange *change); /* the answer is a CatalogResult */
/* Incarnation and request id are filled in here. */
rq_err node_requests_load(node_requests *n, const load_chunk *chunk, rq_bytes data);
rq_err node_requests_abort_load(node_requests *n, uint64_t group);

#endif
