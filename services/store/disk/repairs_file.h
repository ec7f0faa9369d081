/* The file *repairs*: one note for each database that is damaged, was repaired or is suspected on this node
 * (docs/internals/disk-format-store.md#repairs). One thread at a time. */
#ifndef RQ_STORE_REPAIRS_FILE_H
#define RQ_STORE_REPAIRS_FILE_H

#include "disk/damage.h"
#include "disk/files_io.h"

#define REPAIRS_FILE_NAME "repairs"

enum { REPAIR_NODE_BYTES = 256 };

typedef struct repair_note {
        uint64_t database;
        bool is_damaged;               /* still */
        bool is_suspected;             /* a fork that may have copied wrong rows, until it is confirmed */
        damage_kind cause;             /* these three describe the latest damage */
        char detail[DAMAGE_TEXT_BYTES];
        uint64_t found_us;             /* by this machine's clock, like repaired_us */
        uint32_t found_count, repair_count;

        uint64_t repaired_us, received_bytes; /* of the latest repair */
        char source_node[REPAIR_NODE_BYTES];  /* empty: a snapshot replaced all databases */
        uint64_t copy_source, copy_index;     /* as in RepairedCopy; 0: the copy is confirmed, or there is none */
} repair_note;

/* The notes are an array in a buffer, by rising database. */
static inline repair_note *repair_notes_of(const rq_buf *notes) { return (repair_note *) (void *) notes->data; }
static inline size_t repair_notes_count(const rq_buf *notes) { return notes->size / sizeof(repair_note); }

/* Errors: RQ_ENOENT, RQ_ECORRUPT, RQ_EVERSION, RQ_EIO, RQ_ENOMEM. */
rq_err repairs_file_read(const files_io *io, int store_fd, rq_buf *ret_notes);
/* Errors: RQ_ENOMEM, and those of files_io_replace(). */
rq_err repairs_file_write(const files_io *io, int store_fd, const rq_buf *notes);

/* For a stopped node: the database no longer counts as damaged. A missing file is no error. Errors: as above. */
rq_err repairs_file_forget(int store_fd, uint64_t database);

#endif
