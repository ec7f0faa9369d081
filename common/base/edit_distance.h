/* How far one word is from another, for advice to people who have mistyped it. */
#ifndef RQ_BASE_EDIT_DISTANCE_H
#define RQ_BASE_EDIT_DISTANCE_H

#include <stdbool.h>
#include <stddef.h>

#include "base/bytes.h"

enum { RQ_EDIT_WORD_BYTES_MAX = 48 };

/* Levenshtein's distance: the number of letters that were put in, left out or changed. Both words
 * have at most RQ_EDIT_WORD_BYTES_MAX bytes. */
size_t rq_edit_distance(rq_bytes a, rq_bytes b);

/* Whether word may be meant, mistyped. A third of the letters may be wrong, but at most four, and
 * one in a short word; more would make the advice noise. An empty or too long word is never
 * mistyped. *ret_distance is set if true. */
bool rq_is_mistyped(rq_bytes word, rq_bytes meant, size_t *ret_distance);

/* Whether two neighboring letters are swapped. Edit distance counts that twice, which is too much for a short word. */
bool rq_is_swap(rq_bytes a, rq_bytes b);

/* A stricter test for the keys of configuration files, where a match is an error: the two differ only in case, in "_"
 * and "-", and in at most two letters (one, or a swap, in a short key). A key that is commented out with a prefix, as
 * in "_vacuum", never matches. *ret_distance is set if true. */
bool rq_is_misspelled_key(const char *key, const char *known, size_t *ret_distance);

/* In a warning about unknown keys, this precedes the misspelled ones. It is how programs recognize such a warning. */
#define RQ_MISSPELLED_MARK "; probably misspelled: "

/* warning: may be NULL. */
bool rq_reports_misspelling(const char *warning);

#endif
