#include "continuous/segment_upload.h"

#include <stdlib.h>

#include "base/cleanup.h"
#include "chain/chain_names.h"
#include "chain/segment_file.h"
#include "objects/sealed.h"
#include "record.h"

enum { GATHER_US = 500000, SEGMENT_BYTES = 4 * 1024 * 1024 };

struct segment_upload {
        segment_upload_options o;
        rq_timer timer;
        bool active, under_way, waited; /* waited: long enough since the first record */
        uint64_t epoch;                  /* what is under way from before begin() counts for nothing */
        chain_id chain;
        uint64_t index;                  /* of the last record that was taken */
        uint64_t previous_term;          /* of the entry before what is gathered */
        uint64_t taken_bytes;            /* stored since begin() */
        rq_buf gathered;
};

typedef struct segment {
        work work;
        segment_upload *upload;
        uint64_t epoch;
        chain_id chain;
        segment_facts facts;
        rq_buf records;
} segment;

/* --- the worker's thread -------------------------------------------------------- */

static void put_freep(sealed_put **put) { *put = sealed_put_free(*put); }

static rq_err put_whole(object_store *store, const encryption_key *key, const char *name, rq_bytes file,
                        rq_buf *problem) {
        RQ_CLEANUP(put_freep) sealed_put *put = NULL;
        rq_err r = sealed_put_begin(store, key, name, NULL, &put, problem);
        if (r >= 0)
                r = sealed_put_piece(put, file, problem);
        return r < 0 ? r : sealed_put_finish(put, problem);
}

static rq_err run_segment(work *w, object_store *store, rq_buf *problem) {
        segment *g = (segment *) w;
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0}, key = {0};
        rq_err r = segment_file_encode(rq_buf_bytes(&g->records), &g->facts, &file);
        if (r < 0)
                return r;
        chain_name name = { .first = g->facts.first_index, .last = g->facts.last_index, .term = g->facts.last_term };
        (void) chain_time(g->facts.first_clock_us, name.time);
        (void) strcpy(name.chain, g->chain.text);
        r = chain_segment_key(g->upload->o.key, &name, &key);
        return r < 0 ? r : put_whole(store, chain_id_key(&g->chain), (const char *) key.data, rq_buf_bytes(&file),
                                     problem);
}

/* --- the loop's ------------------------------------------------------------------ */

static void send_if_due(segment_upload *s);

static void on_done(work *w) {
        segment *g = (segment *) w;
        segment_upload *s = g->upload;
        if (g->epoch == s->epoch) {
                s->under_way = false;
                if (w->err < 0) {
                        segment_upload_stop(s);
                        s->o.on_failed(s->o.arg, w->problem.size > 0 ? (const char *) w->problem.data
                                                                     : rq_err_text(w->err));
                } else {
                        s->taken_bytes += g->records.size;
                        s->o.on_stored(s->o.arg, g->facts.last_index, g->facts.last_clock_us, s->taken_bytes);
                        send_if_due(s);
                }
        }
        rq_buf_done(&g->records);
        chain_id_wipe(&g->chain);
        free(g);
}

/* The size of the first records whose clocks don't fall. A restore by time relies on a segment's name having its
 * earliest clock. */
static size_t rising_bytes(rq_bytes records, uint64_t *ret_last_term) {
        size_t at = 0;
        for (uint64_t clock_us = 0; at < records.size && record_peek_clock_us(records.data + at) >= clock_us;
             at += record_peek_bytes(records.data + at)) {
                clock_us = record_peek_clock_us(records.data + at);
                *ret_last_term = record_peek_term(records.data + at);
        }
        return at;
}

static void send_if_due(segment_upload *s) {
        if (!s->active || s->under_way || s->gathered.size == 0 || (!s->waited && s->gathered.size < SEGMENT_BYTES))
                return;
        RQ_CLEANUP(rq_buf_done) rq_buf rest = {0};
        uint64_t last_term = 0;
        const size_t size = rising_bytes(rq_buf_bytes(&s->gathered), &last_term);
        segment *g = size == s->gathered.size ||
                     rq_buf_append(&rest, s->gathered.data + size, s->gathered.size - size) >= 0 ? calloc(1, sizeof *g)
                                                                                                 : NULL;
        if (g == NULL) { /* the next records, or the timer, try again */
                rq_timer_set(&s->timer, GATHER_US);
                return;
        }
        *g = (segment) {
                .work = { .run = run_segment, .done = on_done }, .upload = s, .epoch = s->epoch,
                .chain = s->chain, .facts = { .cluster_id = s->chain.cluster, .previous_term = s->previous_term },
                .records = RQ_TAKE(s->gathered, (rq_buf) {0}),
        };
        g->records.size = size;
        s->gathered = RQ_TAKE(rest, (rq_buf) {0});
        s->previous_term = last_term;
        s->under_way = true;
        s->waited = s->gathered.size > 0;
        worker_add(s->o.worker, &g->work);
}

static void on_timer(void *arg) {
        segment_upload *s = arg;
        s->waited = true;
        send_if_due(s);
}

void segment_upload_stop(segment_upload *s) {
        s->active = s->under_way = s->waited = false;
        s->epoch++;
        rq_buf_done(&s->gathered);
        rq_timer_cancel(&s->timer);
}

void segment_upload_begin(segment_upload *s, const chain_id *chain, uint64_t index, uint64_t term) {
        segment_upload_stop(s);
        s->active = true;
        s->chain = *chain;
        s->index = index;
        s->previous_term = term;
        s->taken_bytes = 0;
}

rq_err segment_upload_add(segment_upload *s, uint64_t first_index, rq_bytes records) {
        if (!s->active)
                return RQ_OK;
        uint64_t index = s->index;
        for (size_t at = 0; at < records.size; at += record_peek_bytes(records.data + at)) {
                if (records.size - at < RECORD_HEADER_BYTES ||
                    records.size - at < record_peek_bytes(records.data + at) ||
                    record_peek_previous_index(records.data + at) != index)
                        return RQ_EPROTO;
                index = record_peek_index(records.data + at);
        }
        if (records.size == 0 || first_index != s->index + 1)
                return RQ_EPROTO;
        const bool first = s->gathered.size == 0;
        const rq_err r = rq_buf_append_bytes(&s->gathered, records);
        if (r < 0)
                return r;
        s->index = index;
        if (first)
                rq_timer_set(&s->timer, GATHER_US);
        send_if_due(s);
        return RQ_OK;
}

rq_err segment_upload_new(const segment_upload_options *options, segment_upload **ret_upload) {
        segment_upload *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->o = *options;
        const rq_err r = rq_timer_init(&s->timer, options->loop, on_timer, s);
        if (r < 0) {
                free(s);
                return r;
        }
        *ret_upload = s;
        return RQ_OK;
}

segment_upload *segment_upload_free(segment_upload *s) {
        if (s == NULL)
                return NULL;
        rq_timer_done(&s->timer);
        rq_buf_done(&s->gathered);
        chain_id_wipe(&s->chain);
        free(s);
        return NULL;
}
