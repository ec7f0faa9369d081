/* The Raft core: a pure state machine. An event goes in, effects come out as
 * data; the clock is a field of the event. No I/O, no threads, no callbacks, no
 * allocation, no payloads: it knows terms, indexes and byte counts.
 *
 * Order of effects (thesis 3.8, hazard 35): a promise leaves after
 * the persist that covers it. The core waits itself: votes granted and entries
 * accepted are answered in the step of the RAFT_EV_PERSISTED that confirms them,
 * so every message of an output may be sent at once.
 *
 * Sources: Ongaro's thesis (sections in the files), etcd's raft for pre-vote with
 * check-quorum and for progress. docs/internals/raft.md says what is implemented, what deliberately
 * isn't, and which known bugs must not happen. */
#ifndef RQ_CONSENSUS_RAFT_H
#define RQ_CONSENSUS_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"
#include "raft/raft_message.h"
#include "raft/raft_trail.h"
#include "raft/raft_types.h"

typedef struct raft raft;

typedef struct raft_options {
        raft_id id;
        bool learner;                /* hazard 25: never campaigns, never votes, whatever the configuration says */
        bool witness;                /* this node has no database: it leads only to pass its log on */
        raft_term term;              /* hard state: term, vote, what was known to be committed */
        raft_id vote;
        raft_index commit;
        raft_index base_index;       /* the entry before the first one in the log */
        raft_term base_term;
        uint64_t uncommitted_bytes_max;
        uint32_t tail_entries_max;   /* power of two; a leader takes no proposal beyond so many uncommitted entries */

        uint64_t now_us;             /* monotonic, as in events */
        uint64_t random_seed;
        uint64_t read_round_first;   /* random, above 0: rounds of this run are told apart from those of earlier ones */
        uint64_t heartbeat_us;       /* between two heartbeats of a leader */
        /* How long a follower waits in silence before it campaigns: drawn from [election_us, 2
         * election_us) for each campaign. It is also the time of check-quorum, and how long a vote
         * is refused after hearing a leader. */
        uint64_t election_us;
        /* The longest lease that this node asks for or grants (raft_read.c). It is below election_us by the clocks'
         * drift. 0: no lease reads. */
        uint64_t lease_us;
        uint64_t lease_min_us;       /* the shortest that it asks for; 0: always lease_us */
        /* A persist that takes longer costs leadership and forbids campaigns, unless this node is
         * alone. */
        uint64_t disk_stall_us;
        uint64_t quiet_us;           /* while all full voters keep up, a witness gets entries once in this time */
        uint32_t window_messages;    /* appends in flight to one member */
        uint64_t window_bytes;       /* likewise, or one append. To a witness: append_bytes */
        uint64_t append_bytes;       /* of one append, or one entry */
} raft_options;

/* What a persist confirms when it is durable. index counts only while the log
 * was last accepted under accepted_term: an old fsync can't vouch for another
 * suffix at the same indexes. */
typedef struct raft_persisted {
        raft_term accepted_term;
        raft_index index;
        raft_term hard_term;
        raft_id hard_vote;
} raft_persisted;

/* An entry of an append, or one to propose. */
typedef struct raft_entry {
        raft_term term;                          /* RAFT_EV_PROPOSE: ignored */
        uint32_t bytes;
        const raft_configuration *configuration; /* NULL unless it is one; copied */
        uint64_t skipped;                        /* unused indexes before it, which it takes along with its own */
} raft_entry;

typedef enum raft_event_type {
        RAFT_EV_TICK,          /* time has passed */
        RAFT_EV_MESSAGE,       /* from a member; its entries beside it */
        RAFT_EV_PROPOSE,       /* entries to append */
        RAFT_EV_PERSISTED,     /* everything asked for up to this persist is durable */
        RAFT_EV_FAILED,        /* storage failed: it will never be durable */
        RAFT_EV_READ,          /* reads want an index */
        RAFT_EV_COMPACTED,     /* entries up to index were dropped from the log */
        RAFT_EV_PEER_DOWN,     /* its link broke: what was on its way is lost */
        RAFT_EV_COMMIT_WANTED, /* the peer waits for index to be committed: tell it at once */
        RAFT_EV_TRANSFER,  /* hand leadership over to peer; 0: to the best follower. A follower asks its leader to */
        RAFT_EV_CONFIGURE, /* propose a configuration; goes through a joint one if more than one voter differs */
        RAFT_EV_SNAPSHOT_DONE, /* the snapshot sent to peer is installed up to index; 0: it failed */
        RAFT_EV_INSTALLED,     /* our own state is durable at a snapshot's index: the log begins behind it */
} raft_event_type;

