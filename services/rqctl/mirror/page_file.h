/* A SQLite file that gets the pages of another database while programs read it. Readers see the old content, or all of
 * the new one. After a power cut it may be an older state, whole.
 *
 * A new file is written beside its place, and moved there when it is whole. In a file that is there, SQLite itself
 * writes the pages, in one transaction. It does that right only by these rules:
 * - The file is attached to a connection for :memory:. SQLite's own view of a main database doesn't notice that its
 *   pages change.
 * - All statements are prepared before the first page is written. Page 1 is written last, and then the file is cut.
 * - Page 1 keeps the mark of the WAL, and gets a schema cookie that the file never had. Else programs that have it open
 *   read new rows by the old schema.
 * - COMMIT must not vacuum. It would apply the old content's auto_vacuum mode to the new content's free list.
 * - The page with SQLite's locks, at 1 GiB, is never written. */
#ifndef RQ_RQCTL_MIRROR_PAGE_FILE_H
#define RQ_RQCTL_MIRROR_PAGE_FILE_H

#include <stdbool.h>

#include "database/page_stream.h"

typedef struct page_file page_file;

/* Opens the file, and begins an update. NULL: out of memory. */
page_file *page_file_open(const char *path);
/* Why it couldn't be opened, or why the last function returned false. "": nothing went wrong. */
const char *page_file_problem(const page_file *f);
/* Of an open one; 0: it is new. */
uint32_t page_file_page_size(const page_file *f);

/* Appends the sum of each page, as page_question has them. */
bool page_file_sums(page_file *f, const rq_hash_key *key, rq_buf *sums);

/* Pages come in ascending order. */
bool page_file_put(page_file *f, uint32_t number, const uint8_t *page, uint32_t page_size);

/* The file has so many pages from now on, and readers see them. *ret_changed: how many are new. */
bool page_file_complete(page_file *f, uint32_t pages, uint32_t *ret_changed);

/* Begins another update of a file that was there when it was opened, without sums: of the pages that have changed
 * since. *ret_foreign: another program has written to the file. Then it has to be compared as a whole, by
 * another page_file. */
bool page_file_go_on(page_file *f, bool *ret_foreign);

/* Leaves the file as it was before this update. */
void page_file_undo(page_file *f);

/* The bytes that wait in the WAL, since programs read an earlier state. Large ones are emptied if no program does. */
uint64_t page_file_wal_bytes(page_file *f, uint64_t large);

/* A table that is STRICT: SQLite before 3.37 can't read anything of a file that has one. NULL: none is. The caller
 * frees the name. */
char *page_file_strict_table(const char *path);

/* An incomplete update leaves the file as it was. */
void page_file_freep(page_file **f);

#endif
