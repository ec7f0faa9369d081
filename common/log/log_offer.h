/* Logging for a caller that keeps a record until the log has taken it. Implemented in log.c. Any thread may call. */
#ifndef RQ_LOG_OFFER_H
#define RQ_LOG_OFFER_H

#include <stdbool.h>

/* Like rq_log_always(). False: journald or the reader of standard error has not taken the record. It doesn't count as
 * lost, and may be offered again. Only the first of several refusals in a row waits. */
bool rq_log_offer(int priority, const char *const *fields, const char *message);

#endif
