/* What the files behind snapshots.h share. Nobody else includes it. */
#ifndef RQ_STORE_TRANSFERS_H
#define RQ_STORE_TRANSFERS_H

#include "registry/set_stream.h"
#include "snapshots/snapshots.h"
#include "transfer/image_pump.h"
#include "transfer/install.h"

enum {
        RETRY_US         = 5 * 1000, /* while a checkpoint or a read is in the way */
        SMALL_BODY_BYTES = 512,
        SMALL_TEXT_BYTES = 256,
};

/* A snapshot that is being sent. */
typedef struct outgoing {
        ipc_link *link;        /* to consensus, for another node, or to rq-backup */
        uint64_t session;      /* 0: the place is free */
        uint64_t min_index;    /* the image must have this entry; of a set, the floor */
        bool takes_parts, takes_stream; /* the forms of a set that the receiver understands */
        bool is_open;          /* a head was sent, and its chunks may be read */
        uint64_t give_up_us;
        image_pump *pump;      /* of a store without a catalog */
        database_use use;      /* with pump */
        set_source *set;       /* of one with a catalog */
        set_stream *stream;    /* of that set, with takes_stream */
} outgoing;

struct snapshots {
        store *store;
        rq_wake wake;
        rq_timer retry, replace;
        outgoing out[SNAPSHOTS_OUT_MAX];
        install *install;      /* NULL: none */
        uint64_t install_session, install_bytes;
        bool install_forward_only; /* entries that the database has aren't given up for it */
        install_phase told_phase;
        uint64_t told_offset;
        bool committing;       /* the files are about to be replaced, or have been */
        snapshots_stats stats;
};

static inline bool is_reopening(const store *s) { return registry_default_is_reopening(s->registry); }

/* sending.c */
void outgoing_end(outgoing *o);
void outgoing_fail(outgoing *o, const char *text);
void snapshots_advance_outgoing(snapshots *n);

/* receiving.c */
void snapshots_tell_install(snapshots *n, bool always);
void snapshots_try_replacing(void *arg); /* for the timer `replace` */

#endif
