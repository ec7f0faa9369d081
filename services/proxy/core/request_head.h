/* The head of one attempt, as a node gets it. */
#ifndef RQ_PROXY_REQUEST_HEAD_H
#define RQ_PROXY_REQUEST_HEAD_H

#include "core/lineage.h"

enum { REQUEST_KEY_BYTES = RQ_UUID_TEXT_BYTES, REQUEST_KEY_RANDOM_BYTES = 10 };
#define REQUEST_CHUNKED UINT64_MAX

typedef struct request_head {
        const char *method;
        rq_bytes target, fields;  /* the client's */
        rq_bytes defaults;        /* header lines that the client's override */
        const char *host;         /* the node's authority; the fields have no Host */
        const lineage *position;  /* for min_index; NULL: the endpoint takes none */
        uint64_t database;        /* whose position, as from traffic_database_key() */
        const char *key;          /* NULL: none, or the client's is among the fields */
        bool keeps_key;           /* the client may use its key again, so the record must outlive the deadline */
        uint64_t deadline_us;     /* 0: none */
        unsigned attempt;
        uint64_t body_bytes;      /* or REQUEST_CHUNKED */
} request_head;

/* Replaces the content of `out`. The parameter `redirect` is removed, because it would lead the client past the proxy.
 * *ret_has_own_epoch: the proxy's min_index was sent. Errors: RQ_ENOMEM. */
rq_err request_head_write(const request_head *head, rq_buf *out, bool *ret_has_own_epoch);

/* Writes a UUIDv7 (RFC 9562). Keys in the order of time keep the nodes' index of them compact. */
void request_key_write(uint64_t wall_ms, const uint8_t random[static REQUEST_KEY_RANDOM_BYTES],
                       char key[static REQUEST_KEY_BYTES]);

#endif
