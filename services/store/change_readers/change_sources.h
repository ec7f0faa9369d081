/* The databases whose changes are being read. An *active* source keeps its database open, and has a thread
 * (changes/change_asks.h). When its readers only wait for new changes, it *rests*: it has neither, and remembers where
 * the changes end. So every database can have readers, although few can be open. All calls are the loop's. */
#ifndef RQ_STORE_CHANGE_SOURCES_H
#define RQ_STORE_CHANGE_SOURCES_H

#include "change_readers/change_plans.h"

typedef struct change_sources change_sources;

/* Embedded in its owner, which sets the first two members and zeroes the rest. */
typedef struct change_reader {
        uint64_t database;
        change_ask *ask;
        struct change_source *source; /* until it has ended */
        rq_list node;
        bool is_started;              /* the source's thread has the ask */
        bool is_damaged;              /* it ends because its database cannot be used */
} change_reader;

typedef struct change_source_events {
        void (*on_start)(void *arg, change_reader *reader, database *d); /* each time before a thread gets its ask */
        /* at: the database's position. NULL: its changes cannot be read now, and the ask has no answer. */
        void (*on_end)(void *arg, change_reader *reader, const store_state *at);
        void *arg;
} change_source_events;

/* Errors: RQ_ENOMEM. */
rq_err change_sources_new(store *s, change_plans *plans, change_source_events events, change_sources **ret_sources);
change_sources *change_sources_free(change_sources *all); /* ends all readers; accepts NULL */

/* Both may end the reader before they return. */
void change_sources_add(change_sources *all, change_reader *reader);
void change_sources_end_soon(change_reader *reader);

void change_sources_applied(change_sources *all, uint64_t number);
void change_sources_replaced(change_sources *all); /* by a snapshot */

/* Whether the database is dropped or purged. */
bool change_sources_is_gone(const change_sources *all, uint64_t number);

#endif
