/* Messages between mirrors and nodes through POST /db/pages, in both protocols. An accepted message is within the
 * limits, and is encoded to the same bytes. */
#include "base/cleanup.h"
#include "database/mirror_protocol.h"
#include "database/page_stream.h"
#include "fuzz.h"

enum { UNKNOWN_FLAGS_AT = 5, AFTER_FLAGS_AT = 8 };

static void check_request(rq_bytes input) {
        RQ_CLEANUP(rq_buf_done) rq_buf again = {0};
        mirror_request request;
        uint64_t end = 1, groups = 0;
        if (!mirror_request_decode(input, &request))
                return;
        rq_assert(mirror_request_encode(&request, &again) == RQ_OK && again.size == input.size);
        rq_assert(memcmp(again.data, input.data, UNKNOWN_FLAGS_AT) == 0);
        rq_assert(memcmp(again.data + AFTER_FLAGS_AT, input.data + AFTER_FLAGS_AT, input.size - AFTER_FLAGS_AT) == 0);
        for (size_t i = 0; i < page_ranges_count(request.ranges); i++) {
                page_range rest = page_ranges_at(request.ranges, i);
                rq_assert(rest.first >= end && rest.count > 0);
                end = (uint64_t) rest.first + rest.count;
                for (; request.kind == MIRROR_SUMS && rest.count > 0; groups++)
                        (void) page_range_take(&rest, request.size);
        }
        rq_assert(end <= UINT32_MAX && groups <= MIRROR_GROUPS_MAX);
}

static void check_question(rq_bytes input) {
        uint8_t again[PAGE_FOLLOW_BYTES];
        page_question question;
        if (input.size == 0 || !page_question_decode(input, &question))
                return;
        const size_t size = page_question_encode(again, &question);
        rq_assert(size + question.sums.size == input.size && memcmp(again, input.data, size) == 0);
        rq_assert(page_size_is_valid(question.page_size) && question.sums.size % PAGE_SUM_BYTES == 0);
}

static void check_responses(rq_bytes input) {
        uint8_t again[MIRROR_HEAD_BYTES];
        mirror_head head;
        page_answer old_head;
        if (input.size >= MIRROR_HEAD_BYTES && mirror_head_decode(input.data, &head)) {
                mirror_head_encode(again, &head);
                rq_assert(memcmp(again, input.data, MIRROR_HEAD_BYTES) == 0);
        }
        if (input.size >= PAGE_ANSWER_BYTES && page_answer_decode(input.data, &old_head)) {
                page_answer_encode(again, &old_head);
                rq_assert(memcmp(again, input.data, PAGE_ANSWER_BYTES) == 0);
        }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        check_request(rq_bytes_of(data, size));
        check_question(rq_bytes_of(data, size));
        check_responses(rq_bytes_of(data, size));
        return 0;
}
