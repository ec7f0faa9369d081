/* What mirrors and nodes exchange through POST /db/pages if either is older than version 0.7. Later ones use
 * mirror_protocol.h.
 *
 * The body of a copy that compares all its pages; without a body all pages come:
 *   0 "rqPQ"   4 u32 page size   8 16 bytes: a random key   24 u64 for each page from 1 on: its page_keyed_hash()
 * The body of one that follows the node whose last answer it has taken:
 *   0 "rqPF"   4 u32 page size   8 u64 index and   16 16 bytes: notes, both of that answer
 * The answer:
 *   0 "rqPA"   4 u32 page size   8 u64 index of the last entry that is in it. 0: the node doesn't know what has changed
 *              since, and no page comes: the copy has to compare
 *  16 16 bytes: the database's id   32 16 bytes: the node's notes of changed pages
 *  48 for each page that differs, ascending: u32 number, u32 CRC-32C, the page. A comparison always gives page 1
 *     u32 0, u32 number of all pages
 * All little-endian. */
#ifndef RQ_DATABASE_PAGE_STREAM_H
#define RQ_DATABASE_PAGE_STREAM_H

#include <stdbool.h>

#include "base/bytes.h"
#include "base/rng.h"
#include "database/page_hash.h"

enum {
        PAGE_QUESTION_BYTES  = 24,
        PAGE_FOLLOW_BYTES    = 32,
        PAGE_ANSWER_BYTES    = 48,
        PAGE_HEAD_BYTES      = 8,
        PAGE_SUM_BYTES       = 8,
        PAGE_SUMS_MAX        = 8 * 1000 * 1000, /* pages behind them always come; 32 GB of usual pages */
};

typedef struct page_question {
        uint32_t page_size;
        rq_hash_key key;
        rq_bytes sums;          /* borrowed */
        bool follows;           /* then it has no sums, but these: */
        uint64_t index;
        rq_uuid notes;
} page_question;

typedef struct page_answer {
        uint32_t page_size;
        uint64_t index;
        rq_uuid database_id, notes;
} page_answer;

/* False: it is none. An empty one compares nothing. */
bool page_question_decode(rq_bytes from, page_question *ret_question);
/* Writes what stands before the sums, or all that one that follows says. Returns the size. */
size_t page_question_encode(uint8_t out[static PAGE_FOLLOW_BYTES], const page_question *question);
bool page_answer_decode(const uint8_t in[static PAGE_ANSWER_BYTES], page_answer *ret_answer);
void page_answer_encode(uint8_t out[static PAGE_ANSWER_BYTES], const page_answer *answer);

#endif
