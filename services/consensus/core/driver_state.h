/* Private: the state that the driver's files share. */
#ifndef RQ_CONSENSUS_CORE_DRIVER_STATE_H
#define RQ_CONSENSUS_CORE_DRIVER_STATE_H

#include "core/driver.h"
#include "core/entries.h"
#include "core/membership_history.h"
#include "core/proposals.h"

enum {
        /* Messages that aren't fetched yet; what comes beyond that is lost, as on a link. */
        DRIVER_MESSAGES_MAX    = 1024,
        DRIVER_WINDOW_MESSAGES = 64,   /* appends on their way to one member */
        DRIVER_WINDOW_BYTES    = 8 * 1024 * 1024,
        DRIVER_WAIT_ELECTIONS  = 3,    /* how many election timeouts something waits for a leader */
        DRIVER_WITNESS_WAITS   = 10,   /* so many times longer while a witness leads: it completes the next leader */
        DRIVER_SLOW_BYTE_US    = 250,  /* 32 kbit/s: a forward that takes longer is in doubt, even on an intact link */
        DRIVER_RETRY_US        = 1000, /* between two tries of something that failed for lack of memory */
        DRIVER_STAGED_MAX      = DRIVER_PENDING_COUNT_MAX + 3,
};

/* What is to become an entry in this turn. The bodies are in `entries`. */
typedef struct staged {
        proposal *own;         /* NULL: it is a member's proposal */
        raft_id from;
        uint64_t seed, step_budget;
        uint8_t kind;
} staged;

struct driver {
        raft *raft;            /* lies in raft_memory */
        void *raft_memory;
        raft_run *runs;
        raft_output out;       /* of this turn, and of the messages since the last one */
        entries *entries;
        proposals *proposals;
        reads reads;
        stream stream;
        answers answers;
        membership_history members;
        left_outs left_out;    /* what the entries of the log say */
        raft_term sent_term;   /* the term in which this node, as leader, has sent the members ... */
        struct { raft_id id; raft_index last; } sent[RAFT_MEMBERS_MAX]; /* ... entries up to these */
        raft_id id;
        rq_uuid database_id;
        uint32_t logged_level;
        uint32_t feature_level;    /* the one that all members know */
        uint64_t clock_us;     /* entry clock of the last entry; 0: the next one begins anew */
        rq_rng rng;
        rq_hash_key seed_key;
        uint64_t spare_seed; /* 0: none */
        bool stopping, witness;
        bool jumps_forbidden;
        bool was_recovered;    /* as in driver_options */

        uint64_t now_us;
        uint64_t turn_us, wall_us; /* monotonic and wall clock of the last turn */
        uint64_t heartbeat_us, election_us;
        bool has_leader;
        uint64_t no_leader_since_us;
        uint64_t forward_after_us;  /* the leader has refused a forward: it isn't sent another one sooner */
        raft_term forward_term;     /* that holds while it leads this term */
        uint64_t doubted_us;        /* when we last asked what became of forwards */
        bool link_broke;            /* to the leader, after the last forward was sent */
        uint64_t read_after_us;     /* no round is asked for sooner */
        raft_term read_term;        /* the term of the last round that was asked for */
        raft_index appliable;       /* how far appliable entries were worked through */
        raft_index fed;             /* no store of this node has been given a later entry */
        raft_index fed_before;      /* the same, before the current stream was opened */
        bool is_alone;              /* the only member, with the same store since */
        raft_index recovered_last;
        raft_index members_known;   /* configuration entries up to it are known only by what they came to together */

        /* Room that is made before a step, for what the core may append itself. */
        membership *spare;
        rq_buf body;
        const membership *proposed; /* set during driver_configure() */

        raft_message messages[DRIVER_MESSAGES_MAX];
        uint32_t message_head, message_tail; /* they only count up; the place is the remainder */

        /* Notes of this turn. */
        bool has_persisted, has_failed;
        bool missed_jump;      /* as in driver_plan */
        raft_persisted persisted;
        raft_index compacted;
        uint64_t staged_bytes;
        char refusal[QUOTA_REFUSAL_BYTES];    /* driver_why_full(); empty: no share was the cause */
        staged staged[DRIVER_STAGED_MAX];
        raft_entry events[DRIVER_STAGED_MAX]; /* for the step at hand */
};

_Static_assert((int) DRIVER_STAGED_MAX >= (int) DRIVER_APPEND_ENTRIES_MAX, "an append fits a step");

/* Steps the core at now_us. Takes care of what the output doesn't accumulate: messages; the core's
 * own entries (except in a step of PROPOSE, where they come behind the proposals); what was staged,
 * if this node doesn't lead any more. runs: how many terms the event may begin, beside the core's
 * own.
 * Errors: RQ_ENOMEM (nothing was stepped), those of raft_step(). */
rq_err driver_step(driver *d, const raft_event *event, uint32_t runs);

/* Errors: RQ_ENOMEM. */
rq_err driver_make_room_for_runs(driver *d, uint32_t runs);

/* The commit index to tell a member that has the log up to `known`. */
raft_index driver_commit_for(const driver *d, raft_index commit, raft_index known);

/* The last entry, up to last, that the store may have now. */
raft_index driver_feed_limit(const driver *d, raft_index last);

/* Notes that entries with so many more indexes are on their way to a member. */
void driver_note_sent(driver *d, raft_id to, uint64_t count);

/* Looks whether the entry that was appended to the own log at index is a control record. */
void driver_note_control(driver *d, raft_index index);

/* Looks whether the no-op that was appended at index has begun a recovered cluster, in place of a jump. */
void driver_note_no_op(driver *d, raft_index index);

/* Sets the time, which never goes back. */
void driver_set_now(driver *d, uint64_t now_us);

/* Sets the wall clock as of now_us. */
void driver_set_wall(driver *d, uint64_t wall_us);
/* Whether the log has been idle for so long that the time would soon look like a jump, or already does. */
bool driver_clock_needs_entry(const driver *d);
/* Whether proposals can go to this node's log now. */
bool driver_can_append(const driver *d);
/* Whether one more body of so many bytes fits the limit on uncommitted entries. */
bool driver_has_room(const driver *d, size_t body_bytes);

/* How far a request of this size may fill a queue. */
static inline uint64_t driver_bytes_max(const driver *d, size_t bytes) {
        return DRIVER_PENDING_BYTES_MAX +
               (d->stream.has_databases && bytes <= DRIVER_SMALL_BYTES ? (uint64_t) DRIVER_RESERVE_BYTES : 0);
}

/* Puts a body behind the staged ones. what->own is NULL for a member's. Errors: RQ_ENOMEM,
 * RQ_EFULL. */
rq_err driver_stage(driver *d, const staged *what, rq_bytes body);
/* Makes entries of what is staged. */
void driver_append_staged(driver *d);

uint64_t driver_new_seed(driver *d);

#endif
