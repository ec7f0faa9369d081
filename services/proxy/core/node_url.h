/* A node's HTTP address, as a person types it or a node advertises it. */
#ifndef RQ_PROXY_NODE_URL_H
#define RQ_PROXY_NODE_URL_H

#include "base/address.h"
#include "base/bytes.h"

enum { NODE_URL_BYTES = RQ_ADDRESS_BYTES_MAX + 8 };

typedef struct node_url {
        bool is_tls;
        char host[RQ_HOST_BYTES_MAX]; /* in lower case, without brackets */
        char port[RQ_PORT_BYTES_MAX];
        char text[NODE_URL_BYTES];    /* scheme://host:port; equal for equal addresses */
} node_url;

/* Accepts [http:// or https://]host[:port][/]. Without a scheme, default_tls chooses it, and the default port is 4001.
 * Returns NULL, or a static text that says what is wrong. */
const char *node_url_parse(rq_bytes text, bool default_tls, node_url *ret_url);

/* host:port, pointing into url->text. */
const char *node_url_authority(const node_url *url);

/* Whether a host name or literal address means this machine only. */
bool host_is_loopback(const char *host);

/* Checks an address that the node at `source` advertises for a member. Returns NULL, or why it is not used. */
const char *node_url_check_advertised(const node_url *advertised, const node_url *source);

#endif
