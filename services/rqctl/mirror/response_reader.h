/* Decompresses a response of mirror_protocol.h while it arrives, and passes on its parts. */
#ifndef RQ_RQCTL_MIRROR_RESPONSE_READER_H
#define RQ_RQCTL_MIRROR_RESPONSE_READER_H

#include "database/mirror_protocol.h"

/* The caller sets the first members, and zeroes the rest. An error of a handler ends the reading. */
typedef struct response_reader {
        const mirror_request *request;
        rq_err (*on_head)(void *arg, const mirror_head *head);
        rq_err (*on_page)(void *arg, uint32_t number, const uint8_t *data);
        rq_err (*on_sum)(void *arg, page_range group, uint64_t sum);
        /* Appends a page of the mirror's file. RQ_EPROTO: it has no file. */
        rq_err (*get_base)(void *arg, uint32_t number, rq_buf *out);
        void *arg;

        mirror_head head;
        bool has_head, is_complete;
        uint32_t next; /* of a complete response with pages: where the next request continues */
        uint32_t last_page;
        uint64_t wire_bytes;

        /* Private. */
        struct ZSTD_DCtx_s *zstd;
        rq_buf packed, plain; /* what wasn't taken yet */
        rq_buf prefix;
        bool is_in_frame;
        size_t range;    /* of the request: the next one */
        page_range rest; /* of the one before */
} response_reader;

/* Errors: RQ_EPROTO (it is malformed), RQ_ENOMEM, and those of the handlers. */
rq_err response_reader_take(response_reader *r, rq_bytes piece);
void response_reader_done(response_reader *r);

#endif
