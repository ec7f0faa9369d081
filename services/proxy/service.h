/* Creates, connects and stops the proxy's parts. */
#ifndef RQ_PROXY_SERVICE_H
#define RQ_PROXY_SERVICE_H

#include "loop/loop.h"
#include "state/config.h"

typedef struct proxy_service proxy_service;

/* Checks the files and the directory that the configuration names. Errors: RQ_ECONFIG (with a problem), RQ_ENOMEM. */
rq_err proxy_service_check(const proxy_config *config, rq_buf *problem);

/* Begins to listen and to probe. config: borrowed. Errors: RQ_ECONFIG (with a problem, or logged), RQ_ENOMEM, those of
 * http_listen(). */
rq_err proxy_service_new(rq_loop *loop, const proxy_config *config, proxy_service **ret_service, rq_buf *problem);
proxy_service *proxy_service_free(proxy_service *s);

const char *proxy_service_address(const proxy_service *s);

/* Reads certificates and keys again. */
void proxy_service_reload(proxy_service *s);

/* Accepts no more connections, and calls on_stopped once the requests in progress have ended, or after -timeout. */
void proxy_service_stop(proxy_service *s, void (*on_stopped)(void *arg), void *arg);

#endif
