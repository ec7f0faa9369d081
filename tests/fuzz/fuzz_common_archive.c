/* Archives of databases. The outcome of a scan doesn't depend on how the bytes arrive, accepted databases lie inside
 * the archive, and their manifest can be written and read again.
 *
 * First byte: bit 0 expects an archive of one database. With bit 1, the rest is no tar file but a list of members,
 * NAME|CONTENT|NAME|..., because a fuzzer rarely finds the checksum of a header. */
#include "archive/manifest.h"
#include "archive/scan.h"
#include "base/cleanup.h"
#include "fuzz.h"
#include "server/fields.h"

static void write_tar(rq_bytes members, rq_buf *out) {
        static const uint8_t zeros[TAR_END_BYTES];
        while (members.size > 0) {
                const rq_bytes name = field_take(&members, '|'), content = field_take(&members, '|');
                tar_header header = { .bytes = content.size };
                memcpy(header.name, name.data, name.size < TAR_NAME_BYTES ? name.size : TAR_NAME_BYTES);
                rq_assert(tar_header_append(&header, out) == RQ_OK && rq_buf_append_bytes(out, content) == RQ_OK);
                rq_assert(rq_buf_append(out, zeros, tar_padding(content.size)) == RQ_OK);
        }
        rq_assert(rq_buf_append(out, zeros, sizeof zeros) == RQ_OK);
}

static rq_err scan(rq_bytes rest, size_t chunk_max, archive_scan *s) {
        rq_rng rng = rq_rng_seeded(rest.size);
        rq_err r = RQ_OK;
        while (r >= 0 && rest.size > 0)
                r = archive_scan_add(s, fuzz_take_chunk(&rest, chunk_max, &rng));
        r = r < 0 ? r : archive_scan_end(s);
        rq_assert((r < 0) == (s->problem[0] != '\0'));
        return r;
}

static void check_content(archive *a, const archive *other, size_t size) {
        RQ_CLEANUP(rq_buf_done) rq_buf manifest = {0}, again = {0};
        const archive_database *altered;
        rq_assert(a->count > 0 && (a->count == 1 || !a->is_single));
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++)
                rq_assert(d->offset <= size && d->bytes <= size - d->offset && archive_find(a, d->name) == d &&
                          strpbrk(d->name, "/.\"\\") == NULL);
        rq_assert(manifest_write(a, &manifest) == RQ_OK && manifest_write(other, &again) == RQ_OK);
        rq_assert(fuzz_same_content(&manifest, &again));
        /* A plain SQLite file has no settings, which a manifest requires. JSON has no index above INT64_MAX. */
        if (settings_have(&a->databases[0].settings, DB_SETTING_SIZE_LIMIT) && a->index <= INT64_MAX)
                rq_assert(manifest_read(rq_buf_bytes(&manifest), a, &altered) == RQ_OK && altered == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        if (size == 0)
                return 0;
        RQ_CLEANUP(archive_scan_done) archive_scan whole = { .content.is_single = data[0] & 1 }, cut = whole;
        RQ_CLEANUP(rq_buf_done) rq_buf tar = {0};
        rq_bytes input = rq_bytes_of(data + 1, size - 1);
        if (data[0] & 2) {
                write_tar(input, &tar);
                input = rq_buf_bytes(&tar);
        }
        const rq_err r = scan(input, 0, &whole);
        rq_assert(scan(input, 600, &cut) == r);
        if (r == RQ_OK)
                check_content(&whole.content, &cut.content, input.size);
        return 0;
}
