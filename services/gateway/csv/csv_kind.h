/* The kind of a CSV value, as a person sees it. It tells rows from the names of columns. */
#ifndef RQ_GATEWAY_CSV_KIND_H
#define RQ_GATEWAY_CSV_KIND_H

#include "csv/csv_line.h"

typedef enum csv_kind {
        CSV_IS_NOTHING, /* an empty place, or what stands for one: N/A, #DIV/0! */
        CSV_IS_NUMBER,  /* as people write it: 1.234,50 €, -5%, (12) */
        CSV_IS_DIGITS,  /* with signs between them: 2024-12-31, 10:30, 18-65, 030 123-456 */
        CSV_IS_VALUE,   /* letters that name no column: ann@example.com, https://…, TRUE, 21-Dec-2026 10:11 AM */
        CSV_IS_TEXT,
} csv_kind;

/* Whether the value is in quotes changes nothing. */
csv_kind csv_kind_of(const csv_field *f);

/* The number without what may stand around it: "-5,20 €" has 5,20. Empty: it is none. */
rq_bytes csv_kind_number(rq_bytes text);

#endif
