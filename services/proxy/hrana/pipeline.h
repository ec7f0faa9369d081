/* Pipelines and cursors over HTTP, in JSON and Protobuf. */
#ifndef RQ_PROXY_HRANA_PIPELINE_H
#define RQ_PROXY_HRANA_PIPELINE_H

#include "core/traffic.h"
#include "hrana/shared.h"
#include "server/http_conn.h"

/* Takes over a request whose headers are complete. */
void pipeline_begin(hrana_proxy *h, http_conn *conn, const traffic *t);

#endif
