/* Those who read changes of rows by messages: asks from the links, answers to them. The work is
 * done by changes/change_asks. */
#ifndef RQ_STORE_CHANGE_LINKS_H
#define RQ_STORE_CHANGE_LINKS_H

#include "state/store.h"

enum { CHANGES_ASK_BYTES_MAX = 64 * 1024 };

rq_err change_links_new(store *s, change_links **ret_links);
change_links *change_links_free(change_links *n); /* accepts NULL, returns NULL */

rq_err change_links_read(change_links *n, ipc_link *link, const ipc_frame *frame);
void change_links_cancel(change_links *n, const ipc_link *link, uint64_t request_id); /* who asked has hung up */
rq_err change_links_subscribe(change_links *n, ipc_link *link, const ipc_frame *frame); /* or no more */
void change_links_written(change_links *n, const ipc_link *link); /* a subscriber has read what there was */
void change_links_down(change_links *n, const ipc_link *link);
void change_links_applied(change_links *n, uint64_t number); /* with each output of that database's writer */
void change_links_replaced(change_links *n);                 /* a snapshot has replaced all databases */
size_t change_links_subscribers(const change_links *n);

#endif
