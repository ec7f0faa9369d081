/* The JSON document of /db/foreign-keys and /db/foreign-keys/check (docs/openapi.yaml). Its size is bounded, whatever
 * the database holds. */
#ifndef RQ_STORE_FOREIGN_KEY_REPORT_H
#define RQ_STORE_FOREIGN_KEY_REPORT_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stdint.h>

#include "base/bytes.h"

typedef struct foreign_key_question {
        bool check;     /* read every table that declares a foreign key, and report violations */
        bool enforced;  /* these two are only repeated in the document */
        uint64_t index;
} foreign_key_question;

/* Appends the document to *out. db must be in a read transaction. Returns SQLite's primary result code. */
int foreign_key_report(sqlite3 *db, const foreign_key_question *question, rq_buf *out);

#endif
