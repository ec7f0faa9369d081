/* What the store does when its databases don't match the log or the other nodes. */
#ifndef RQ_STORE_REPAIR_H
#define RQ_STORE_REPAIR_H

#include "state/store.h"

/* Consensus says that this database isn't that of its log. Nothing is served until consensus sends
 * entries. reason: copied. */
void store_misfit(store *s, rq_bytes reason);
/* The outcomes of a majority differ from ours: the database is to be kept aside. */
void store_set_aside(store *s, uint64_t index, uint64_t own_hash, uint64_t majority_hash);
/* Another node's database, as of index or later, is to replace ours. reason: copied. */
void store_reseed(store *s, uint64_t index, rq_bytes reason);

/* The database differs once more: nothing is served until an operator has looked. */
void store_serve_nothing(store *s);

/* Reads whether another node's snapshot is wanted. That request ends once all databases have reached its index. */
void store_read_wanted(store *s);

/* Databases may be ahead of the floor, and so of the log. After a forced recovery the log may continue with other
 * entries than they have. True: these records do, and a snapshot was requested instead. */
bool store_rejects_records(store *s, rq_bytes records);

/* To be called about each second, before router_tick(): continues repairs, and deletes quarantined files that
 * `history forget` or their age covers. */
void store_tend_repairs(const store *s);

#endif
