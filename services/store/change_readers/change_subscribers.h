/* Those who subscribe to tables by a SUB socket of ZeroMQ: each gets changes from then on, as fast as it reads. Nobody
 * there: no thread, and no work. */
#ifndef RQ_STORE_CHANGE_SUBSCRIBERS_H
#define RQ_STORE_CHANGE_SUBSCRIBERS_H

#include "state/store.h"

enum { CHANGES_TOPIC_BYTES_MAX = 16 * 1024 };

typedef struct change_subscribers change_subscribers;

/* Errors: RQ_ENOMEM. */
rq_err change_subscribers_new(store *s, change_subscribers **ret_subscribers);
change_subscribers *change_subscribers_free(change_subscribers *n); /* accepts NULL, returns NULL */

/* topic: what the names of tables begin with. Errors: RQ_ETOOBIG (too many), RQ_ENOMEM. */
rq_err change_subscribers_add(change_subscribers *n, ipc_link *link, rq_bytes topic);
void change_subscribers_remove(change_subscribers *n, const ipc_link *link, rq_bytes topic);
void change_subscribers_written(change_subscribers *n, const ipc_link *link); /* its queue is empty */
void change_subscribers_down(change_subscribers *n, const ipc_link *link);
size_t change_subscribers_count(const change_subscribers *n);

#endif
