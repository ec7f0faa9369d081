/* The driver around the Raft core. It takes what came in during a turn of the loop, steps the core,
 * and says what is to be done. It holds everything that waits: proposals, reads, the store's
 * stream, recent records. It has no sockets, files, clocks or threads, and is given the time and
 * random numbers. So the simulator can run several drivers in one process. */
#ifndef RQ_CONSENSUS_CORE_DRIVER_H
#define RQ_CONSENSUS_CORE_DRIVER_H

#include "base/bytes.h"
#include "base/keyed_hash.h"
#include "base/rng.h"
#include "core/answers.h"
#include "core/applied_ranges.h"
#include "core/membership.h"
#include "core/reads.h"
#include "core/stream.h"
#include "left_out.h"
#include "raft/raft.h"
#include "record.h"
#include "share/quota.h"

enum {
        DRIVER_PENDING_COUNT_MAX = 20000,            /* proposals that aren't applied yet; the same number of reads */
        DRIVER_PENDING_BYTES_MAX = 64 * 1024 * 1024, /* bytes of them; a single one may be larger */
        /* With named databases, small requests may exceed that by a reserve. One database cannot fill it from three
         * nodes, since each node limits it to RESOURCE_PENDING_BYTES. */
        DRIVER_RESERVE_BYTES     = 48 * 1024 * 1024,
        DRIVER_SMALL_BYTES       = 4 * 1024 * 1024,
        DRIVER_TAIL_ENTRIES_MAX  = 32768,
        DRIVER_APPEND_ENTRIES_MAX = 4096,            /* in one append between members */
        DRIVER_APPEND_BYTES_MAX  = 1024 * 1024,      /* bytes of one append, or one entry */
};
_Static_assert(DRIVER_TAIL_ENTRIES_MAX > DRIVER_PENDING_COUNT_MAX, "what is taken in fits the core's tail");

typedef struct driver driver;

typedef struct driver_options {
        raft_id id;
        bool learner;              /* neither campaigns nor votes */
        bool witness;              /* it has no store, and takes no proposals */
        raft_term term;
        raft_id vote;
        raft_index commit;         /* the commit hint of the hard state */
        raft_index base_index;
        raft_term base_term;
        /* The membership that holds at base_index, encoded (core/membership.h), borrowed during the
         * call; empty: there is none. */
        rq_bytes base_membership;
        raft_index base_membership_index;
        /* Configuration entries up to this index count for nothing. Instead base_membership counts:
         * it is what they came to, or what a recovery put in their place. 0: each entry counts. */
        raft_index members_known;
        bool was_recovered;        /* the cluster continues a recovery or a backup, so its first entry is a jump */
        raft_index last_index;     /* the end of the recovered log */
        rq_uuid database_id;
        uint64_t clock_us;         /* the entry clock at last_index; 0: it begins anew, whatever there is */
        uint64_t random_seed;
        rq_hash_key seed_key; /* secret, so that the seed of one entry doesn't reveal those of others */
        uint64_t now_us;
        uint64_t heartbeat_us, election_us, lease_us, lease_min_us, disk_stall_us, quiet_us; /* see raft.h */
} driver_options;

typedef struct driver_proposal {
        request_origin from;
        uint64_t deadline_us;      /* UINT64_MAX: none */
        uint8_t kind;              /* record_kind */
        uint64_t step_budget;
} driver_proposal;

/* What a turn has brought, to be done in this order. Messages, appends, forwards, reads and answers
 * are fetched with driver_next_...(). They may be fetched before the persist, too. */
typedef struct driver_plan {
        bool persist;              /* the following is for the log writer: */
        bool hard;                 /* write term, vote and commit hint */
        raft_term term;
        raft_id vote;
        /* Write these entries (driver_entry_piece()), which replace the log from first on; first 0:
         * there are none. */
        raft_index first, last;
        raft_term previous_term;   /* of the entry before first */
        raft_persisted when_durable;
        bool committed;            /* the commit index has moved */
        bool state_changed;        /* role, term, leader or readiness */
        bool membership_changed;
        bool missed_jump;          /* a recovered cluster has begun without one, for its feature level */
} driver_plan;