typedef struct raft_event {
        raft_event_type type;
        uint64_t now_us;
        union {
                struct { const raft_message *message; const raft_entry *entries; } message; /* append.count entries */
                struct { const raft_entry *entries; uint32_t count; } propose;
                struct { bool weak; } read;
                raft_persisted persisted;
                raft_index compacted_index;
                struct {
                        raft_id id;
                        raft_index index;
                        bool refused;
                } peer; /* PEER_DOWN (refused: its address rejects connections,
                         * so its process is probably gone), COMMIT_WANTED, TRANSFER,
                         * SNAPSHOT_DONE */
                const raft_configuration *configure;
                struct {
                        raft_index index; raft_term term;
                        const raft_configuration *configuration; raft_index configuration_index;
                } installed;
        };
} raft_event;

enum { RAFT_STEP_MESSAGES_MAX = 2 * RAFT_MEMBERS_MAX + 2 };

/* Effects of one or several steps. Messages and entries are those of the last
 * step only: take them before the next; raft_step() clears them. The others
 * accumulate until raft_output_reset(). */
typedef struct raft_output {
        raft_message messages[RAFT_STEP_MESSAGES_MAX];
        uint32_t message_count;
        raft_index accepted_first; /* MESSAGE: entries from here on were taken, replacing what was there; 0: none; */
        uint32_t accepted_skip;    /* they begin behind so many of the event's entries, and reach to the last one */
        raft_index appended_index;             /* 0, or an entry that the core itself has appended, of ... */
        raft_term appended_term;
        /* NULL: the no-op of a term. Else a configuration, borrowed until the next step. */
        const raft_configuration *appended_configuration;
        raft_index proposed_first;             /* PROPOSE: first index of the entries that were taken, */
        uint32_t proposed_count;               /* which are the first so many of the event */
        uint64_t read_round;                   /* READ: the round to wait for; 0: ready at once, at ... */
        raft_index read_index;                 /* ... this index (a lease holds) */

        struct {
                bool wanted;
                bool hard;                     /* write term and vote */
                raft_term term;
                raft_id vote;
                /* Entries to write, replacing what is there from first on; first 0: none. last
                 * below first: only cut. */
                raft_index first, last;
                raft_persisted when_durable;   /* what to say in RAFT_EV_PERSISTED */
        } persist;
        raft_index commit;                     /* 0, or how far the log is committed now */
        uint64_t reads_ready_round;            /* rounds up to it may read at ... */
        raft_index reads_ready_index;          /* ... this index */
        uint64_t reads_failed_round;           /* rounds up to it are refused: another leader, or none */
        bool state_changed;                    /* role, term, leader, readiness */
        bool configuration_changed;
} raft_output;

/* Bytes that raft_init() needs for these options. */
size_t raft_bytes(const raft_options *options);

/* memory: raft_bytes(), aligned as for malloc. runs: see raft_trail.h; it stays
 * the caller's and must outlive the raft. configuration: that holds at
 * base_index, of the entry configuration_index (NULL, 0: none yet, the node waits
 * for one). Recovered entries follow by raft_restore(), then steps.
 * Errors: RQ_EINVAL (sizes, times, a configuration that isn't one, a commit
 * index or term that can't be). */
rq_err raft_init(void *memory, const raft_options *options, const raft_configuration *configuration,
                 raft_index configuration_index, raft_run *runs, uint32_t run_capacity, raft **ret_raft);

/* The recovered log, run by run; then its configurations, in order.
 * Errors: those of raft_trail_restore(); RQ_ECORRUPT: entries of a term that
 * the hard state has never reached, or an index above RAFT_NUMBER_MAX. */
rq_err raft_restore(raft *r, raft_term term, raft_index last, uint64_t uncommitted_bytes);
rq_err raft_restore_configuration(raft *r, raft_index index, const raft_configuration *configuration);

/* Must be called when recovery is complete. Errors: RQ_ECORRUPT: the log ends
 * below what was known to be committed, or the recovered state breaks an invariant. */
rq_err raft_restored(raft *r);

/* On an error nothing has changed but the clock.
 * Errors: RQ_ENOTLEADER (PROPOSE, TRANSFER, CONFIGURE: not the leader, or handing
 * over; READ: no leader known), RQ_EFULL (PROPOSE: not even the first entry fits
 * the limits; CONFIGURE), RQ_EBUSY (CONFIGURE: a change is under way, or no entry
 * of this term is committed yet, or beside a witness no full voter would have the log),
 * RQ_EINVAL (COMPACTED above commit; a
 * configuration that isn't one, or a voter that would become a learner together with
 * other changes; TRANSFER to who can't lead; INSTALLED that contradicts what is
 * committed), RQ_EPROTO (MESSAGE: what no correct member sends; it is ignored).
 * An append for which there is no room (tail, runs, configurations) is RQ_OK and as
 * if it was lost: accepted_first stays 0. */
