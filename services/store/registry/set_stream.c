#include "registry/set_stream.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "core/set_format.h"

struct set_stream {
        set_source *source;
        snapshot_chunk *first, *last; /* made, and not released */
        snapshot_chunk *unsent;       /* the first of them that is to be sent; NULL: none */
        uint64_t made, until;
        bool has_header;              /* of the current part */
        uint64_t content_offset;      /* where that part's content begins */
};

static void keep(set_stream *s, snapshot_chunk *take_chunk) {
        take_chunk->offset = s->made;
        take_chunk->next = NULL;
        s->made += take_chunk->raw_bytes;
        *(s->last != NULL ? &s->last->next : &s->first) = take_chunk;
        s->last = s->unsent = take_chunk;
}

static void release(set_stream *s, uint64_t offset) {
        while (s->first != NULL && s->first->offset + s->first->raw_bytes <= offset) {
                snapshot_chunk *c = s->first;
                s->first = c->next;
                if (s->unsent == c)
                        s->unsent = c->next;
                free(c);
        }
        if (s->first == NULL)
                s->last = NULL;
}

static rq_err make_header(set_stream *s, const set_part *part) {
        RQ_CLEANUP(rq_buf_done) rq_buf state = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        rq_err r = part->is_catalog ? RQ_OK : image_encode_state(&part->image, &state);
        const set_header header = {
                .is_catalog = part->is_catalog, .database = part->database, .bytes = part->bytes,
                .state = rq_buf_bytes(&state),
        };
        if (r >= 0)
                r = set_header_encode(&header, &bytes);
        snapshot_chunk *c = r >= 0 ? snapshot_chunk_of(0, rq_buf_bytes(&bytes)) : NULL;
        if (c == NULL)
                return RQ_ENOMEM;
        keep(s, c);
        s->has_header = true;
        s->content_offset = s->made;
        return RQ_OK;
}

static rq_err make_chunk(set_stream *s) {
        const set_part *part = set_source_part(s->source);
        if (part == NULL || (s->has_header && s->made - s->content_offset == part->bytes)) {
                if (part != NULL && part->is_catalog)
                        return RQ_OK;
                s->has_header = false;
                const rq_err r = set_source_next(s->source);
                if (r < 0)
                        return r;
                part = set_source_part(s->source);
        }
        if (!s->has_header)
                return make_header(s, part);
        set_source_read(s->source, UINT64_MAX, s->until - s->content_offset, s->made - s->content_offset);
        snapshot_chunk *c = set_source_take(s->source);
        if (c != NULL)
                keep(s, c);
        return RQ_OK;
}

rq_err set_stream_take(set_stream *s, const snapshot_chunk **ret_chunk) {
        const rq_err r = s->unsent == NULL && s->made < s->until ? make_chunk(s) : RQ_OK;
        *ret_chunk = s->unsent != NULL && s->unsent->offset < s->until ? s->unsent : NULL;
        if (*ret_chunk != NULL)
                s->unsent = s->unsent->next;
        return r;
}

rq_err set_stream_read(set_stream *s, uint64_t from, uint64_t until, uint64_t released) {
        release(s, released);
        s->until = until;
        if (from == UINT64_MAX)
                return RQ_OK;
        s->unsent = s->first;
        while (s->unsent != NULL && s->unsent->offset != from)
                s->unsent = s->unsent->next;
        return s->unsent != NULL || from == s->made ? RQ_OK : RQ_EINVAL;
}

uint64_t set_stream_estimate(const set_stream *s) {
        const database_catalog *catalog = set_source_catalog(s->source);
        uint64_t bytes = set_source_part(s->source)->bytes;
        for (size_t i = 0; i < catalog->count; i++)
                bytes += catalog->entries[i].bytes;
        return bytes;
}

rq_err set_stream_new(set_source *source, set_stream **ret_stream) {
        *ret_stream = calloc(1, sizeof **ret_stream);
        if (*ret_stream == NULL)
                return RQ_ENOMEM;
        (*ret_stream)->source = source;
        return RQ_OK;
}

set_stream *set_stream_free(set_stream *s) {
        if (s != NULL)
                release(s, UINT64_MAX);
        free(s);
        return NULL;
}
