/* The state that all streams share. Private to this directory. */
#ifndef RQ_PROXY_HRANA_SHARED_H
#define RQ_PROXY_HRANA_SHARED_H

#include "base/keyed_hash.h"
#include "hrana/kept_texts.h"
#include "hrana/workspace.h"
#include "state/proxy.h"

typedef struct hrana_proxy {
        proxy *proxy;
        rq_hash_key key;  /* seals batons; a restart invalidates them */
        kept_texts kept;
        converter converter;
        rq_list sockets;
        rq_table idle_by_key; /* idle_transactions.h */
        fair_queue idle_by_age;
        quota idle_shares;
        bool stopping;    /* idle sockets are closed */
        bool is_closed;   /* all sockets count as idle */
} hrana_proxy;

#endif
