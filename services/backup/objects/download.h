/* An object that comes by HTTP in as many connections as it takes: each goes on where the one before broke, with the
 * same version of the object. The store builds the request. */
#ifndef RQ_BACKUP_DOWNLOAD_H
#define RQ_BACKUP_DOWNLOAD_H

#include "objects/http_exchange.h"

enum { VERSION_BYTES = 256 };

typedef struct download download;
struct download {
        /* Asks for the object from byte got on, of this version unless it is ""; gives x->on_piece and so on to the
         * exchange as they are. RQ_OK: 2xx. */
        rq_err (*request)(download *d, http_exchange *x, rq_buf *problem);
        /* Reads what the headers say; version in a form that request understands. */
        void (*read_headers)(const http_exchange *x, object_meta *meta, char version[static VERSION_BYTES]);
        void *store;
        const char *key;
        object_piece_fn *on_piece;
        void *arg;

        uint64_t got;
        char version[VERSION_BYTES];
        object_meta *meta;
        bool begun;             /* meta and version are there */
        bool changed;           /* another version came */
};

rq_err download_run(download *d, rq_buf *problem);

/* The size of the whole object, from Content-Range or Content-Length. */
uint64_t download_size(const http_exchange *x);

#endif
