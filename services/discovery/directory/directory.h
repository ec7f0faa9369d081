/* A directory that others keep. Each call asks it, and blocks for a few seconds at the most; one thread uses it.
 * Errors: RQ_ENOMEM; RQ_ECANCELED; any other: problem has one line, and it may be tried again. */
#ifndef RQ_DISCOVERY_DIRECTORY_H
#define RQ_DISCOVERY_DIRECTORY_H

#include <stdatomic.h>

#include "base/address.h"
#include "config/disco_config.h"
#include "core/plan.h"

typedef struct directory directory;

/* cancelled: what a call looks at while it waits. Both are borrowed for the directory's life. */
rq_err directory_new(const disco_config *config, const atomic_bool *cancelled, directory **ret_directory);
directory *directory_free(directory *d); /* accepts NULL, returns it */

bool directory_has_records(const disco_config *config); /* Consul, etcd; else names */

/* Names: addresses host:port, sorted. None is an error. */
enum { DIRECTORY_ADDRESSES_MAX = 32 };
rq_err directory_addresses(directory *d, char (*ret_addresses)[RQ_ADDRESS_BYTES_MAX], size_t *ret_count,
                           rq_buf *problem);

/* Records. A node as it stands there: */
typedef struct directory_node { const char *id, *disk, *api_url, *raft_addr; } directory_node;
rq_err directory_look(directory *d, plan_records *ret_records, rq_buf *problem);
rq_err directory_claim(directory *d, const directory_node *node, bool *ret_won, rq_buf *problem);
/* This node leads: writes that, to be called again before DIRECTORY_LEASE_S have passed. */
enum { DIRECTORY_LEASE_S = 30 };
rq_err directory_report(directory *d, const directory_node *node, rq_buf *problem);

#endif
