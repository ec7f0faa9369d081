#include "hrana/scope.h"

#include "core/header_lines.h"
#include "relay/exchange.h"

rq_err scope_init(stream_scope *scope, const http_conn *conn, const traffic *t) {
        *scope = (stream_scope) { .account = http_conn_owner(conn), .is_session_url = t->is_session_url,
                                  .timeout_us = t->timeout_us };
        rq_err r = rq_buf_append_bytes(&scope->prefix, t->prefix);
        if (r >= 0)
                r = rq_buf_append_bytes(&scope->query, t->query);
        return r < 0 ? r : exchange_fields(conn, &scope->fields);
}

void scope_done(stream_scope *scope) {
        rq_buf_done(&scope->prefix);
        rq_buf_done(&scope->query);
        if (scope->fields.capacity > 0)
                explicit_bzero(scope->fields.data, scope->fields.capacity);
        rq_buf_done(&scope->fields);
}

holder scope_holder(const stream_scope *scope, proxy *p) {
        return (holder) { .all = &p->holdings, .owner = scope->account, .target = rq_buf_bytes(&scope->prefix),
                          .fields = rq_buf_bytes(&scope->fields), .accepted_us = scope->accepted_us };
}

const char *scope_refusal(const stream_scope *scope, const char *start, const quota *q,
                          char text[static REFUSAL_BYTES]) {
        return refusal_text(start, q, scope->account, rq_buf_bytes(&scope->prefix),
                            header_value(rq_buf_bytes(&scope->fields), "x-namespace"), text);
}

rq_hash128 scope_owner(const stream_scope *scope, const rq_hash_key *key) {
        const rq_bytes fields = rq_buf_bytes(&scope->fields);
        const rq_hash128 parts[] = {
                rq_keyed_hash(key, rq_buf_bytes(&scope->prefix)),
                rq_keyed_hash(key, header_value(fields, "authorization")),
                rq_keyed_hash(key, header_value(fields, "x-namespace")),
        };
        return rq_keyed_hash(key, rq_bytes_of(parts, sizeof parts));
}
