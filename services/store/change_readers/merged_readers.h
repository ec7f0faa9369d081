/* Those who read the changes of all databases that match a pattern. They take turns: the loop finds the databases with
 * new entries, and one thread merges their changes (changes/change_merge.h). All calls are the loop's. */
#ifndef RQ_STORE_MERGED_READERS_H
#define RQ_STORE_MERGED_READERS_H

#include "change_readers/change_sources.h"

enum { MERGED_STREAMS_MAX = 16 };

typedef struct merged_readers merged_readers;

/* The ask has the position, and the lines or the reason for a refusal. */
typedef void merged_reader_end(void *arg, change_reader *reader, const Rq__Changes *response);

/* Errors: RQ_ENOMEM. */
rq_err merged_readers_new(store *s, merged_reader_end *on_end, void *arg, merged_readers **ret_readers);
merged_readers *merged_readers_free(merged_readers *all); /* ends all readers; accepts NULL */

/* message: borrowed until the reader ends. Both may end it before they return. */
void merged_readers_add(merged_readers *all, change_reader *reader, const Rq__ChangesRead *message);
void merged_readers_cancel(merged_readers *all, change_reader *reader);

void merged_readers_applied(merged_readers *all);  /* any database has applied entries */
void merged_readers_replaced(merged_readers *all); /* by a snapshot */

#endif
