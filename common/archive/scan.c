#include "archive/scan.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include "archive/manifest.h"
#include "base/checksum.h"

#define SQLITE_MAGIC "SQLite format 3"
#define DAMAGED      "its archive of databases is damaged or incomplete"
#define FOREIGN      "it is neither an archive of rq's databases nor a SQLite file"
#define NOT_SINGLE   "it is not an archive of one database, as rqctl backup --with-access makes it"

void archive_scan_done(archive_scan *s) {
        archive_done(&s->content);
        rq_buf_done(&s->gathered);
        rq_table_done(&s->names);
}

__attribute__((format(printf, 3, 4))) static rq_err fail(archive_scan *s, rq_err error, const char *format, ...) {
        va_list arguments;
        va_start(arguments, format);
        (void) vsnprintf(s->problem, sizeof s->problem, format, arguments);
        va_end(arguments);
        return error;
}

static rq_err fail_here(archive_scan *s) {
        return fail(s, RQ_ECORRUPT, DAMAGED " near byte %" PRIu64 ": take another backup", s->offset);
}

static archive_database *current(const archive_scan *s) { return &s->content.databases[s->content.count - 1]; }

/* The list doubles whenever its count is a power of two. */
static bool reserve_one(archive *a) {
        if ((a->count & (a->count - 1)) != 0)
                return true;
        archive_database *grown = reallocarray(a->databases, a->count > 0 ? 2 * a->count : 1, sizeof *grown);
        if (grown != NULL)
                a->databases = grown;
        return grown != NULL;
}

/* The name becomes part of URLs and messages. */
static rq_err add_database(archive_scan *s, const tar_header *header, uint64_t offset) {
        archive *a = &s->content;
        archive_database d = { .offset = offset, .bytes = header->bytes };
        const size_t size = strspn(header->name, "abcdefghijklmnopqrstuvwxyz0123456789-_");
        if (size == 0 || size >= sizeof d.name || strchr("-_", header->name[0]) != NULL ||
            strcmp(header->name + size, ARCHIVE_SUFFIX) != 0)
                return fail_here(s);
        memcpy(d.name, header->name, size);
        const uint32_t key = rq_crc32c(0, d.name, size);
        if (a->count == (a->is_single ? 1 : ARCHIVE_DATABASES_MAX) ||
            (rq_table_get(&s->names, key) != NULL && archive_find(a, d.name) != NULL))
                return fail_here(s);
        if (!reserve_one(a) || rq_table_put(&s->names, key, s) < 0)
                return fail(s, RQ_ENOMEM, "out of memory");
        a->databases[a->count++] = d;
        return RQ_OK;
}

static bool begins_with(const rq_buf *buffer, const char *text) {
        return buffer->size > strlen(text) && memcmp(buffer->data, text, strlen(text) + 1) == 0;
}

static bool begins_like_single(const rq_buf *first_block) {
        tar_header header;
        return first_block->size == TAR_BLOCK_BYTES && tar_header_read(first_block->data, &header) &&
               strcmp(strchr(header.name, '.') ?: "", ARCHIVE_SUFFIX) == 0 &&
               strcmp(header.name, ARCHIVE_FIRST_MEMBER) != 0;
}

/* Before the first member. NULL: the bytes so far begin an archive of the expected kind. */
static const char *find_wrong_kind(const archive_scan *s) {
        if (begins_like_single(&s->gathered))
                return s->content.is_single ? NULL : "it has only one database: use rqctl load --with-access";
        if (begins_with(&s->gathered, ARCHIVE_FIRST_MEMBER))
                return s->content.is_single ? "it has all databases of a cluster: use rqctl load --all" : NULL;
        return s->content.is_single ? NOT_SINGLE : FOREIGN;
}

static rq_err take_header(archive_scan *s) {
        tar_header header = { .name = ARCHIVE_FIRST_MEMBER };
        if (s->content.count == 0 && !s->content.is_single && begins_with(&s->gathered, SQLITE_MAGIC)) {
                s->part = SCAN_PLAIN;
                return add_database(s, &header, 0);
        }
        if (s->content.count == 0 && find_wrong_kind(s) != NULL)
                return fail(s, RQ_ECORRUPT, "%s", find_wrong_kind(s));
        if (!tar_header_read(s->gathered.data, &header))
                return fail_here(s);
        s->gathered.size = 0;
        s->left = header.bytes;
        if (strcmp(header.name, ARCHIVE_ACCESS_NAME) == 0) {
                s->part = SCAN_ACCESS;
                return s->content.access.size == 0 && header.bytes <= ARCHIVE_ACCESS_BYTES_MAX ? RQ_OK : fail_here(s);
        }
        s->part = strcmp(header.name, ARCHIVE_MANIFEST_NAME) == 0 ? SCAN_MANIFEST : SCAN_DATABASE;
        if (s->part == SCAN_MANIFEST)
                return header.bytes <= MANIFEST_BYTES_MAX ? RQ_OK : fail_here(s);
        return add_database(s, &header, s->offset);
}

