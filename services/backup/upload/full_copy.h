/* The content of a full backup, as a stream: the default database's file or, if the cluster has named databases, an
 * archive of all of them (restore/archive.h). They are copied one after the other, each by a linearizable read.
 * All calls are the loop's. */
#ifndef RQ_BACKUP_FULL_COPY_H
#define RQ_BACKUP_FULL_COPY_H

#include "restore/database_settings.h"
#include "upload/node_link.h"

typedef struct full_copy_events {
        /* index: of the default database's copy. The piece is borrowed. */
        void (*on_piece)(void *arg, uint64_t index, rq_bytes piece, bool last);
        void (*on_failed)(void *arg, const char *why);
        void *arg;
} full_copy_events;

/* The owner sets the first four members, and zeroes the rest. */
typedef struct full_copy {
        node_link *node;
        full_copy_events events;
        bool vacuum;
        uint64_t ahead_bytes;

        uint64_t catalog_index;     /* no database lacks an entry up to this one; 0: the store knows no catalog */
        bool is_active, is_archive;
        bool waits_for_credit;
        node_copy asked;
        uint64_t default_index, untaken_bytes;
        rq_buf document;            /* the catalog, a report, or the beginning of a file */
        database_catalog catalog;
        size_t position;            /* of the next entry of the catalog */
        unsigned catalog_reads;
        bool missed_one;            /* a database of this catalog was dropped before its turn */
        rq_buf copied;              /* database_settings */
        database_settings current;
        uint64_t file_bytes, file_left; /* file_bytes 0: the file's header hasn't come */
} full_copy;

/* False: a service isn't there. */
bool full_copy_begin(full_copy *c);
/* So many bytes were consumed. The events may be called from within. */
void full_copy_credit(full_copy *c, uint64_t bytes);
/* Ends the copy, if there is one, without an event, and frees its memory. */
void full_copy_end(full_copy *c);

/* The events of the node link. */
void full_copy_on_piece(full_copy *c, uint64_t index, rq_bytes piece, bool last);
void full_copy_on_failed(full_copy *c, const char *why, bool is_gone);

#endif
