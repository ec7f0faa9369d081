/* The checks: each looks at one thing outside and adds what it found. None
 * changes anything, waits without a limit, or fails: what can't be looked at is
 * UNKNOWN. */
#ifndef RQ_DOCTOR_IO_CHECKS_H
#define RQ_DOCTOR_IO_CHECKS_H

#include <stdbool.h>

#include "config/config.h"
#include "core/findings.h"
#include "io/http_get.h"
#include "io/own_node.h"

/* Folders and files of the node: there, whose, with which mode. */
void check_folders(findings *f, const rq_config *config);

/* Type, space and, unless quick, the time of fdatasync of the data folder's
 * file system: at most DISK_SECONDS. */
enum { DISK_SECONDS = 2 };
void check_disk(findings *f, const rq_config *config, bool quick);

/* Clock, limits, kernel settings, memory. */
void check_host(findings *f, const rq_config *config);

/* Ports and sockets: free, or this node's. status: own_node_status(), as below. */
void check_ports(findings *f, const rq_config *config, const own_node *own, const json_t *status);

/* Can other machines reach the Raft port without a certificate? That is a warning only if the status shows access
 * control enabled, because version 0.3 exited with 0 (docs/internals/tools.md#alarms). */
void check_peers(findings *f, const rq_config *config, const json_t *status);

/* What a node that runs says of itself. */
void check_alarms(findings *f, const json_t *status);

/* On a witness: the status of its rq-consensus, the caller's; NULL: it doesn't answer. And what that says. */
json_t *witness_status(const rq_config *config);
void check_witness(findings *f, const json_t *consensus);

/* On any member of a cluster with a witness: on which disks the last writes are. raft: that part of its status. */
void check_writes(findings *f, const json_t *raft);

/* Does the schema declare foreign keys that are not enforced? */
void check_foreign_keys(findings *f, const json_t *status);

/* Could a mistaken DELETE be taken back? */
void check_undo(findings *f, const json_t *status);

/* Is this node ready, if it runs? Does it run, if there is one in the data folder? False: it is in no cluster, or
 * can't say, and knows nothing of other nodes. */
bool check_running(findings *f, const rq_config *config, const http_user *user, const own_node *own,
                   const json_t *status);

/* This node and, as it tells, the others: reachable, same version, same time.
 * user: as whom to ask. */
void check_nodes(findings *f, const rq_config *config, const http_user *user, const own_node *own);

/* Would the next start work? What the services refuse, what their users can't read, and whose data is there.
 * argv: the words that config was made of. */
void check_start(findings *f, const rq_config *config, char *const *argv);

/* With -auto-backup: does the object store answer, and which backup has it? argv: as above. */
void check_backup(findings *f, const rq_config *config, char *const *argv, const json_t *status);

/* With -disco-mode: what does the directory answer? argv: as above. */
void check_discovery(findings *f, const rq_config *config, char *const *argv, const json_t *status);

/* Its part: flags that the data there doesn't allow any more. */
void check_data(findings *f, const rq_config *config);

/* On a stopped node: do the pages of its databases match their checksums? It reads all of them. */
void check_pages(findings *f, const rq_config *config);
void check_log(findings *f, const rq_config *config); /* of a stopped node */

/* Dates, keys and modes of the files that the flags name; and whether the node, if it runs, uses them. */
void check_certificates(findings *f, const rq_config *config, const json_t *status);

#endif
