/* The remedy in every error that a request can get by reaching a node that lacks its transaction, session or branch. */
#ifndef RQ_PROTO_ROUTING_HINT_H
#define RQ_PROTO_ROUTING_HINT_H

#define ROUTING_HINT "Behind a load balancer, use sticky sessions or rq-proxy"
/* For streams and session URLs, whose clients can be sent to their node. */
#define ROUTING_HINT_WITH_URL ROUTING_HINT ", or set -http-self-url on each node"

#endif
