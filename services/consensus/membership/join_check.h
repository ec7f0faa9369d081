/* Checks the addresses of -join before a node starts, and for --check-config. The usual mistakes are a URL and the
 * HTTP port of a member. */
#ifndef RQ_CONSENSUS_JOIN_CHECK_H
#define RQ_CONSENSUS_JOIN_CHECK_H

#include "context/config.h"

/* Logs a warning for each unusable address. If the node is not a member yet, it connects to the addresses to see
 * whether they serve HTTP, which blocks for name resolution and about two seconds more. An address that doesn't respond
 * counts as usable. tls: the node's, or NULL.
 * Errors: RQ_ECONFIG (the node is not a member, and no address but its own is usable; one line in *problem),
 * RQ_ENOMEM. */
rq_err join_check(const rq_config *config, const consensus_config *c, rq_tls *tls, rq_buf *problem);

/* Why address can't be a Raft address, as a sentence without its subject; NULL: it has the form of one. */
const char *join_check_form(const char *address);

#define JOIN_CHECK_HTTP_PORT "is an HTTP port, not a Raft port"
#define JOIN_CHECK_REMEDY    "Use a member's Raft address: its -raft-addr, or \"addr\" in /nodes (default port 4002)"

#endif
