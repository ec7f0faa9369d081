#include "archive/archive.h"

#include <stdio.h>
#include <stdlib.h>

#include "archive/manifest.h"
#include "archive/tar.h"
#include "base/cleanup.h"

static const uint8_t zeros[TAR_END_BYTES];

void archive_done(archive *a) {
        free(a->databases);
        rq_buf_done(&a->access);
        *a = (archive) {0};
}

const archive_database *archive_find(const archive *a, const char *name) {
        for (size_t i = 0; i < a->count; i++)
                if (strcmp(a->databases[i].name, name) == 0)
                        return &a->databases[i];
        return NULL;
}

const archive_database *archive_first_failed(const archive *a) {
        for (size_t i = 0; i < a->count; i++)
                if (a->databases[i].error[0] != '\0')
                        return &a->databases[i];
        return NULL;
}

rq_err archive_begin_member(const archive_database *d, rq_buf *out) {
        tar_header header = { .bytes = d->bytes };
        (void) snprintf(header.name, sizeof header.name, "%s" ARCHIVE_SUFFIX, d->name);
        return tar_header_append(&header, out);
}

rq_err archive_end_member(const archive_database *d, rq_buf *out) {
        return rq_buf_append(out, zeros, tar_padding(d->bytes));
}

static rq_err append_member(const char *name, const rq_buf *content, rq_buf *out) {
        tar_header header = { .bytes = content->size };
        (void) snprintf(header.name, sizeof header.name, "%s", name);
        const rq_err r = tar_header_append(&header, out) ?: rq_buf_append_bytes(out, rq_buf_bytes(content));
        return r < 0 ? r : rq_buf_append(out, zeros, tar_padding(content->size));
}

rq_err archive_end(const archive *a, rq_buf *out) {
        RQ_CLEANUP(rq_buf_done) rq_buf manifest = {0};
        rq_err r = manifest_write(a, &manifest);
        if (r >= 0 && a->access.size > 0)
                r = append_member(ARCHIVE_ACCESS_NAME, &a->access, out);
        if (r >= 0)
                r = append_member(ARCHIVE_MANIFEST_NAME, &manifest, out);
        return r < 0 ? r : rq_buf_append(out, zeros, TAR_END_BYTES);
}
