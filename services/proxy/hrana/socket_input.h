/* A message of a WebSocket, parsed and written again for a node. */
#ifndef RQ_PROXY_HRANA_SOCKET_INPUT_H
#define RQ_PROXY_HRANA_SOCKET_INPUT_H

#include "hrana/node_request.h"
#include "hrana/socket_message.h"
#include "hrana/workspace.h"

typedef struct socket_input {
        workspace space;       /* its run is socket_input_convert() */
        hrana_encoding encoding;
        rq_bytes text;
        hrana_texts texts;     /* borrowed. They are resolved now: the client may close one while the request waits */

        bool is_parsed;        /* otherwise space.err is the parser's */
        bool is_readable;
        hrana_message message; /* without statements, except for the SQL of store_sql */
        rq_buf content;        /* has that SQL, a hello's token, or the members of the body for a node */
        bool lacks_text;
        request_effect effect;
} socket_input;

rq_err socket_input_convert(workspace *w);

#endif
