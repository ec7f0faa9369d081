#include "mirror/staging.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "base/table.h"
#include "base/whole_io.h"
#include "database/page_hash.h"
#include "database/page_set.h"

enum { MEMORY_BYTES = 2 * 1024 * 1024, PROBLEM_BYTES = 512 };

#define PAGES_SUFFIX "-rq-pages"

struct staging {
        const char *path;
        char problem[PROBLEM_BYTES];
        page_file *file;
        uint32_t page_size;
        uint64_t file_digest;

        rq_buf hashes;   /* a u64 for each page, from 0 */
        uint64_t total;  /* their sum */
        page_set staged;
        rq_table recent; /* staged pages that FILE-rq-pages doesn't have yet, by number */
        int fd;          /* of that file; -1: there is none */
        bool has_durable_names;

        uint8_t page[PAGE_SIZE_MAX], other[PAGE_SIZE_MAX], first[PAGE_SIZE_MAX];
};

static bool fail(staging *s, const char *why) {
        (void) snprintf(s->problem, sizeof s->problem, "%s", why);
        return false;
}

static bool fail_by_errno(staging *s) { return fail(s, strerror(errno)); }
static bool fail_by_file(staging *s) { return fail(s, page_file_problem(s->file)); }

/* A name that is too long is refused by whoever gets it. */
static const char *name_of(const staging *s, const char *suffix, char name[static PATH_MAX + 1]) {
        (void) snprintf(name, PATH_MAX + 1, "%s%s", s->path, suffix);
        return name;
}

