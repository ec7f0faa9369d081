/* What all members must know before it may be in the log (hazard 30). An older build stops at an
 * entry that it doesn't know, or, worse, takes it for less than it is. Each node says its feature
 * level in HELLO. An entry is refused until all members have said that they know what it needs.
 * Both the node that is asked and the leader refuse it. What a member said last is on disk
 * (old_copies.h). It counts until the member says something else, or isn't a member any more.
 *
 * A member that this node has never met counts as new. Otherwise one member that is down would be
 * enough to refuse what all others know. If it is an older build, it stops at such an entry when it
 * comes back, and says so.
 *
 * Level 1: SQL. Level 2: loads, several clients' writes in one entry, transactions of a request's
 * own (BEGIN, SAVEPOINT). Level 3: SQL by the rules of version 0.2 (SQL_RULES_0_2),
 * transactions of several requests. Level 4: SQL by the rules of version 0.3 (SQL_RULES_0_3), notes of
 * sessions, vectors and ALTER COLUMN ... TO. Level 5: SQL, loads and undo by the rules of version 0.4
 * (SQL_RULES_0_4), switches of foreign keys, and chunks of loads that say who used their key. Level 6: SQL by the
 * rules of version 0.5 (SQL_RULES_0_5), and access control. */
#ifndef RQ_CONSENSUS_FEATURE_LEVEL_H
#define RQ_CONSENSUS_FEATURE_LEVEL_H

#include "node/consensus.h"

/* The level that an entry of this kind (record_kind) with this body needs. It may be higher than
 * necessary for SQL that only mentions BEGIN, as a trigger does. Allocates from arena, which the
 * caller resets. */
uint32_t feature_level_needed(uint8_t kind, rq_bytes body, rq_arena *arena);

/* Tells the driver the lowest level that any member has said, this node included
 * (driver_feature_level()). To be called when the members have changed, or when one of them has
 * said another level. */
void feature_level_update(consensus *c);

/* A member that isn't known to understand a witness among the members (level 4); NULL: all do. Here one that was
 * never met counts as old: it could not read the entry, and its vote would be missing. */
const member *feature_level_lacks_witness(const consensus *c, const membership *m);

/* Whether such an entry may be proposed now. Errors: RQ_EVERSION. */
rq_err feature_level_admit(const consensus *c, uint8_t kind, rq_bytes body);

/* Names the members that are in the way, for an answer. */
void feature_level_say_why(const consensus *c, char *text, size_t size);

#endif
