/* These mirrors verify nothing, so they get the changed pages only from the source that they have compared with. */
#include "mirrors/responses.h"

#include <stdlib.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "database/page_set.h"

typedef struct selection {
        const page_question *question;
        bool is_known; /* what has changed since a follower's index: */
        page_set changed;
} selection;

static void selection_done(selection *s) { page_set_done(&s->changed); }

rq_uuid mirror_notes_0_6(uint64_t source) {
        rq_uuid notes = {0};
        rq_put_u64(notes.bytes, source);
        return notes;
}

static rq_err select_changed(mirror_job *j, const page_table *table, void *arg) {
        selection *s = arg;
        const page_question *q = s->question;
        const rq_uuid notes = mirror_notes_0_6(j->head.source);
        s->is_known = q->follows && rq_uuid_equal(&q->notes, &notes) &&
                      q->index >= page_table_source(table).from_index && q->index <= j->head.index;
        if (!s->is_known)
                return RQ_OK;
        const rq_err r = page_set_reserve(&s->changed, j->head.pages);
        for (uint32_t page = 0; r >= 0 && (page = page_table_next_changed(table, q->index, page)) != 0;)
                page_set_add(&s->changed, page);
        return r;
}

static rq_err put_pair(mirror_job *j, uint32_t number, uint32_t value) {
        uint8_t pair[PAGE_HEAD_BYTES];
        rq_put_u32(pair, number);
        rq_put_u32(pair + 4, value);
        return rq_buf_append(&j->out, pair, sizeof pair);
}

/* A comparison always gives page 1. */
static bool mirror_has(const page_question *q, uint32_t number, const uint8_t *page, uint32_t page_size) {
        const size_t at = (size_t) (number - 1) * PAGE_SUM_BYTES;
        return number > 1 && q->page_size == page_size && at < q->sums.size &&
               rq_get_u64(q->sums.data + at) == page_keyed_hash(&q->key, number, page, page_size);
}

static rq_err put_pages(mirror_job *j, const selection *s) {
        const uint32_t size = j->head.page_size;
        RQ_CLEANUP(rq_freep) uint8_t *page = malloc(size);
        rq_err r = page == NULL ? RQ_ENOMEM : RQ_OK;
        for (uint32_t number = 0; r >= 0;) {
                number = s->is_known ? page_set_next(&s->changed, number) : number + 1;
                if (number == 0 || number > j->head.pages)
                        return put_pair(j, 0, j->head.pages);
                if (page_is_lock(number, size))
                        continue;
                r = mirror_job_read(j, number, page);
                if (r >= 0 && !mirror_has(s->question, number, page, size))
                        r = put_pair(j, number, rq_crc32c(0, page, size)) ?: rq_buf_append(&j->out, page, size)
                                    ?: mirror_job_send(j, MIRROR_SEND_BYTES);
        }
        return r;
}

rq_err mirror_respond_0_6(mirror_job *j, const page_question *question) {
        RQ_CLEANUP(selection_done) selection s = { .question = question };
        uint8_t head[PAGE_ANSWER_BYTES];
        rq_err r = mirror_job_begin(j, false, select_changed, &s);
        if (r < 0)
                return r;
        const bool must_compare = question->follows && !s.is_known;
        page_answer_encode(head, &(page_answer) { .page_size = must_compare ? question->page_size : j->head.page_size,
                                                  .index = must_compare ? 0 : j->head.index,
                                                  .database_id = j->head.database_id,
                                                  .notes = mirror_notes_0_6(j->head.source) });
        r = rq_buf_append(&j->out, head, sizeof head);
        return r < 0 ? r : must_compare ? put_pair(j, 0, 0) : put_pages(j, &s);
}