rq_err raft_step(raft *r, const raft_event *event, raft_output *out);
void raft_output_reset(raft_output *out);

/* When the next TICK is due: 0 at once, UINT64_MAX never. */
uint64_t raft_deadline_us(const raft *r);

/* Appends are fetched, so that what is sent follows the links' room. Whether
 * there is one for this member now: message is complete but for append.count,
 * which may be up to *ret_count_max (0: only the commit index or a probe).
 * bytes_max: of its entries, one may be larger. Stays until raft_append_sent(). */
bool raft_next_append(const raft *r, raft_id to, raft_message *ret_message, uint32_t *ret_count_max,
                      uint64_t *ret_bytes_max);
/* It is on its way, with entries that take so many indexes. */
void raft_append_sent(raft *r, raft_id to, uint64_t count, uint64_t bytes, uint64_t now_us);

/* Call this instead of sending an append that would begin among the indexes that an entry skips. previous: the index
 * of the entry before that one. The core knows no gaps, so its guess after a rejection can fall into one. */
void raft_probe_after(raft *r, raft_id to, raft_index previous);

/* If this node becomes the leader, the first entry of its term skips so many indexes. */
void raft_set_first_skipped(raft *r, uint64_t skipped);

/* A learner that is to stay one needs less contact (raft_pace.c). interval_us: the time that it wants between idle
 * heartbeats; 0: the usual. The leader forgets this when the link breaks, so say it with each reply. */
void raft_set_replica(raft *r, raft_id id, bool is_replica, uint64_t interval_us);

/* Room for runs that one step may need; below it the driver gives more. An append
 * needs one for each term that begins in it, beside these. */
enum { RAFT_RUNS_PER_STEP = 2 };
uint32_t raft_run_room(const raft *r);
raft_run *raft_give_runs(raft *r, raft_run *memory, uint32_t capacity);

raft_role raft_role_of(const raft *r);
raft_term raft_term_of(const raft *r);
raft_id raft_vote_of(const raft *r);
raft_id raft_leader_of(const raft *r);      /* 0: none known */
raft_index raft_commit_of(const raft *r);
raft_index raft_durable_of(const raft *r);
raft_index raft_appliable_of(const raft *r); /* min(commit, durable): what the state machine may see */
const raft_trail *raft_trail_of(const raft *r); /* borrowed until the next step */

/* The one in use: the latest in the log, committed or not. */
const raft_configuration *raft_configuration_of(const raft *r, raft_index *ret_index); /* NULL: none */
bool raft_is_voter(const raft *r);

/* Leader's view of a member, for status and for who sends snapshots. */
typedef enum raft_progress_state { RAFT_PROBE, RAFT_STREAM, RAFT_SNAPSHOT } raft_progress_state;
typedef struct raft_progress_view {
        raft_progress_state state;
        raft_index match, next;
        /* Since when it is silent in this term; 0: it was never heard. A learner isn't silent until its next reply is
         * due, so one limit fits all members, whatever their pace and distance. */
        uint64_t contact_us;
        uint64_t round_trip_us;    /* of heartbeats, with all queues on the way; 0: not measured yet */
        uint64_t since_us;         /* since when this node leads it */
        uint32_t in_flight_messages;
        uint64_t in_flight_bytes;
} raft_progress_view;
/* False: this node isn't leading, or there is no such member. */
bool raft_progress_of(const raft *r, raft_id id, raft_progress_view *ret_view);

/* Whether the commit index is known to be current since the start: an entry of
 * the leader's own term is committed (thesis 6.4). */
bool raft_commit_is_current(const raft *r);
/* Whether it was at some time since the start, here or at the leader that told
 * us: what is committed stays so. */
bool raft_commit_is_known(const raft *r);
/* How old the commit index may be: a leader: since the sending of the last round that
 * a majority has confirmed; a follower: since it was told by its leader. 0: never in this term. */
uint64_t raft_contact_us(const raft *r);
/* Whether that is recent, by the election timeout and a learner's pace. */
bool raft_hears_leader(const raft *r, uint64_t now_us);
/* What a follower adds to a timeout for a response of its leader. */
uint64_t raft_round_trip_allowance_us(const raft *r);

/* All that a leader knew to be committed when it sent its last heartbeat, and when that arrived. This node may lack
 * those entries. On a leader: its commit index and raft_contact_us(). at_us 0: no leader has said so in this run. */
typedef struct raft_announcement { raft_index commit; uint64_t at_us; } raft_announcement;
raft_announcement raft_announcement_of(const raft *r);

bool raft_storage_failed(const raft *r);
bool raft_transfer_is_under_way(const raft *r);

#endif
