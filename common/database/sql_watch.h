/* Interrupts SQL within one instruction of SQLite's virtual machine, where the progress handler isn't called: in
 * functions, virtual tables and the parser (packaging/sqlite/28-watch.patch). It doesn't change the count of steps. */
#ifndef RQ_DATABASE_SQL_WATCH_H
#define RQ_DATABASE_SQL_WATCH_H

/* From now on the calling thread's SQL calls stops() after each 0.1 ms or so of such work. Once that returns nonzero,
 * every statement of the thread fails with SQLITE_INTERRUPT, until the next call. NULL ends the watch.
 * Never watch a replicated write: each node would stop elsewhere. */
extern void rq_sqlite_watch(int (*stops)(void *arg), void *arg);

/* For a loop in an SQL function or virtual table. work: since the last call, in units of a few nanoseconds. Nonzero:
 * return at once, with any result, since SQLite discards it. */
extern int rq_sqlite_stops(unsigned work);

#endif
