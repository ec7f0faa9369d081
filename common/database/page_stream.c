#include "database/page_stream.h"

#include <string.h>

static const uint8_t question_mark[4] = { 'r', 'q', 'P', 'Q' }, follow_mark[4] = { 'r', 'q', 'P', 'F' },
                     answer_mark[4] = { 'r', 'q', 'P', 'A' };

static bool has_mark(rq_bytes from, const uint8_t mark[static 4], size_t least) {
        return from.size >= least && memcmp(from.data, mark, 4) == 0 && page_size_is_valid(rq_get_u32(from.data + 4));
}

bool page_question_decode(rq_bytes from, page_question *ret_question) {
        *ret_question = (page_question) {0};
        if (from.size == 0)
                return true;
        if (from.size == PAGE_FOLLOW_BYTES && has_mark(from, follow_mark, PAGE_FOLLOW_BYTES)) {
                *ret_question = (page_question) { .page_size = rq_get_u32(from.data + 4), .follows = true,
                                                  .index = rq_get_u64(from.data + 8) };
                memcpy(ret_question->notes.bytes, from.data + 16, RQ_UUID_BYTES);
                return true;
        }
        if (!has_mark(from, question_mark, PAGE_QUESTION_BYTES) ||
            (from.size - PAGE_QUESTION_BYTES) % PAGE_SUM_BYTES != 0)
                return false;
        *ret_question = (page_question) {
                .page_size = rq_get_u32(from.data + 4),
                .key = { .low = rq_get_u64(from.data + 8), .high = rq_get_u64(from.data + 16) },
                .sums = rq_bytes_of(from.data + PAGE_QUESTION_BYTES, from.size - PAGE_QUESTION_BYTES)
        };
        return true;
}

size_t page_question_encode(uint8_t out[static PAGE_FOLLOW_BYTES], const page_question *question) {
        memcpy(out, question->follows ? follow_mark : question_mark, 4);
        rq_put_u32(out + 4, question->page_size);
        rq_put_u64(out + 8, question->follows ? question->index : question->key.low);
        if (question->follows)
                memcpy(out + 16, question->notes.bytes, RQ_UUID_BYTES);
        else
                rq_put_u64(out + 16, question->key.high);
        return question->follows ? PAGE_FOLLOW_BYTES : PAGE_QUESTION_BYTES;
}

bool page_answer_decode(const uint8_t in[static PAGE_ANSWER_BYTES], page_answer *ret_answer) {
        *ret_answer = (page_answer) { .page_size = rq_get_u32(in + 4), .index = rq_get_u64(in + 8) };
        memcpy(ret_answer->database_id.bytes, in + 16, RQ_UUID_BYTES);
        memcpy(ret_answer->notes.bytes, in + 32, RQ_UUID_BYTES);
        return memcmp(in, answer_mark, sizeof answer_mark) == 0 && page_size_is_valid(ret_answer->page_size);
}

void page_answer_encode(uint8_t out[static PAGE_ANSWER_BYTES], const page_answer *answer) {
        memcpy(out, answer_mark, sizeof answer_mark);
        rq_put_u32(out + 4, answer->page_size);
        rq_put_u64(out + 8, answer->index);
        memcpy(out + 16, answer->database_id.bytes, RQ_UUID_BYTES);
        memcpy(out + 32, answer->notes.bytes, RQ_UUID_BYTES);
}
