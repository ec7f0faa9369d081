/* Requests to the store (store.proto), after decoding. Any thread may call. */
#ifndef RQ_PROTO_REQUEST_H
#define RQ_PROTO_REQUEST_H

#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"
#include "database_record.h"
#include "store.pb-c.h"

/* Decodes a request of this version or an earlier one. The result lives as long as the allocator's memory, and is
 * never freed by itself. NULL: the bytes are malformed, or memory is out. */
Rq__Request *request_decode(ProtobufCAllocator *arena, rq_bytes bytes);

/* Whether this build knows the request's kind, and it has the members of that kind and of no other. */
bool request_is_valid(const Rq__Request *r);

static inline bool request_reads_only(const Rq__Request *r) { return r->principal != NULL && r->principal->reads_only; }

static inline bool request_hides_answers(const Rq__Request *r) {
        return r->principal != NULL && r->principal->hides_answers;
}

static inline rq_bytes request_user(const Rq__Request *r) {
        return r->principal != NULL ? rq_bytes_of(r->principal->user.data, r->principal->user.len) : (rq_bytes) {0};
}

/* The encoded rights (rights.h); empty: no restrictions. */
static inline rq_bytes request_rights(const Rq__Request *r) {
        return r->principal != NULL ? rq_bytes_of(r->principal->rights.data, r->principal->rights.len) : (rq_bytes) {0};
}

/* What it exports; RQ__EXPORT__CONTENT__NOT_SET if it is no export. */
static inline Rq__Export__ContentCase request_export_content(const Rq__Request *r) {
        return r->exported != NULL ? r->exported->content_case : RQ__EXPORT__CONTENT__NOT_SET;
}

/* Of an export of pages. */
static inline rq_bytes request_mirror_body(const Rq__Request *r) {
        return rq_bytes_of(r->exported->pages->sums.data, r->exported->pages->sums.len);
}

#endif
