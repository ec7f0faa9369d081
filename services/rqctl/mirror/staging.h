/* A mirror's file together with the pages that have arrived for its next state (docs/internals/mirrors.md#staging).
 * "The pages" below are those of the file, overlaid with the staged ones. Readers see none of these before a commit.
 *
 * A few staged pages are kept in memory, and more in FILE-rq-pages. That file has each page at its own offset, as its
 * XOR with the page in FILE. So a hole means "unchanged", and the file of a first copy is the database itself.
 *
 * If a function returns false, staging_problem() says why. */
#ifndef RQ_RQCTL_MIRROR_STAGING_H
#define RQ_RQCTL_MIRROR_STAGING_H

#include "database/mirror_protocol.h"
#include "mirror/page_file.h"
#include "mirror/progress_file.h"

typedef struct staging staging;

/* Hashes all pages. If an earlier run has staged pages for this content of the file, they count, and *pass is set to
 * what it saved. path is borrowed. NULL: out of memory. */
staging *staging_open(const char *path, pass_position *pass);
void staging_freep(staging **s); /* what wasn't saved is lost */

const char *staging_problem(const staging *s); /* "": nothing went wrong */
page_file *staging_file(const staging *s);     /* NULL: there is none yet */
uint32_t staging_page_size(const staging *s);  /* 0: there is no page yet */
uint32_t staging_last_page(const staging *s);  /* none after it was ever there */

/* To be called before the pages of each response. */
bool staging_set_page_size(staging *s, uint32_t page_size);

bool staging_put(staging *s, uint32_t number, const uint8_t *data);

/* *ret_page: borrowed until the next call. */
bool staging_read(staging *s, uint32_t number, const uint8_t **ret_page);

/* The sum of the hashes of the pages in a range, and of the first so many pages. */
uint64_t staging_sum(const staging *s, page_range range);
uint64_t staging_digest(const staging *s, uint32_t pages);

/* Makes the staged pages and the position durable. */
bool staging_save(staging *s, const pass_position *pass);

typedef enum staging_outcome {
        STAGING_COMMITTED,
        STAGING_FAILED,
        STAGING_FOREIGN, /* another program has written to the file */
        STAGING_CHANGED, /* a page doesn't match its hash any more. The hash was corrected, and nothing committed */
} staging_outcome;

/* Whether a commit now is the end of a long transfer, and so will be synced. */
bool staging_is_large(const staging *s);

/* Makes the first so many pages the file's content. has_new_schema: it may have. *ret_changed: how many pages differ.
 * After the first commit of a new file, the staging is to be opened again. */
staging_outcome staging_commit(staging *s, uint32_t pages, bool has_new_schema, uint32_t *ret_changed);

#endif
