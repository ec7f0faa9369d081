/* Requests of mirrors that are current. They keep no database open. */
#include "requests/read_request.h"

#include "registry/closed_pages.h"

/* Whether it asks for the changed pages of a live database, and holds no use yet. */
static bool follows_pages(const reads *r, const read_request *q, page_question *ret_question) {
        if (request_export_content(q->job.query) != RQ__EXPORT__CONTENT_PAGES || q->use.slot != NULL)
                return false;
        const ProtobufCBinaryData *body = &q->job.query->exported->pages->sums;
        const catalog_entry *entry = registry_entry(r->registry, q->database);
        return entry != NULL && entry->state == DATABASE_LIVE &&
               page_question_decode(rq_bytes_of(body->data, body->len), ret_question) && ret_question->follows;
}

/* A mirror asks for the index after its database's last entry. Entries of other databases must not end that wait,
 * or the mirror would ask again at once. */
bool read_lacks_change(const reads *r, const read_request *q) {
        page_question question;
        if (!follows_pages(r, q, &question))
                return false;
        const database *d = registry_running(r->registry, q->database);
        if (d != NULL)
                return d->state.index < q->job.query->min_index;
        const closed_pages *closed = registry_closed_pages(r->registry, q->database);
        return closed != NULL && closed->answer.index < q->job.query->min_index;
}

bool read_confirm_mirror(reads *r, read_request *q) {
        page_question question;
        if (!follows_pages(r, q, &question) || read_has_stale_rights(r, q->job.query))
                return false;
        const closed_pages *closed = registry_closed_pages(r->registry, q->database);
        if (closed == NULL || question.index != closed->answer.index ||
            !rq_uuid_equal(&question.notes, &closed->answer.notes))
                return false;
        uint8_t bytes[PAGE_ANSWER_BYTES + PAGE_HEAD_BYTES] = {0}; /* page number 0 ends the answer */
        page_answer_encode(bytes, &closed->answer);
        rq_put_u32(bytes + PAGE_ANSWER_BYTES + 4, closed->page_count);
        read_send_piece(r, q, &(result_header) { .index = question.index, .last = true },
                        rq_bytes_of(bytes, sizeof bytes));
        r->stats.started++;
        read_free(r, q);
        return true;
}
