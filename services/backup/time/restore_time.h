/* Times on the command line and in the messages of a restore. */
#ifndef RQ_BACKUP_RESTORE_TIME_H
#define RQ_BACKUP_RESTORE_TIME_H

#include "base/bytes.h"

enum { UTC_TEXT_BYTES = 32 };

/* "2026-01-31T12:00:00Z". Returns text. */
const char *utc_text(uint64_t us, char text[static UTC_TEXT_BYTES]);

/* Parses --to-time. A time without a date is local, as in rqctl. A date without a zone is UTC: if the local time zone
 * gives it another meaning, a line with both readings is appended to `warning`. False: the text is no time. */
bool restore_time_read(const char *text, uint64_t *ret_us, rq_buf *warning);

#endif
