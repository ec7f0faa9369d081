/* A SQLite file that gets the pages of another database while programs read it. Readers see the old content, or all of
 * the new one. After a power cut it may be an older state, whole.
 *
 * SQLite itself writes the pages, in one transaction. It does that right only by these rules:
 * - The file is attached to a connection for :memory:. SQLite's own view of a main database doesn't notice that its
 *   pages change.
 * - The schema is read before the first page is written. Page 1 is written last, by the statement that cuts the file.
 * - The cache is emptied before the schema is read again. It remembers how many cells the old pages had.
 * - Page 1 keeps the mark of the WAL. With another schema, it gets a cookie that the file never had. Else programs that
 *   have it open read new rows by the old schema.
 * - COMMIT must not vacuum. It would apply the old content's auto_vacuum mode to the new content's free list.
 * - The page with SQLite's locks, at 1 GiB, is never written.
 *
 * If a function returns false, page_file_problem() says why. */
#ifndef RQ_RQCTL_MIRROR_PAGE_FILE_H
#define RQ_RQCTL_MIRROR_PAGE_FILE_H

#include <stdbool.h>
#include <stdint.h>

typedef struct page_file page_file;

/* Opens an existing file, and begins a read transaction, which page_file_rollback() ends. NULL: out of memory. */
page_file *page_file_open(const char *path);
void page_file_freep(page_file **f); /* an open transaction is undone */

const char *page_file_problem(const page_file *f); /* "": nothing went wrong */
uint32_t page_file_page_size(const page_file *f);
uint32_t page_file_pages(const page_file *f);

/* Pages after the last one are zeros. Page 1 is blanked, as by page_blank_header(). */
bool page_file_read(page_file *f, uint32_t number, uint8_t *ret_page);

/* Whether another program has written to the file since it was opened, or has deleted it. */
bool page_file_is_foreign(page_file *f);

/* An update. Page 1 is read first, and the others are written in ascending order. */
bool page_file_begin(page_file *f, bool is_durable);
bool page_file_write(page_file *f, uint32_t number, const uint8_t *page);
/* first_page: the new page 1, which is modified; NULL: it stays, and so do the schema and the size. */
bool page_file_commit(page_file *f, uint8_t *first_page, bool has_new_schema, uint32_t pages);
void page_file_rollback(page_file *f);

/* The bytes that wait in the WAL, since programs read an earlier state. Large ones are emptied if no program does. */
uint64_t page_file_wal_bytes(page_file *f, uint64_t large);

/* A table that is STRICT: SQLite before 3.37 can't read anything of a file that has one. NULL: none is. The caller
 * frees the name. */
char *page_file_strict_table(const char *path);

#endif