static bool sync_directory(staging *s) {
        char name[PATH_MAX + 1];
        (void) name_of(s, "", name);
        RQ_CLEANUP(rq_closep) int fd = open(dirname(name), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return fd < 0 || fsync(fd) == 0 || errno == EINVAL || fail_by_errno(s);
}

const char *staging_problem(const staging *s) { return s->problem; }
page_file *staging_file(const staging *s) { return s->file; }
uint32_t staging_page_size(const staging *s) { return s->page_size; }
bool staging_is_large(const staging *s) { return s->fd >= 0 || s->file == NULL; }

/* --- hashes ------------------------------------------------------------------------------------ */

static uint64_t *hash_of(const staging *s, uint32_t number) { return (uint64_t *) (void *) s->hashes.data + number; }

uint32_t staging_last_page(const staging *s) {
        return s->hashes.size > 0 ? (uint32_t) (s->hashes.size / sizeof(uint64_t) - 1) : 0;
}

static bool reserve(staging *s, uint32_t last) {
        return (rq_buf_extend(&s->hashes, ((size_t) last + 1) * sizeof(uint64_t)) >= 0 &&
                page_set_reserve(&s->staged, last) >= 0) || fail(s, "out of memory");
}

/* Hashes s->page. Returns whether the hash was that already. */
static bool set_hash(staging *s, uint32_t number) {
        const uint64_t hash = page_hash(number, s->page, s->page_size), before = *hash_of(s, number);
        *hash_of(s, number) = hash;
        s->total += hash - before;
        return hash == before;
}

uint64_t staging_sum(const staging *s, page_range range) {
        uint64_t sum = 0;
        for (uint32_t at = range.first; at - range.first < range.count && at <= staging_last_page(s); at++)
                sum += *hash_of(s, at);
        return sum;
}

uint64_t staging_digest(const staging *s, uint32_t pages) {
        return s->total - staging_sum(s, (page_range) { pages + 1, UINT32_MAX - pages });
}

/* --- pages ------------------------------------------------------------------------------------- */

static uint64_t offset_of(const staging *s, uint32_t number) { return (uint64_t) (number - 1) * s->page_size; }

static bool read_committed(staging *s, uint32_t number, uint8_t *ret_page) {
        if (s->file != NULL)
                return page_file_read(s->file, number, ret_page) || fail_by_file(s);
        memset(ret_page, 0, s->page_size);
        return true;
}

/* Leaves the page in s->page, and its difference from the file's in s->other. */
static bool read_page(staging *s, uint32_t number) {
        const uint8_t *recent = rq_table_get(&s->recent, number);
        memset(s->other, 0, s->page_size);
        if (recent != NULL)
                memcpy(s->other, recent, s->page_size);
        else if (s->fd >= 0 && page_set_has(&s->staged, number) &&
                 pread(s->fd, s->other, s->page_size, (off_t) offset_of(s, number)) < 0)
                return fail_by_errno(s);
        if (number == 1)
                page_blank_header(s->other);
        if (!read_committed(s, number, s->page))
                return false;
        page_xor(s->page, s->other, s->page_size);
        return true;
}

bool staging_read(staging *s, uint32_t number, const uint8_t **ret_page) {
        *ret_page = s->page;
        return read_page(s, number);
}

static void forget_recent(staging *s) {
        size_t cursor = 0;
        uint64_t number;
        for (void *page; (page = rq_table_next(&s->recent, &cursor, &number)) != NULL;)
                free(page);
        rq_table_done(&s->recent);
        s->recent = (rq_table) {0};
}

/* The staged pages are no more public than the file. */
static bool write_recent(staging *s) {
        char name[PATH_MAX + 1];
        struct stat st;
        size_t cursor = 0;
        uint64_t number;
        if (s->fd < 0)
                s->fd = open(name_of(s, PAGES_SUFFIX, name), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC,
                             stat(s->path, &st) == 0 ? st.st_mode & 0666 : 0666);
        if (s->fd < 0)
                return fail_by_errno(s);
        for (const void *page; (page = rq_table_next(&s->recent, &cursor, &number)) != NULL;)
                if (rq_write_whole_at(s->fd, rq_bytes_of(page, s->page_size), offset_of(s, (uint32_t) number)) < 0)
                        return fail_by_errno(s);
        forget_recent(s);
        return true;
}

bool staging_set_page_size(staging *s, uint32_t page_size) {
        if (s->page_size != 0 && s->page_size != page_size)
                return fail(s, "the file has a different page size: close it in all programs, and delete it and its "
                               "companion files. It is then recreated");
        s->page_size = page_size;
        return true;
}

bool staging_put(staging *s, uint32_t number, const uint8_t *data) {
        const uint32_t size = s->page_size;
        rq_assert(size != 0 && number > 0);
        if (!reserve(s, number) || (s->recent.count * size >= MEMORY_BYTES && !write_recent(s)) ||
            !read_committed(s, number, s->page))
                return false;
        memcpy(s->other, data, size);
        if (number == 1)
                page_blank_header(s->other);
        page_xor(s->other, s->page, size);
        page_xor(s->page, s->other, size);
        uint8_t *recent = rq_table_get(&s->recent, number);
        if (recent == NULL && (page_set_has(&s->staged, number) || !page_is_zero(s->other, size))) {
                recent = malloc(size);
                if (recent == NULL || rq_table_put(&s->recent, number, recent) < 0) {
                        free(recent);
                        return fail(s, "out of memory");
                }
                page_set_add(&s->staged, number);
        }
        if (recent != NULL)
                memcpy(recent, s->other, size);
        (void) set_hash(s, number);
        return true;
}

bool staging_save(staging *s, const pass_position *pass) {
        char name[PATH_MAX + 1];
        if (s->fd < 0 && s->recent.count == 0)
                return true;
        if (!write_recent(s))
                return false;
        if (fdatasync(s->fd) < 0 || !progress_file_write(name_of(s, PROGRESS_FILE_SUFFIX, name),
                                                         &(progress) { s->page_size, s->file_digest, *pass }))
                return fail_by_errno(s);
        s->has_durable_names = s->has_durable_names || sync_directory(s);
        return s->has_durable_names;
}

static void delete_files(staging *s) {
        char name[PATH_MAX + 1];
        (void) unlink(name_of(s, PROGRESS_FILE_SUFFIX, name));
        (void) unlink(name_of(s, PAGES_SUFFIX, name));
        rq_closep(&s->fd);
        s->has_durable_names = false;
}

/* --- opening ----------------------------------------------------------------------------------- */

static bool hash_file(staging *s) {
        s->file = page_file_open(s->path);
        if (s->file == NULL)
                return fail(s, "out of memory");
        if (page_file_problem(s->file)[0] != '\0')
                return fail_by_file(s);
        s->page_size = page_file_page_size(s->file);
        if (!reserve(s, page_file_pages(s->file)))
                return false;
        for (uint32_t number = 1; number <= page_file_pages(s->file); number++) {
                if (!read_committed(s, number, s->page))
                        return false;
                (void) set_hash(s, number);
        }
        s->file_digest = s->total;
        return true;
}

/* Whatever a power cut has left there is hashed as it is. A comparison then finds the pages that are wrong. */
static bool hash_staged(staging *s) {
        for (off_t at = 0; (at = lseek(s->fd, at, SEEK_DATA)) >= 0 && at / s->page_size < UINT32_MAX - 1;) {
                const uint32_t number = (uint32_t) (at / s->page_size) + 1;
                if (!reserve(s, number))
                        return false;
                page_set_add(&s->staged, number);
                if (!read_page(s, number))
                        return false;
                (void) set_hash(s, number);
                at = (off_t) offset_of(s, number + 1);
        }
        return true;
}

static void resume(staging *s, pass_position *pass) {
        char name[PATH_MAX + 1];
        progress p;
        if (progress_file_read(name_of(s, PROGRESS_FILE_SUFFIX, name), &p) && p.file_digest == s->file_digest &&
            (s->page_size == 0 || s->page_size == p.page_size))
                s->fd = open(name_of(s, PAGES_SUFFIX, name), O_RDWR | O_CLOEXEC);
        if (s->fd >= 0) {
                s->page_size = p.page_size;
                *pass = p.pass;
        }
        if (s->fd < 0 || !hash_staged(s))
                delete_files(s);
}

staging *staging_open(const char *path, pass_position *pass) {
        struct stat st = {0};
        staging *s = calloc(1, sizeof *s);
        if (s == NULL)
                return NULL;
        s->path = path;
        s->fd = -1;
        if (stat(path, &st) == 0 && !S_ISREG(st.st_mode))
                (void) fail(s, "it is not a regular file");
        else if (st.st_size == 0 || hash_file(s))
                resume(s, pass);
        if (s->file != NULL)
                page_file_rollback(s->file);
        return s;
}

void staging_freep(staging **s) {
        staging *old = RQ_TAKE(*s, NULL);
        if (old == NULL)
                return;
        page_file_freep(&old->file);
        forget_recent(old);
        rq_closep(&old->fd);
        rq_buf_done(&old->hashes);
        page_set_done(&old->staged);
        free(old);
}

/* --- committing -------------------------------------------------------------------------------- */

static staging_outcome fail_commit(staging *s) {
        (void) fail_by_file(s);
        return STAGING_FAILED;
}

/* SQLite would take the files that a deleted database has left there for this one's. */
static bool become_file(staging *s, uint32_t pages) {
        static const char *const leftovers[] = { "-wal", "-shm", "-journal" };
        char name[PATH_MAX + 1];
        if (!write_recent(s) || !read_page(s, 1))
                return false;
        page_fill_header(s->page, 1);
        if (rq_write_whole_at(s->fd, rq_bytes_of(s->page, s->page_size), 0) < 0 ||
            ftruncate(s->fd, (off_t) pages * s->page_size) < 0 || fsync(s->fd) < 0)
                return fail_by_errno(s);
        for (size_t i = 0; i < sizeof leftovers / sizeof leftovers[0]; i++)
                (void) unlink(name_of(s, leftovers[i], name));
        return (rename(name_of(s, PAGES_SUFFIX, name), s->path) == 0 || fail_by_errno(s)) && sync_directory(s);
}

/* Each page that the file gains is written, because the WAL may still have an older one of that number. */
static uint32_t next_to_write(const staging *s, uint32_t after, uint32_t pages) {
        const uint32_t staged = page_set_next(&s->staged, after) ?: UINT32_MAX, old = page_file_pages(s->file),
                       gained = (after > old ? after : old) + 1, next = staged < gained ? staged : gained;
        return next <= pages ? next : 0;
}

static staging_outcome write_pages(staging *s, uint32_t pages, bool has_new_schema, uint32_t *ret_changed) {
        const uint32_t old_pages = page_file_pages(s->file);
        if (!reserve(s, pages) || !read_page(s, 1))
                return STAGING_FAILED;
        const bool first_differs = !page_is_zero(s->other, s->page_size);
        bool is_intact = set_hash(s, 1);
        memcpy(s->first, s->page, s->page_size);
        *ret_changed = first_differs;
        for (uint32_t number = 1; (number = next_to_write(s, number, pages)) != 0;) {
                if (!read_page(s, number))
                        return STAGING_FAILED;
                is_intact &= set_hash(s, number);
                if (page_is_lock(number, s->page_size) || (number <= old_pages && page_is_zero(s->other, s->page_size)))
                        continue;
                if (!page_file_write(s->file, number, s->page))
                        return fail_commit(s);
                ++*ret_changed;
        }
        if (!is_intact)
                return STAGING_CHANGED;
        has_new_schema &= *ret_changed > 0;
        const bool writes_first = first_differs || has_new_schema || pages != old_pages;
        if (!page_file_commit(s->file, writes_first ? s->first : NULL, has_new_schema, pages))
                return fail_commit(s);
        return STAGING_COMMITTED;
}

static staging_outcome update_file(staging *s, uint32_t pages, bool has_new_schema, uint32_t *ret_changed) {
        if (!page_file_begin(s->file, staging_is_large(s)))
                return fail_commit(s);
        const staging_outcome outcome =
                page_file_is_foreign(s->file) ? STAGING_FOREIGN : write_pages(s, pages, has_new_schema, ret_changed);
        page_file_rollback(s->file);
        return outcome;
}

staging_outcome staging_commit(staging *s, uint32_t pages, bool has_new_schema, uint32_t *ret_changed) {
        *ret_changed = pages;
        const staging_outcome outcome = s->file != NULL         ? update_file(s, pages, has_new_schema, ret_changed)
                                        : become_file(s, pages) ? STAGING_COMMITTED
                                                                : STAGING_FAILED;
        if (outcome != STAGING_COMMITTED)
                return outcome;
        s->file_digest = s->total = staging_digest(s, pages);
        if (pages < staging_last_page(s))
                s->hashes.size = ((size_t) pages + 1) * sizeof(uint64_t);
        page_set_clear(&s->staged);
        forget_recent(s);
        if (s->fd >= 0)
                delete_files(s);
        return STAGING_COMMITTED;
}
