#include "continuous/base_upload.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "chain/base_file.h"
#include "consensus.pb-c.h"
#include "image_stream.h"
#include "objects/sealed.h"

enum { WINDOW_BYTES = 4 * 1024 * 1024, BODY_BYTES = 256 };

struct base_upload {
        base_upload_options o;
        uint64_t session;        /* of the latest snapshot; pieces of others are late */
        bool active;
        ipc_dealer *store;       /* NULL: gone */
        chain_id chain;
        chain_name name;
        uint64_t bytes, stored;  /* of all parts that have begun */
        uint64_t named_bytes, ceiling;
        bool is_set, wants_head;
        struct {                 /* the image, or the catalog, that is being sent */
                uint64_t bytes, came, stored;
                bool is_last;
        } part;
        sealed_put *put;         /* the worker's */
        uint64_t put_session;    /* likewise: which snapshot it is of */
};

typedef enum piece_kind { PIECE_FIRST, PIECE_MIDDLE, PIECE_LAST, PIECE_DROP } piece_kind;

typedef struct piece {
        work work;
        base_upload *upload;
        uint64_t session, raw_bytes;
        uint64_t image_bytes;    /* of the first: of all */
        piece_kind kind;
        rq_buf key;              /* of the first, */
        chain_id chain;          /* likewise */
        rq_buf data;
} piece;

/* --- the worker's thread -------------------------------------------------------- */

static rq_err run_piece(work *w, object_store *store, rq_buf *problem) {
        piece *p = (piece *) w;
        base_upload *b = p->upload;
        if (p->kind == PIECE_FIRST || p->kind == PIECE_DROP) {
                b->put = sealed_put_free(b->put);
                b->put_session = p->session;
        }
        if (p->kind == PIECE_DROP)
                return RQ_OK;
        const object_meta meta = { .size = p->image_bytes };
        rq_err r = RQ_OK;
        if (p->kind == PIECE_FIRST)
                r = sealed_put_begin(store, chain_id_key(&p->chain), (const char *) p->key.data, &meta, &b->put,
                                     problem);
        if (b->put == NULL || b->put_session != p->session)
                return r < 0 ? r : RQ_ECANCELED; /* a piece before this one has failed */
        r = sealed_put_piece(b->put, rq_buf_bytes(&p->data), problem);
        if (r >= 0 && p->kind == PIECE_LAST)
                r = sealed_put_finish(b->put, problem);
        if (r < 0 || p->kind == PIECE_LAST)
                b->put = sealed_put_free(b->put);
        return r;
}

/* --- the loop's ------------------------------------------------------------------ */

static void close_snapshot(base_upload *b) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotSession body = RQ__SNAPSHOT_SESSION__INIT;
        body.session = b->session;
        if (b->store != NULL)
                (void) ipc_dealer_send(b->store, IPC_SNAPSHOT_CLOSE, 0,
                                       rq_bytes_of(packed, rq__snapshot_session__pack(&body, packed)), (rq_bytes) {0});
}

static void end(base_upload *b, const char *why) {
        if (!b->active)
                return;
        b->active = false;
        close_snapshot(b);
        b->o.on_end(b->o.arg, why == NULL ? &b->name : NULL, b->bytes, why);
}

static void ask_for_more(base_upload *b) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotRead body = RQ__SNAPSHOT_READ__INIT;
        body.session = b->session;
        body.from = UINT64_MAX;
        body.until = b->part.stored + WINDOW_BYTES;
        body.released = b->part.stored;
        if (b->store != NULL)
                (void) ipc_dealer_send(b->store, IPC_SNAPSHOT_READ, 0,
                                       rq_bytes_of(packed, rq__snapshot_read__pack(&body, packed)), (rq_bytes) {0});
}

static rq_err ask_for_head(base_upload *b, uint64_t min_index, bool next) {
        uint8_t packed[BODY_BYTES];
        Rq__SnapshotOpen body = RQ__SNAPSHOT_OPEN__INIT;
        body.session = b->session;
        body.min_index = min_index;
        body.databases = true;
        body.next = next;
        b->wants_head = true;
        return ipc_dealer_send(b->store, IPC_SNAPSHOT_OPEN, 0,
                               rq_bytes_of(packed, rq__snapshot_open__pack(&body, packed)), (rq_bytes) {0});
}

