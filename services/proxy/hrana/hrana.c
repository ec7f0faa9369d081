#include "hrana/hrana.h"

#include <stdlib.h>

#include "base/rng.h"
#include "hrana/pipeline.h"
#include "hrana/socket.h"
#include "hrana/stream_call.h"

rq_err hrana_proxy_new(proxy *p, hrana_proxy **ret_hrana) {
        hrana_proxy *h = calloc(1, sizeof *h);
        if (h == NULL)
                return RQ_ENOMEM;
        h->proxy = p;
        rq_random_bytes(&h->key, sizeof h->key);
        kept_texts_init(&h->kept);
        rq_list_init(&h->sockets);
        rq_list_init(&h->discards);
        *ret_hrana = h;
        return RQ_OK;
}

hrana_proxy *hrana_proxy_free(hrana_proxy *h) {
        if (h == NULL)
                return NULL;
        stream_call_cancel_discards(h);
        kept_texts_done(&h->kept);
        free(h);
        return NULL;
}

void hrana_proxy_stop(hrana_proxy *h) {
        h->stopping = true;
        socket_close_idle(h);
}

void hrana_proxy_begin(proxy *p, http_conn *conn, const traffic *t) {
        if (t->kind == TRAFFIC_HRANA_SOCKET)
                socket_begin(p->hrana, conn, t);
        else
                pipeline_begin(p->hrana, conn, t);
}
