/* Integers that SQLite would store as a REAL with other digits. The store uses this when it applies a load, so a change
 * needs a new feature level. */
#ifndef RQ_BASE_INTEGER_TEXT_H
#define RQ_BASE_INTEGER_TEXT_H

#include "base/bytes.h"

/* Whether the text is an integer, with an optional sign and spaces around it, that storing would change. One beyond
 * 64 bits becomes a REAL, and so does any if as_real. It is unchanged if it is that REAL as JavaScript, Go and our
 * results write it: its fewest digits, and then zeros. */
bool integer_text_is_rounded(rq_bytes text, bool as_real);

#endif
