/* Private to this folder: requests to S3 and what speaks like it, signed, with its errors in words. */
#ifndef RQ_BACKUP_S3_REQUEST_H
#define RQ_BACKUP_S3_REQUEST_H

#include "objects/aws_credentials.h"
#include "objects/http_exchange.h"
#include "objects/object_kinds.h"

#define S3_OWNER_HEADER "x-amz-meta-rq-cluster"
#define S3_KEYS_HEADER "x-amz-meta-rq-foreign-keys"
#define S3_TIMELINE_HEADER "x-amz-meta-rq-timeline"
#define S3_ID_HEADER "x-amz-meta-x-rqlite-auto-backup-id"

typedef struct s3_store {
        object_store base;
        object_place place;         /* a copy */
        char *origin, *host;        /* "https://host", and what the header Host says */
        char *root;                 /* of each path: "" or "/bucket" */
        char *region;
        http_client client;
        aws_credentials credentials;
} s3_store;

typedef struct s3_request {
        const char *method;
        const char *key;            /* NULL: of the bucket itself */
        const char *query;          /* escaped, in order; "": none */
        rq_bytes body;
        const object_meta *meta;    /* whose id goes along, or NULL */
        char range[64];             /* "bytes=7-", or "" */
        const char *version;        /* of the object that is wanted, or NULL */
} s3_request;

/* RQ_OK: 2xx. Else *problem names the place, what the store said, and the remedy. The caller ends x in any case. */
rq_err s3_run(s3_store *store, const s3_request *request, http_exchange *x, rq_buf *problem);

/* The same as s3_run() does with an answer that came; error: how http_exchange_run() ended. */
rq_err s3_judge(const s3_store *store, const s3_request *request, const http_exchange *x, rq_err error,
                rq_buf *problem);

#endif