/* Errors: RQ_ENOMEM, RQ_EINVAL, RQ_ECORRUPT (the membership). */
rq_err driver_new(const driver_options *options, driver **ret_driver);
driver *driver_free(driver *d);

/* Tells the recovered log, run by run, and then its configuration entries behind the base.
 * Errors: see raft_restore(), membership_decode(). */
rq_err driver_restore(driver *d, raft_term term, raft_index last, uint64_t uncommitted_bytes);
rq_err driver_restore_membership(driver *d, raft_index index, rq_bytes body);
rq_err driver_restore_left_out(driver *d, const left_outs *list); /* copied */
rq_err driver_restored(driver *d);

/* The functions below make notes for the next turn. */

/* Whether others may propose records of this kind. The other kinds are this service's own. */
bool driver_takes(uint8_t kind);

/* Takes a write, on any node. The leader's writes go to its log. Other nodes' writes go to the
 * leader; while there is none, they wait for one for a short time.
 * Errors: RQ_ENOTLEADER (there has been no leader for longer, or this is a witness), RQ_EFULL, RQ_ETOOBIG, RQ_ENOMEM,
 * RQ_ECANCELED (stopping): nothing has happened. Later failures come as answers. */
rq_err driver_propose(driver *d, const driver_proposal *proposal, rq_bytes body);
/* The text for the last RQ_EFULL of driver_propose() or driver_read(), until the next call. */
const char *driver_why_full(const driver *d);
void driver_summarize_shares(const driver *d, quota_summary *ret_writes, quota_summary *ret_bytes);

typedef enum driver_read_level {
        DRIVER_READ_WEAK,
        DRIVER_READ_LINEARIZABLE,
        DRIVER_READ_STRONG,
        DRIVER_READ_LOCAL
} driver_read_level;

/* Takes a read. A strong one gets an entry of the log as its index. A local one waits for min_index
 * only. Errors: as above. */
rq_err driver_read(driver *d, request_origin from, driver_read_level level, uint64_t deadline_us, raft_index min_index,
                   rq_bytes query);

/* Everything up to this persist is durable. */
void driver_persisted(driver *d, const raft_persisted *persisted);
void driver_storage_failed(driver *d);
void driver_gateway_gone(driver *d, uint32_t gateway);
void driver_stop(driver *d); /* takes nothing new from now on */
/* Answers proposals that wait for a leader, and all reads that aren't ready: nothing has happened. */
void driver_refuse_waiting(driver *d, answer_reason reason, const char *text);

/* The feature level that all members understand. It says by which rules new entries with SQL are
 * run (record.h). It is 1 at first. */
void driver_set_feature_level(driver *d, uint32_t level);
uint32_t driver_feature_level(const driver *d);
/* Witnesses don't count for that level, but they must be able to read a jump. While one cannot, none is made. */
void driver_forbid_jumps(driver *d, bool forbidden);
/* The highest feature level that a leader's writes have shown since the start; 0: none, or one below ACCESS_LEVEL. */
uint32_t driver_logged_level(const driver *d);
raft_index driver_members_known(const driver *d); /* as in driver_options */

/* Hands leadership over to this member; 0: to the best one. A follower asks its leader to do so,
 * and sees what comes of it. Errors: RQ_ENOTLEADER (no leader is known, or it is handing over
 * already), RQ_EINVAL. */
rq_err driver_transfer(driver *d, raft_id to);

/* Proposes other members, with names and addresses. If a joint membership is needed in between, the
 * driver makes it. Errors: RQ_ENOTLEADER, RQ_EBUSY, RQ_EINVAL, RQ_EFULL (see raft_step()),
 * RQ_ETOOBIG (old and new together), RQ_ENOMEM. */
rq_err driver_configure(driver *d, const membership *members);

/* Appends an entry without an effect, if this node leads and its log has room. */
void driver_append_barrier(driver *d);

/* --- an entry that nobody can apply: docs/internals/repair.md#poison-entries -------------------------- */

/* Whether this leader is certain that a member has never had the entry. That is so if the entry is
 * of the leader's own term, and was never sent to the member. */
bool driver_never_sent(const driver *d, raft_id to, raft_index index);