static rq_err take_manifest(archive_scan *s) {
        const archive_database *altered = NULL;
        const rq_err r = manifest_read(rq_buf_bytes(&s->gathered), &s->content, &altered);
        if (r == RQ_EVERSION)
                return fail(s, r, "a newer version of rq wrote it: restore it with that version");
        if (r < 0)
                return fail_here(s);
        if (altered != NULL && !s->has_skipped)
                return fail(s, RQ_ECORRUPT, "its database \"%s\" is damaged: the checksum is wrong. Take another "
                            "backup, or extract the other databases with tar", altered->name);
        s->part = SCAN_END;
        s->left = tar_padding(s->gathered.size) + TAR_END_BYTES;
        return RQ_OK;
}

/* tar may add more zeros. */
static rq_err take_end(archive_scan *s, rq_bytes chunk) {
        for (size_t i = 0; i < chunk.size; i++)
                if (chunk.data[i] != 0)
                        return fail_here(s);
        s->left -= chunk.size < s->left ? chunk.size : s->left;
        return RQ_OK;
}

/* The chunk belongs to the current part. It is empty if that part is. */
static rq_err take(archive_scan *s, rq_bytes chunk) {
        if ((s->part == SCAN_HEADER || s->part == SCAN_MANIFEST) && rq_buf_append_bytes(&s->gathered, chunk) < 0)
                return fail(s, RQ_ENOMEM, "out of memory");
        if (s->part == SCAN_ACCESS && rq_buf_append_bytes(&s->content.access, chunk) < 0)
                return fail(s, RQ_ENOMEM, "out of memory");
        switch (s->part) {
        case SCAN_HEADER: return s->gathered.size == TAR_BLOCK_BYTES ? take_header(s) : RQ_OK;
        case SCAN_END: return take_end(s, chunk);
        case SCAN_PLAIN: return RQ_OK;
        case SCAN_DATABASE: current(s)->checksum = rq_crc32c(current(s)->checksum, chunk.data, chunk.size); break;
        case SCAN_ACCESS:
        case SCAN_PADDING:
        case SCAN_MANIFEST: break;
        }
        s->left -= chunk.size;
        if (s->left > 0)
                return RQ_OK;
        if (s->part == SCAN_MANIFEST)
                return take_manifest(s);
        s->left = tar_padding(s->offset);
        s->part = s->left > 0 ? SCAN_PADDING : SCAN_HEADER;
        return RQ_OK;
}

static uint64_t bytes_of_part(const archive_scan *s) {
        if (s->part == SCAN_END || s->part == SCAN_PLAIN)
                return UINT64_MAX;
        return s->part == SCAN_HEADER ? TAR_BLOCK_BYTES - s->gathered.size : s->left;
}

rq_err archive_scan_add(archive_scan *s, rq_bytes chunk) {
        rq_err r = RQ_OK;
        while (r >= 0 && chunk.size > 0) {
                const size_t size = chunk.size < bytes_of_part(s) ? chunk.size : (size_t) bytes_of_part(s);
                s->offset += size;
                r = take(s, rq_bytes_of(chunk.data, size));
                chunk = rq_bytes_of(chunk.data + size, chunk.size - size);
        }
        return r;
}

void archive_scan_skip(archive_scan *s, uint64_t end) {
        if (s->part != SCAN_DATABASE && s->part != SCAN_PLAIN)
                return;
        const uint64_t size = end - s->offset < bytes_of_part(s) ? end - s->offset : bytes_of_part(s);
        s->has_skipped = true;
        s->offset += size;
        s->left -= s->part == SCAN_DATABASE ? size : 0;
}

rq_err archive_scan_end(archive_scan *s) {
        if (s->part == SCAN_PLAIN)
                current(s)->bytes = s->offset;
        if (s->part == SCAN_PLAIN || (s->part == SCAN_END && s->left == 0))
                return RQ_OK;
        if (s->content.count == 0 && find_wrong_kind(s) != NULL)
                return fail(s, RQ_ECORRUPT, "%s", s->offset == 0 ? "it is empty" : find_wrong_kind(s));
        return fail(s, RQ_ECORRUPT, DAMAGED ": it is truncated after %" PRIu64 " bytes. Copy it again, or take another "
                    "backup", s->offset);
}
