#include "restore/archive.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/whole_io.h"

#define MANIFEST_NAME "manifest.json"

enum { BLOCK_BYTES = 512, END_BYTES = 2 * BLOCK_BYTES, COPY_BYTES = 1024 * 1024 };
enum { VERSION = 1, MEMBERS_MAX = DATABASES_MAX, MANIFEST_BYTES_MAX = 1024 * 1024 };
enum { /* of a ustar header */
        NAME_BYTES = 100, MODE_AT = 100, UID_AT = 108, GID_AT = 116, SIZE_AT = 124, TIME_AT = 136, SUM_AT = 148,
        TYPE_AT = 156, MAGIC_AT = 257, SHORT_FIELD_BYTES = 8, LONG_FIELD_BYTES = 12,
};

static const uint8_t zeros[END_BYTES];

static size_t padding_of(uint64_t bytes) { return (size_t) (-bytes % BLOCK_BYTES); }

/* Octal with a NUL; from 8 GiB on, base 256 as in GNU tar. */
static void put_number(uint8_t *field, size_t size, uint64_t value) {
        const bool fits = value >> (3 * (size - 1)) == 0;
        for (size_t i = fits ? size - 1 : size; i-- > 0; value >>= fits ? 3 : 8)
                field[i] = (uint8_t) (fits ? '0' + (value & 7) : value);
        if (!fits)
                field[0] = 0x80;
}

static uint64_t get_number(const uint8_t *field, size_t size) {
        uint64_t value = 0;
        for (size_t i = 1; i < size && field[0] == 0x80; i++)
                value = value << 8 | field[i];
        for (size_t i = 0; i < size && field[i] >= '0' && field[i] <= '7'; i++)
                value = value << 3 | (uint64_t) (field[i] - '0');
        return value;
}

static uint64_t checksum_of(const uint8_t head[static BLOCK_BYTES]) {
        uint64_t sum = 0;
        for (size_t i = 0; i < BLOCK_BYTES; i++)
                sum += i >= SUM_AT && i < SUM_AT + SHORT_FIELD_BYTES ? ' ' : head[i];
        return sum;
}

/* --- writing ---------------------------------------------------------------------------------- */

static rq_err begin_member(const char *name, const char *suffix, uint64_t bytes, rq_buf *out) {
        static const uint8_t magic[] = { 'u', 's', 't', 'a', 'r', '\0', '0', '0' };
        uint8_t head[BLOCK_BYTES] = { [TYPE_AT] = '0' };
        (void) snprintf((char *) head, NAME_BYTES, "%s%s", name, suffix);
        put_number(head + MODE_AT, SHORT_FIELD_BYTES, 0600);
        put_number(head + UID_AT, SHORT_FIELD_BYTES, 0);
        put_number(head + GID_AT, SHORT_FIELD_BYTES, 0);
        put_number(head + SIZE_AT, LONG_FIELD_BYTES, bytes);
        put_number(head + TIME_AT, LONG_FIELD_BYTES, rq_clock_wall_us() / 1000000);
        memcpy(head + MAGIC_AT, magic, sizeof magic);
        put_number(head + SUM_AT, SHORT_FIELD_BYTES, checksum_of(head));
        return rq_buf_append(out, head, sizeof head);
}

rq_err archive_begin_member(const char *database, uint64_t bytes, rq_buf *out) {
        return begin_member(database, ARCHIVE_SUFFIX, bytes, out);
}

rq_err archive_end_member(uint64_t bytes, rq_buf *out) { return rq_buf_append(out, zeros, padding_of(bytes)); }

/* The size limit is a string, since JSON numbers end below its range. */
rq_err archive_end(const database_settings *named, size_t count, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf manifest = {0};
        rq_err r = rq_buf_printf(&manifest, "{\"version\":%d,\"databases\":[", VERSION);
        for (size_t i = 0; i < count && r >= 0; i++)
                r = rq_buf_printf(&manifest, "%s\n{\"name\":\"%s\",\"foreign_keys\":%s,\"size_limit\":\"%" PRIu64 "\"}",
                                  i > 0 ? "," : "", named[i].name, named[i].foreign_keys ? "true" : "false",
                                  named[i].size_limit);
        if (r >= 0)
                r = rq_buf_append_text(&manifest, "\n]}\n");
        if (r >= 0)
                r = begin_member(MANIFEST_NAME, "", manifest.size, out);
        if (r >= 0)
                r = rq_buf_append_bytes(out, rq_buf_bytes(&manifest));
        if (r >= 0)
                r = archive_end_member(manifest.size, out);
        return r < 0 ? r : rq_buf_append(out, zeros, END_BYTES);
}

/* --- reading ---------------------------------------------------------------------------------- */

typedef struct reading {
        int fd;
        uint64_t file_bytes, offset; /* of the next header */
        char name[NAME_BYTES + 1];   /* these two are of the member that was read last */
        archive_member member;
} reading;

void archive_done(archive *a) {
        free(a->settings);
        free(a->members);
        *a = (archive) {0};
}

