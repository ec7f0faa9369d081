/* The gateways that are connected, and what each of them waits for. A gateway
 * is known by its incarnation; requests by (gateway, request id). */
#ifndef RQ_STORE_GATEWAYS_H
#define RQ_STORE_GATEWAYS_H

#include "base/list.h"
#include "base/rng.h"
#include "base/table.h"
#include "ipc/ipc_link.h"

typedef struct gateway {
        rq_list node;
        ipc_link *link;
        rq_uuid incarnation;
        rq_table requests; /* of struct request, by id */
} gateway;

/* First member of everything that a gateway waits for. */
typedef struct request {
        enum request_kind { REQUEST_READ, REQUEST_RESULT } kind;
        gateway *gateway; /* NULL: nobody waits for it any more */
        uint64_t id;
} request;

typedef struct gateways { rq_list all; } gateways; /* newest link first */

void gateways_init(gateways *g);
void gateways_done(gateways *g);

/* Errors: RQ_ENOMEM. */
rq_err gateway_links_add(gateways *g, ipc_link *link, gateway **ret_gateway);
/* The caller has taken the gateway's requests out before. */
void gateway_links_remove(gateway *gw);

/* NULL: not connected. */
gateway *gateway_links_find(const gateways *g, const rq_uuid *incarnation);
gateway *gateways_of_link(const ipc_link *link);

/* Errors: RQ_EEXIST (the gateway waits for this id already), RQ_ENOMEM. */
rq_err request_add(request *r, gateway *gw, uint64_t id);
/* Nobody waits for the request any more. */
void request_remove(request *r);
request *request_find(const gateway *gw, uint64_t id);
/* Any one of them; NULL: none. */
request *request_any(const gateway *gw);

#endif
