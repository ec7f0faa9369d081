/* What rq-proxy and a node add to Hrana's JSON bodies. Nodes of version 0.3 ignore it. */
#ifndef RQ_HRANA_RELAYED_H
#define RQ_HRANA_RELAYED_H

#include "json/json_tree.h"

/* If the baton's transaction is lost, the stream continues in place of STREAM_EXPIRED. A transaction that had run no
 * statement begins again. In any other, statements fail with SQLITE_BUSY until the client ends it. The request needs
 * an Idempotency-Key and X-Rq-Attempt. */
#define RELAYED_RESUME "rq_resume"

/* The proxy has stored SQL for this stream, so the response needs a baton unless a request closes the stream. */
#define RELAYED_HAS_TEXTS "rq_texts"

/* The member "rq_socket": the request came over a WebSocket.
 *
 * A sequel is a setting or an open transaction that is meant for the next statement. If its stream ends first, a node
 * refuses the next write on the same WebSocket. The proxy parses no SQL, so nodes report sequels as bits, and the proxy
 * sends back those of closed streams. */
typedef struct socket_relay {
        uint32_t lost; /* sequels of closed streams */
        bool shares;   /* at a session URL, closing this stream leaves its transaction to the session */
        bool is_new;   /* the stream has run no statement. If it has a baton, that only names the database */
} socket_relay;

/* Appends a comma and the member. Errors: RQ_ENOMEM. */
rq_err socket_relay_append(rq_buf *members, const socket_relay *relay);

/* body: may be NULL. false: it has no such member. */
bool socket_relay_read(const json_node *body, socket_relay *ret_relay);

/* In the response to a pipeline without requests, for a user of the access catalog: the microseconds until its
 * credentials expire, or "unlimited". */
#define CREDENTIALS_TTL_HEADER "X-Rq-Credentials-TTL"
#define CREDENTIALS_TTL_FIELD "x-rq-credentials-ttl"

#define SOCKET_REPORT_HEADER "X-Rq-Socket"
#define SOCKET_REPORT_FIELD "x-rq-socket"

/* That header of the response to such a request; it is absent if both members are 0. */
typedef struct socket_report {
        uint32_t sequels; /* that the request has left */
        uint32_t refused; /* the lost sequel for which the request was refused; the stream is unchanged */
} socket_report;

enum { SOCKET_REPORT_LINE_BYTES = 48 };

/* Writes the header with its end of line. Returns line, or NULL if there is nothing to report. */
const char *socket_report_line(socket_report report, char line[static SOCKET_REPORT_LINE_BYTES]);

/* Reads the header's value. Returns zeros if it is empty or malformed. */
socket_report socket_report_parse(rq_bytes text);

#endif