static rq_err read_header(reading *x) {
        uint8_t head[BLOCK_BYTES];
        if (x->offset + BLOCK_BYTES > x->file_bytes)
                return RQ_ECORRUPT;
        if (rq_read_whole_at(x->fd, head, sizeof head, x->offset) < 0)
                return RQ_EIO;
        x->member = (archive_member) { x->offset + BLOCK_BYTES, get_number(head + SIZE_AT, LONG_FIELD_BYTES) };
        if (get_number(head + SUM_AT, SHORT_FIELD_BYTES) != checksum_of(head) ||
            x->member.bytes > x->file_bytes - x->member.offset)
                return RQ_ECORRUPT;
        memcpy(x->name, head, NAME_BYTES);
        x->offset = x->member.offset + x->member.bytes + padding_of(x->member.bytes);
        return RQ_OK;
}

static rq_err add_member(archive *a, reading *x) {
        char *suffix = strchr(x->name, '.');
        if (suffix == NULL || strcmp(suffix, ARCHIVE_SUFFIX) != 0 || a->count == MEMBERS_MAX)
                return RQ_ECORRUPT;
        *suffix = '\0';
        if (!database_name_is_valid(x->name) || strcmp(x->name, DEFAULT_DATABASE_NAME) == 0)
                return RQ_ECORRUPT;
        for (size_t i = 0; i < a->count; i++)
                if (strcmp(a->settings[i].name, x->name) == 0)
                        return RQ_ECORRUPT;
        memcpy(a->settings[a->count].name, x->name, DATABASE_NAME_BYTES_MAX);
        a->members[a->count++] = x->member;
        return RQ_OK;
}

static rq_err read_settings(json_t *entry, database_settings *settings) {
        const char *name, *limit;
        char *end;
        int foreign_keys;
        if (json_unpack(entry, "{s:s, s:b, s:s}", "name", &name, "foreign_keys", &foreign_keys, "size_limit",
                        &limit) != 0 ||
            strcmp(name, settings->name) != 0)
                return RQ_ECORRUPT;
        settings->foreign_keys = foreign_keys != 0;
        settings->size_limit = strtoull(limit, &end, 10);
        return end != limit && *end == '\0' ? RQ_OK : RQ_ECORRUPT;
}

static rq_err read_manifest(archive *a, const reading *x) {
        if (x->member.bytes > MANIFEST_BYTES_MAX)
                return RQ_ECORRUPT;
        const size_t size = (size_t) x->member.bytes;
        RQ_CLEANUP(rq_freep) char *text = malloc(size + 1);
        if (text == NULL || rq_read_whole_at(x->fd, text, size, x->member.offset) < 0)
                return text == NULL ? RQ_ENOMEM : RQ_EIO;
        json_auto_t *manifest = json_loadb(text, size, 0, NULL);
        const json_t *databases = json_object_get(manifest, "databases");
        const json_int_t version = json_integer_value(json_object_get(manifest, "version"));
        if (version != VERSION || json_array_size(databases) != a->count)
                return version > VERSION ? RQ_EVERSION : RQ_ECORRUPT;
        rq_err r = RQ_OK;
        for (size_t i = 0; i < a->count && r >= 0; i++)
                r = read_settings(json_array_get(databases, i), &a->settings[i]);
        return r;
}

static rq_err read_members(archive *a, reading *x) {
        a->settings = calloc(MEMBERS_MAX, sizeof *a->settings);
        a->members = calloc(MEMBERS_MAX, sizeof *a->members);
        rq_err r = a->settings == NULL || a->members == NULL ? RQ_ENOMEM : read_header(x);
        a->main = x->member;
        while (r >= 0 && (r = read_header(x)) >= 0 && strcmp(x->name, MANIFEST_NAME) != 0)
                r = add_member(a, x);
        return r < 0 ? r : read_manifest(a, x);
}

rq_err archive_read(int fd, archive *ret_archive, rq_buf *problem) {
        RQ_CLEANUP(archive_done) archive a = {0};
        char first[sizeof ARCHIVE_FIRST_MEMBER];
        struct stat st;
        if (fstat(fd, &st) < 0 || rq_read_whole_at(fd, first, sizeof first, 0) < 0)
                return RQ_EIO;
        reading x = { .fd = fd, .file_bytes = (uint64_t) st.st_size };
        a.main.bytes = x.file_bytes;
        const rq_err r = memcmp(first, ARCHIVE_FIRST_MEMBER, sizeof first) == 0 ? read_members(&a, &x) : RQ_OK;
        if (r == RQ_ECORRUPT)
                (void) rq_buf_printf(problem, "its archive of databases is damaged or incomplete: take another backup");
        else if (r == RQ_EVERSION)
                (void) rq_buf_printf(problem, "a newer version of rq wrote it: restore it with that version");
        else if (r >= 0)
                *ret_archive = RQ_TAKE(a, (archive) {0});
        return r;
}

rq_err archive_extract(int fd, archive_member member, int to_fd) {
        RQ_CLEANUP(rq_freep) uint8_t *buffer = malloc(COPY_BYTES);
        rq_err r = buffer != NULL ? RQ_OK : RQ_ENOMEM;
        for (uint64_t at = 0; r >= 0 && at < member.bytes; at += COPY_BYTES) {
                const size_t size = member.bytes - at < COPY_BYTES ? (size_t) (member.bytes - at) : COPY_BYTES;
                r = rq_read_whole_at(fd, buffer, size, member.offset + at) < 0
                            ? RQ_EIO
                            : rq_write_whole_at(to_fd, rq_bytes_of(buffer, size), at);
        }
        return r;
}