/* Proposes that no node applies this entry, which is committed. Errors: RQ_ENOTLEADER, RQ_ENOMEM,
 * RQ_EFULL, RQ_EEXIST (the log says so already), RQ_EINVAL (the entry isn't committed). */
rq_err driver_leave_out(driver *d, raft_index index, bool for_room);

/* The entries that no node applies, by what the log says, committed or not, as far as it isn't
 * compacted. Borrowed until the next turn or message. */
const left_outs *driver_left_out(const driver *d);

/* --- what clients may have seen: docs/internals/reads.md#horizon ------------------------------ */

/* The last entry that any store of this node, running or past, can have applied from this node's log and made visible.
 * store_bound: what the running store says of itself; UINT64_MAX: unknown. */
raft_index driver_visible_here(const driver *d, raft_index store_bound);

/* The last entry before the first one of the current term. The log must end with an entry of that term. */
raft_index driver_before_term(const driver *d);

/* On the leader: the last committed entry that this member can have received, unless a later leader has sent more. */
raft_index driver_sent_until(const driver *d, raft_id to);

/* --- the store ------------------------------------------------------------------- */

/* Errors: RQ_EDIVERGED (the store doesn't fit the log). */
rq_err driver_fetch(driver *d, const stream_fetch *fetch, const rq_uuid *stream_id);
rq_err driver_applied(driver *d, raft_index applied, raft_index checkpoint); /* RQ_EPROTO */
/* To be called before driver_applied(), if the store reports ranges. Errors: RQ_EPROTO. */
rq_err driver_applied_ranges(driver *d, raft_index applied, const applied_ranges *ranges);
void driver_store_gone(driver *d);

/* A snapshot that was sent to this member is installed up to index. The log goes on behind that. */
void driver_snapshot_done(driver *d, raft_id to, raft_index index);

/* Nothing more will be committed here, as far as anybody can know: answers as unknown what may be in the log. */
void driver_abandon(driver *d, const char *text);

/* Answers everybody who waits, because this driver is about to be freed, and the next one knows of nobody. What
 * certainly didn't happen is refused as by a service that stops, so that gateways ask the next one. text: for writes
 * that may be in the log. Answers are fetched as ever. Then the driver is of no use any more. */
void driver_end(driver *d, const char *text);

/* The log was dropped, up to and including index. */
void driver_compacted(driver *d, raft_index index);

/* --- members ---------------------------------------------------------------- */

/* Takes a member's message. records: those of an append. Each is checked here (format, checksum,
 * database, order of index and term). All is copied.
 * Errors: RQ_EPROTO, RQ_ECORRUPT: no correct member sends this, so close its link. RQ_ENOMEM,
 * RQ_EFULL: it is as if the message was lost. */
rq_err driver_receive(driver *d, const raft_message *message, rq_bytes records, uint64_t now_us);

void driver_set_replica(driver *d, raft_id id, bool is_replica, uint64_t interval_us); /* see raft_set_replica() */

/* The link of this member broke. refused: nobody listens at its address any more. */
void driver_peer_down(driver *d, raft_id id, bool refused);

/* The next message to send. False: there is none. */
bool driver_next_message(driver *d, raft_message *ret_message);

/* The next append for this member. It has the entries from first to last, but no more than
 * bytes_max (a single one may be larger). Send it with as many of them as fit, and then call
 * driver_append_sent(). */
typedef struct driver_append {
        raft_message message;      /* the caller sets append.count */
        raft_index first, last;    /* last below first: there are no entries */
        uint64_t bytes_max;
        bool in_memory;            /* driver_entry_piece() has first; else read the entries from disk */
} driver_append;
bool driver_next_append(const driver *d, raft_id to, driver_append *ret_append);
/* Ask before sending entries. True: the append would begin inside a jump, and the next one begins before it. */
bool driver_append_is_void(driver *d, const driver_append *a, const uint8_t *first_record);
/* count: of indexes. */
void driver_append_sent(driver *d, raft_id to, uint64_t count, uint64_t bytes, uint64_t now_us);

/* A proposal on its way from a follower to the leader. It is good for one term only (hazard 23).
 * seed becomes that of the record: random() uses it, and the follower recognises its entry by it. */
