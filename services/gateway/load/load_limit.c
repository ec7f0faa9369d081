#include "load/load_limit.h"

#include <inttypes.h>
#include <stdio.h>

enum { PAGE_BYTES_AT = 16, PAGES_AT = 28, FREE_PAGES_AT = 36, HEADER_BYTES = 100 };

void load_limit_done(load_limit *l) { rq_buf_done(&l->unread); }

static uint64_t bytes_of_pages(rq_bytes head, size_t count_at) {
        if (head.size < HEADER_BYTES)
                return 0;
        const uint64_t page_bytes = (uint64_t) head.data[PAGE_BYTES_AT] << 8 | head.data[PAGE_BYTES_AT + 1];
        uint64_t pages = 0;
        for (size_t i = 0; i < sizeof(uint32_t); i++)
                pages = pages << 8 | head.data[count_at + i];
        return pages * (page_bytes == 1 ? 65536 : page_bytes);
}

uint64_t load_file_bytes(rq_bytes head) { return bytes_of_pages(head, PAGES_AT); }

/* The store refuses a file whose header misstates its free pages. */
void load_limit_take_file(load_limit *l, uint64_t offset, rq_bytes chunk, uint64_t expected_bytes) {
        const uint64_t bytes = offset + chunk.size > expected_bytes ? offset + chunk.size : expected_bytes;
        if (offset == 0)
                l->free_bytes = bytes_of_pages(chunk, FREE_PAGES_AT);
        l->needed_bytes = bytes > l->free_bytes ? bytes - l->free_bytes : 0;
}

rq_err load_limit_take_sql(load_limit *l, rq_bytes chunk, bool is_last) {
        const rq_err r = rq_buf_append_bytes(&l->unread, chunk);
        if (r < 0)
                return r;
        l->is_one_text = ++l->chunk_count == 1 && is_last;
        rq_buf_consume(&l->unread, sql_growth_read(&l->sql, rq_buf_bytes(&l->unread), is_last));
        l->needed_bytes = l->sql.bytes;
        l->adds_data = l->sql.may_grow;
        return RQ_OK;
}

void load_limit_set_growth(load_limit *l, uint64_t bytes) {
        l->needed_bytes = bytes;
        l->adds_data = bytes > 0;
}

bool load_limit_needs_trial(const load_limit *l) { return l->is_exceeded && l->adds_data && l->is_one_text; }

bool load_limit_refuses(const load_limit *l, char ret_problem[static LOAD_LIMIT_PROBLEM_BYTES]) {
        if (l->is_exceeded && l->adds_data && (!l->is_one_text || l->needed_bytes > l->limit_bytes))
                (void) snprintf(ret_problem, LOAD_LIMIT_PROBLEM_BYTES, SIZE_LIMIT_EXCEEDED_TEXT);
        else if (l->needed_bytes > l->limit_bytes)
                (void) snprintf(ret_problem, LOAD_LIMIT_PROBLEM_BYTES,
                                "the %s is larger than the size limit of %" PRIu64 " bytes: raise it to at least %"
                                PRIu64, l->adds_data ? "data" : "file", l->limit_bytes, l->needed_bytes);
        else
                return false;
        return true;
}