static void piece_freep(piece **p) {
        if (*p == NULL)
                return;
        rq_buf_done(&(*p)->key);
        rq_buf_done(&(*p)->data);
        chain_id_wipe(&(*p)->chain);
        free(*p);
}

static void on_done(work *w) {
        piece *p = (piece *) w;
        base_upload *b = p->upload;
        if (b->active && p->session == b->session && p->kind != PIECE_DROP) {
                b->stored += p->raw_bytes;
                b->part.stored += p->raw_bytes;
                if (w->err < 0)
                        end(b, w->problem.size > 0 ? (const char *) w->problem.data : rq_err_text(w->err));
                else if (p->kind == PIECE_LAST)
                        end(b, NULL);
                else if (b->part.stored < b->part.bytes)
                        ask_for_more(b);
                else if (ask_for_head(b, 0, true) < 0)
                        end(b, "rq-store did not take the request for the next database");
        }
        piece_freep(&p);
}

static piece *new_piece(base_upload *b, piece_kind kind) {
        piece *p = calloc(1, sizeof *p);
        if (p != NULL)
                *p = (piece) { .work = { .run = run_piece, .done = on_done }, .upload = b, .session = b->session,
                               .kind = kind };
        return p;
}

void base_upload_expect(base_upload *b, uint64_t named_bytes) { b->named_bytes = named_bytes; }
uint64_t base_upload_ceiling(const base_upload *b) { return b->ceiling; }
bool base_upload_is_active(const base_upload *b) { return b->active; }

uint64_t base_upload_index(const base_upload *b) { return b->active && b->bytes > 0 ? b->name.last : 0; }

void base_upload_progress(const base_upload *b, uint64_t *ret_bytes, uint64_t *ret_stored) {
        *ret_bytes = b->active ? b->bytes : 0;
        *ret_stored = b->active ? b->stored : 0;
}

rq_err base_upload_begin(base_upload *b, ipc_dealer *store, const chain_id *chain, uint64_t min_index) {
        base_upload_cancel(b);
        b->session++;
        b->store = store;
        b->chain = *chain;
        b->bytes = b->stored = 0;
        const rq_err r = ask_for_head(b, min_index, false);
        b->active = r >= 0;
        return r;
}

void base_upload_cancel(base_upload *b) {
        if (!b->active)
                return;
        b->active = false;
        close_snapshot(b);
        piece *p = new_piece(b, PIECE_DROP);
        if (p != NULL) /* else with the next one */
                worker_add(b->o.worker, &p->work);
}

static rq_err append_state(rq_bytes state, uint32_t flags, rq_buf *out) {
        uint8_t head[IMAGE_STATE_HEAD_BYTES];
        rq_put_u32(head, (uint32_t) state.size);
        rq_put_u32(head + 4, flags);
        const rq_err r = rq_buf_append(out, head, sizeof head);
        return r < 0 ? r : rq_buf_append_bytes(out, state);
}

static rq_err first_piece(base_upload *b, const Rq__SnapshotHead *m, rq_bytes state, piece *p) {
        uint8_t header[BASE_HEADER_BYTES];
        if (m->id == NULL || m->database_id.len != RQ_UUID_BYTES)
                return RQ_EPROTO;
        b->is_set = m->floor_index != 0;
        base_facts facts = {
                .cluster_id = b->chain.cluster, .index = b->is_set ? m->floor_index : m->id->index,
                .term = b->is_set ? m->floor_term : m->id->term, .clock_us = m->clock_us, .bytes = m->bytes,
                .is_set = b->is_set,
        };
        memcpy(facts.database_id.bytes, m->database_id.data, RQ_UUID_BYTES);
        base_file_encode(header, &facts);
        b->ceiling = facts.index;
        b->name = (chain_name) { .first = facts.index, .last = facts.index, .term = facts.term };
        (void) chain_time(m->clock_us, b->name.time);
        (void) strcpy(b->name.chain, b->chain.text);
        p->chain = b->chain;
        p->image_bytes = m->bytes + (b->is_set ? b->named_bytes : 0);
        rq_err r = rq_buf_append(&p->data, header, sizeof header);
        if (r >= 0)
                r = append_state(state, b->is_set ? IMAGE_BEGINS_SET : 0, &p->data);
        return r < 0 ? r : chain_base_key(b->o.key, &b->name, &p->key);
}