typedef struct driver_forward {
        raft_id to;                /* the leader; in driver_forwarded() the follower */
        raft_term term;
        uint64_t seed;
        uint8_t kind;
        uint64_t step_budget;
        rq_bytes body;             /* borrowed until the next call */
} driver_forward;
bool driver_next_forward(driver *d, driver_forward *ret_forward);
/* Without this call the forward is offered again later. */
void driver_forward_sent(driver *d, const driver_forward *forward);

/* The leader's side. Errors: RQ_ENOTLEADER (also for another term), RQ_EFULL, RQ_ENOSPC and the
 * like: nothing has happened, and the member is to be told so. */
rq_err driver_forwarded(driver *d, const driver_forward *forward);
/* The leader has refused a forward: nothing has happened. err: as above. After RQ_ENOTLEADER the
 * driver itself sends the proposal to the next leader. */
void driver_forward_refused(driver *d, raft_id from, raft_term term, uint64_t seed, rq_err err);

/* --- the turn --------------------------------------------------------------- */

/* Works through everything that was noted since the last turn. */
void driver_turn(driver *d, uint64_t now_us, uint64_t wall_us, driver_plan *ret_plan);

/* When a turn is due even without a note; UINT64_MAX: never. */
uint64_t driver_deadline_us(const driver *d);

/* The answers that are to be sent. The caller then sets their count to 0. */
answers *driver_answers(driver *d);

/* The next read whose index is known, for a store that is there. */
read_request *driver_next_read(const driver *d);
void driver_read_passed_on(driver *d, read_request *read);

/* The next message of the store's stream. With first > last it has no entries, and only tells the
 * commit index. */
typedef struct driver_batch {
        rq_uuid stream_id;
        raft_index first, last, previous;
        raft_term previous_term;
        raft_index commit;         /* 0: not known since the start */
        uint64_t bytes_max;
        bool in_memory;            /* driver_entry_piece() has first; else read the entries from disk */
} driver_batch;
bool driver_next_batch(const driver *d, driver_batch *ret_batch);
bool driver_batch_fits(driver *d, uint64_t bytes); /* false: send it later */
void driver_batch_sent(driver *d, uint64_t count, uint64_t bytes); /* count: of indexes */

/* Records in memory that lie behind each other, from first on, which must be held. They are
 * borrowed until the entries are durable and the next turn has come, even if they are replaced. */
rq_bytes driver_entry_piece(const driver *d, raft_index first, raft_index last, size_t bytes_max, raft_index *ret_last);

/* As many of these pieces as one message takes: up to bytes_max, or one piece that is larger.
 * Borrowed likewise. */
enum { DRIVER_PIECES_MAX = 64 };
typedef struct driver_pieces {
        rq_bytes v[DRIVER_PIECES_MAX];
        size_t count, bytes;
        uint32_t entry_count;
        uint64_t index_count; /* more than entry_count with a jump */
} driver_pieces;
void driver_entry_pieces(const driver *d, raft_index first, raft_index last, uint64_t bytes_max,
                         driver_pieces *ret_pieces);

/* Whether the store may answer weak reads without being told an index: this node leads, it is the
 * only member, and the store has applied all that anybody has heard of. */
bool driver_store_is_current(const driver *d);

const raft *driver_raft(const driver *d);
/* The one in use; NULL: there is none yet. ret_index may be NULL. */
const membership *driver_membership(const driver *d, raft_index *ret_index);
/* The members at index. NULL: they aren't known any more; *ret_index: from where on they are (0:
 * not at all). */
const membership *driver_membership_at(const driver *d, raft_index index, raft_index *ret_index);
/* While it does, proposals wait for the next leader: a witness gets no write that it could read. */
bool driver_witness_leads(const driver *d);

const stream *driver_stream(const driver *d);
uint64_t driver_clock_us(const driver *d);
uint32_t driver_pending_count(const driver *d); /* proposals that aren't applied yet */
uint32_t driver_read_count(const driver *d);
uint64_t driver_staged_bytes(const driver *d);
/* Records that are held in memory, including replaced ones that the log writer still uses. */
uint64_t driver_memory_bytes(const driver *d);

#endif
