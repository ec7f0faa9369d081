/* The pages of the database as they were behind one commit. Each is what the first piece of the history since then
 * has kept of it, or else what the database has now. Nothing is copied, and neither the writer nor a checkpoint waits
 * for a past: it reads a page, and reads again if a checkpoint has come between. One thread at a time. */
#ifndef RQ_STORE_PAST_H
#define RQ_STORE_PAST_H

#include "history/history.h"

typedef struct past past;

/* Takes eight bytes for each page that has changed since. Errors: RQ_ENOENT (no history is kept), RQ_ECANCELED (the
 * history doesn't reach back so far), RQ_ECORRUPT (it is damaged), RQ_EIO, RQ_ENOMEM, RQ_EMFILE. */
rq_err past_open(history *h, const history_moment *moment, past **ret_past);
past *past_close(past *p);

const history_commit *past_commit(const past *p);
uint64_t past_next_index(const past *p); /* of the history's next commit; 0: there was none at past_open() */
uint32_t past_page_size(const past *p);

/* Page 1 is in rollback mode. *ret_page: borrowed until the next call. page: from 1 to the commit's pages.
 * Errors: as past_open(), but for RQ_ENOENT. */
rq_err past_read(past *p, uint32_t page, const uint8_t **ret_page);

/* Whether the history still has this state. Errors: likewise. */
rq_err past_check(past *p);

/* The same without a look at any file: it knows nothing of damage. */
bool past_is_gone(const past *p);

/* Closes the file that was read last. An open one would keep its room on the disk when the history deletes it. */
void past_rest(past *p);

#endif
