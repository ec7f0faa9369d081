/* Decides whether a text in a CSV file can be stored as a number without loss. */
#ifndef RQ_GATEWAY_NUMERAL_H
#define RQ_GATEWAY_NUMERAL_H

#include "base/bytes.h"

typedef enum numeral {
        NUMERAL_NONE,         /* a word, a code such as 007 or 1e5, or more digits than a number keeps */
        NUMERAL_INTEGER,
        NUMERAL_LONG_INTEGER, /* fits an INTEGER, but perhaps not a REAL */
        NUMERAL_DECIMAL,      /* 1.5, +1.50, .5 and 5. */
        NUMERAL_SCIENTIFIC,   /* 3.2e-05, 1.5E10, 1e-7, and 1e999 for infinity */
        NUMERAL_OR_CODE,      /* 3E-12, which may be a room or a part number */
        NUMERAL_WITH_PLUS,    /* +4930, which may be a phone number */
} numeral;

numeral numeral_of(rq_bytes text);

#endif
