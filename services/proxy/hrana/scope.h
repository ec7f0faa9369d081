/* What a stream's requests carry besides their bodies: the base path, the query and the header lines. */
#ifndef RQ_PROXY_HRANA_SCOPE_H
#define RQ_PROXY_HRANA_SCOPE_H

#include "base/keyed_hash.h"
#include "core/traffic.h"
#include "server/http_conn.h"
#include "state/proxy.h"
#include "state/refusal.h"

typedef struct stream_scope {
        uint64_t account; /* the owner of what the stream holds: core/tenants.h */
        rq_buf prefix, query, fields;
        bool is_session_url;
        uint64_t timeout_us;
        uint64_t accepted_us; /* as in a holder */
} stream_scope;

/* Copies all of it from a request. Call scope_done() even after an error. Errors: RQ_ENOMEM. */
rq_err scope_init(stream_scope *scope, const http_conn *conn, const traffic *t);
void scope_done(stream_scope *scope);

static inline size_t scope_size(const stream_scope *scope) {
        return scope->prefix.capacity + scope->query.capacity + scope->fields.capacity;
}

holder scope_holder(const stream_scope *scope, proxy *p);

/* refusal_text() for this stream. */
const char *scope_refusal(const stream_scope *scope, const char *start, const quota *q,
                          char text[static REFUSAL_BYTES]);

/* Identifies the credentials, the base path and the namespace. A stream continues only while these stay the same. */
rq_hash128 scope_owner(const stream_scope *scope, const rq_hash_key *key);

#endif
