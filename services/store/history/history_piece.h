/* What one checkpoint leaves to the history: the commits that it moves, each page as it was before them, and the steps
 * between the versions of a page (page_steps.h). Format: docs/internals/disk-format-store.md, history. */
#ifndef RQ_STORE_HISTORY_PIECE_H
#define RQ_STORE_HISTORY_PIECE_H

#include <stdbool.h>

#include "base/rng.h"
#include "disk/compressed_file.h"
#include "disk/live_files.h"
#include "disk/pace.h"
#include "disk/wal_check.h"

/* The database behind a commit. */
typedef struct history_commit {
        uint64_t index, clock_us; /* of its last entry */
        uint64_t last_index;      /* the entries up to this one have changed nothing */
        uint32_t frames;          /* where it ends in the WAL */
        uint32_t pages;           /* the size of the database */
} history_commit;

typedef struct piece_head {
        rq_uuid disk_id;
        uint64_t generation, previous; /* of its intent, and of the piece before; 0: there is none */
        uint64_t bytes;                /* of the whole piece */
        uint8_t salts[WAL_SALTS_BYTES];
        uint32_t page_size;
        uint32_t page_count, commit_count, pages_crc, commits_crc; /* of its two lists */
        history_commit first, last;    /* the database before the checkpoint, and behind it */
} piece_head;

/* Frames of the WAL, each with its page in the upper half, in ascending order. */
typedef struct frame_list {
        uint64_t *v;
        uint32_t count;
} frame_list;

/* pages: those of the frames behind `from`. Errors: RQ_ENOMEM. */
rq_err frame_list_make(const uint32_t *pages, uint32_t count, uint32_t from, frame_list *ret_list);
void frame_list_done(frame_list *list);
uint32_t frame_list_newest(const frame_list *list, uint32_t page); /* 0: the page has none */

typedef struct piece_source {
        live_files files;
        frame_list frames;             /* all up to the last commit that may not be in the file yet */
        const history_commit *commits; /* from head.first on, without head.last */
        const write_pace *pace;
        uint64_t bytes_max;
} piece_source;

/* The piece takes at least so many bytes. */
uint64_t piece_bytes_least(const piece_source *from, const piece_head *head);

/* Writes a piece, and syncs nothing. Sets bytes, page_count and the checksums of the head.
 * Errors: RQ_ETOOBIG (bytes_max), RQ_ENOSPC, RQ_EIO, RQ_ENOMEM, RQ_ECORRUPT. */
rq_err piece_write(const piece_source *from, piece_head *head, int fd, uint64_t offset);

/* A piece in a file. Errors of all that read: RQ_ECORRUPT, RQ_EIO, RQ_ENOMEM. */
typedef struct piece_place {
        const files_io *io;
        int fd;
        uint64_t offset;
        compressed_cache *cache; /* NULL: the file is not compressed */
        uint64_t key;            /* of the file, in that cache */
} piece_place;

rq_err piece_read_head(const piece_place *at, piece_head *ret_head);

/* *ret_commits: head->commit_count of them; the caller frees them. */
rq_err piece_read_commits(const piece_place *at, const piece_head *head, history_commit **ret_commits);

/* What a piece has of a page. */
typedef struct piece_page {
        uint32_t number;
        uint32_t first_frame; /* that changed it; UINT32_MAX: it was only cut off */
        bool has_old;
        uint32_t steps_bytes;
        uint64_t old_offset, steps_offset; /* in the file */
} piece_page;

/* Calls take for each page, in ascending order. */
rq_err piece_read_pages(const piece_place *at, const piece_head *head,
                        rq_err (*take)(void *arg, const piece_page *page), void *arg);

/* Reads the old content of a page, or its steps, from their offset. ret_data has room for a checksum behind them. */
enum { PIECE_CRC_BYTES = 4 };
rq_err piece_read_part(const piece_place *at, uint32_t page, size_t size, uint8_t *ret_data);

#endif