static rq_err part_piece(const Rq__SnapshotHead *m, rq_bytes state, piece *p) {
        uint8_t head[IMAGE_PART_HEAD_BYTES];
        if (m->is_catalog != (m->id == NULL) || m->is_catalog != (m->database == 0))
                return RQ_EPROTO;
        image_part_encode(head, &(image_part) { m->database, m->is_catalog ? m->bytes : 0 });
        const rq_err r = rq_buf_append(&p->data, head, sizeof head);
        return r < 0 || m->is_catalog ? r : append_state(state, 0, &p->data);
}

static rq_err take_head(base_upload *b, const Rq__SnapshotHead *m, rq_bytes state) {
        const bool is_first = b->bytes == 0;
        RQ_CLEANUP(piece_freep) piece *p = new_piece(b, is_first ? PIECE_FIRST : PIECE_MIDDLE);
        const rq_err r = p == NULL       ? RQ_ENOMEM
                         : m->bytes == 0 ? RQ_EPROTO
                         : is_first      ? first_piece(b, m, state, p)
                                         : part_piece(m, state, p);
        if (r < 0)
                return r;
        if (m->id != NULL && m->id->index > b->ceiling)
                b->ceiling = m->id->index;
        b->wants_head = false;
        b->bytes += m->bytes;
        b->part.bytes = m->bytes;
        b->part.came = b->part.stored = 0;
        b->part.is_last = !b->is_set || m->is_catalog;
        worker_add(b->o.worker, &RQ_TAKE(p, NULL)->work);
        return RQ_OK;
}

rq_err base_upload_on_head(base_upload *b, const ipc_frame *frame) {
        Rq__SnapshotHead *m = rq__snapshot_head__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const rq_err r = b->active && m->session == b->session && b->wants_head ? take_head(b, m, frame->payload)
                                                                                : RQ_OK;
        rq__snapshot_head__free_unpacked(m, NULL);
        return r;
}

rq_err base_upload_on_chunk(base_upload *b, const ipc_frame *frame) {
        Rq__SnapshotChunk *m = rq__snapshot_chunk__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        const image_piece head = { .offset = m->offset, .raw_bytes = m->raw_bytes, .crc = m->crc,
                                   .size = (uint32_t) frame->payload.size, .packed = m->packed != 0 };
        const uint64_t session = m->session;
        rq__snapshot_chunk__free_unpacked(m, NULL);
        if (!b->active || session != b->session)
                return RQ_OK;
        if (b->wants_head || head.offset != b->part.came || head.raw_bytes > b->part.bytes - b->part.came)
                return RQ_EPROTO;
        uint8_t encoded[IMAGE_PIECE_HEAD_BYTES], ceiling[IMAGE_CEILING_BYTES];
        image_piece_encode(encoded, &head);
        rq_put_u64(ceiling, b->ceiling);
        b->part.came += head.raw_bytes;
        const bool is_last = b->part.is_last && b->part.came == b->part.bytes;
        RQ_CLEANUP(piece_freep) piece *p = new_piece(b, is_last ? PIECE_LAST : PIECE_MIDDLE);
        if (p == NULL || rq_buf_append(&p->data, encoded, sizeof encoded) < 0 ||
            rq_buf_append_bytes(&p->data, frame->payload) < 0 ||
            (is_last && b->is_set && rq_buf_append(&p->data, ceiling, sizeof ceiling) < 0))
                return RQ_ENOMEM;
        p->raw_bytes = head.raw_bytes;
        worker_add(b->o.worker, &RQ_TAKE(p, NULL)->work);
        return RQ_OK;
}

rq_err base_upload_on_failed(base_upload *b, const ipc_frame *frame) {
        Rq__SnapshotFailed *m = rq__snapshot_failed__unpack(NULL, frame->body.size, frame->body.data);
        if (m == NULL)
                return RQ_EPROTO;
        if (m->session == b->session)
                end(b, m->text);
        rq__snapshot_failed__free_unpacked(m, NULL);
        return RQ_OK;
}

void base_upload_store_down(base_upload *b) {
        b->store = NULL;
        end(b, "the connection to rq-store broke");
}

rq_err base_upload_new(const base_upload_options *options, base_upload **ret_upload) {
        base_upload *b = calloc(1, sizeof *b);
        if (b == NULL)
                return RQ_ENOMEM;
        b->o = *options;
        *ret_upload = b;
        return RQ_OK;
}

base_upload *base_upload_free(base_upload *b) {
        if (b != NULL)
                chain_id_wipe(&b->chain);
        free(b);
        return NULL;
}
