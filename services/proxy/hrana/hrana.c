#include "hrana/hrana.h"

#include <stdlib.h>

#include "base/rng.h"
#include "hrana/idle_transactions.h"
#include "hrana/pipeline.h"
#include "hrana/socket.h"

rq_err hrana_proxy_new(proxy *p, hrana_proxy **ret_hrana) {
        hrana_proxy *h = calloc(1, sizeof *h);
        if (h == NULL)
                return RQ_ENOMEM;
        h->proxy = p;
        const rq_err r = converter_init(&h->converter, p->loop, &p->buffers.memory);
        if (r < 0) {
                free(h);
                return r;
        }
        rq_random_bytes(&h->key, sizeof h->key);
        kept_texts_init(&h->kept, &p->buffers.memory);
        rq_list_init(&h->sockets);
        idle_transactions_init(h);
        p->hrana_quotas[0] = &h->kept.streams;
        p->hrana_quotas[1] = &h->kept.bytes;
        p->hrana_quotas[2] = &h->idle_shares;
        *ret_hrana = h;
        return RQ_OK;
}

hrana_proxy *hrana_proxy_free(hrana_proxy *h) {
        if (h == NULL)
                return NULL;
        converter_done(&h->converter);
        idle_transactions_done(h);
        kept_texts_done(&h->kept);
        free(h);
        return NULL;
}

void hrana_proxy_stop(hrana_proxy *h) {
        h->stopping = true;
        socket_close_idle(h);
}

void hrana_proxy_roll_back(hrana_proxy *h) {
        h->is_closed = true;
        socket_close_idle(h);
        idle_transactions_roll_back(h);
}

void hrana_proxy_begin(proxy *p, http_conn *conn, const traffic *t) {
        if (t->kind == TRAFFIC_HRANA_SOCKET)
                socket_begin(p->hrana, conn, t);
        else
                pipeline_begin(p->hrana, conn, t);
}
