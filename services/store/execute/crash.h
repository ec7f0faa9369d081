/* Notes which thread ended the process, and by which read, for the next run; execute/obstacle.h has
 * the places. A signal handler writes the note. The writer's entry is noted before it runs. A read
 * costs one store of a pointer. */
#ifndef RQ_STORE_CRASH_H
#define RQ_STORE_CRASH_H

#include <stdbool.h>
#include <stdint.h>

#include "execute/obstacle.h"
#include "store.pb-c.h"

/* Begins to watch. notes: NOTE_COUNT words; NULL: nothing is noted. A signal that has a handler
 * already (a sanitizer's) keeps it. */
void crash_watch(volatile uint64_t *notes);

/* Each thread that runs SQL calls this at its begin. It gives the signal handler a stack of its
 * own, for the case that the thread's stack has run full. */
void crash_thread_begin(obstacle_thread thread);

/* This thread applies entries of the named database with these notes from now on; NULL: it has ended that. A crash
 * then counts against that database's entry alone. */
void crash_writing(volatile uint64_t *notes);
/* The process is about to end, and only the entry of the database with these notes may be to blame. Any thread. */
void crash_excuse_others(const volatile uint64_t *culprit);

/* The query that this thread runs from now on; NULL: none. Borrowed until the next call. */
void crash_reading(const Rq__Request *query);

/* Whether this query has ended an earlier run, since the node was last stopped in an orderly way. */
bool crash_is_known(const volatile uint64_t *notes, const Rq__Request *query);

#endif
