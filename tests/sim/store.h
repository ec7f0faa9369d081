/* A model of rq-store: applies committed batches in order as proto/README.md
 * says, checkpoints, falls back to what survives, serves reads at an index. */
#ifndef RQ_SIM_STORE_H
#define RQ_SIM_STORE_H

#include "core/driver.h"
#include "outcome_marks.h"
#include "events.h"
#include "ipc/ipc_frame.h"

typedef struct world world;
typedef struct sim_node sim_node;

enum { STORE_REGISTERS = 4, STORE_OUT_MAX = 8, STORE_LEFT_OUT_MAX = 256, STORE_NAMED = 2 };
#define STORE_ODD_VALUE (UINT64_C(1) << 63) /* in a register: what this node alone has there */

typedef struct store_state {
        raft_index applied;
        raft_term term;
        uint64_t digest;         /* chain of all applied entries */
        uint64_t clock_us;
        uint64_t registers[STORE_REGISTERS]; /* request that wrote it last, 0: none */
        uint64_t outcomes;       /* running hash of what entries came to */
        bool outcomes_differ, odd; /* from the others'; some entry has come to something else here */
        uint64_t corruption;     /* not 0: rows have changed by themselves, which no write repairs */
        rq_uuid database_id;
} store_state;

/* An image that is sent. */
typedef struct store_out {
        uint64_t session;        /* 0: free */
        raft_index min_index;
        bool open, pumping;
        store_state image;
        uint64_t bytes, next, until;
} store_out;

/* One that comes in. */
typedef struct store_in {
        bool on, staged, committing, forward_only;
        uint64_t session, bytes, offset, sum;
        rq_uuid disk_id;
        store_state image;
} store_in;

/* A read that waits for its index. */
typedef struct store_read {
        uint64_t request;
        raft_index index;
        uint64_t link_number;    /* of the link that it came over */
        uint64_t number;         /* in the order of arrival */
} store_read;

/* A named database, as far as the read horizon depends on it: which of its entries are visible. It has a writer of its
 * own, so it may be ahead of store.now, which is the position of the slowest database. */
typedef struct store_named {
        raft_index applied;
        rq_buf queue;            /* its entries that aren't applied, each with the time at which it will be */
} store_named;

/* A frame on the link between store and consensus. */
typedef struct store_frame {
        ipc_type type;
        uint64_t request_id;
        size_t body_bytes, payload_bytes;
        uint8_t data[];
} store_frame;

store_frame *store_frame_new(const ipc_frame *frame); /* a copy, for free() */
ipc_frame store_frame_open(const store_frame *f);

typedef struct store_link {
        uint64_t number;                     /* frames of an earlier link are lost */
        uint64_t to_store_us, from_store_us; /* when the last frame arrives */
        /* Each FETCH has a serial number. A stream counts if it began after consensus had handled the latest one. */
        uint64_t fetch_sent, fetch_handled, fetch_of_stream;
        rq_uuid stream_id;
} store_link;

/* The named database of repair mode (repairs.h). Its rows are store_state.corruption. */
typedef struct store_tenant {
        bool is_stopped;         /* these three survive the machine */
        raft_id source;          /* as in RepairedCopy; 0: it is no unconfirmed copy */
        raft_index index;
        raft_id peers[8];        /* RELAY_PEERS */
        unsigned peer_count;
} store_tenant;

typedef struct store {
        store_state now;         /* also survives the process: the runtime folder */
        store_state checkpoint;  /* survives the machine */
        bool up;
        uint64_t incarnation;
        store_link link;
        bool asked;              /* FETCH is out */
        raft_index marks_told;
        uint64_t busy_until_us;
        rq_buf reads;            /* store_read: wait for their index */
        uint64_t read_count;
        store_named named[STORE_NAMED];
        store_tenant tenant;
        store_out out[STORE_OUT_MAX];
        store_in in;
        raft_index told_before; /* as far as it was when the database was lost, if it was: results up to it were told */
        bool reopening;          /* it has another database since just now */
        bool may_misfit;         /* it was replaced, or lost: its log may not fit it for a while */
        raft_index tried;        /* the entry that ended the process last, so often; survives the process */
        unsigned tries;
        raft_index stuck;        /* never tried again; survives the machine; 0: none */
        raft_index wanted;       /* another node's database, as of this entry; survives the machine */
        bool stopped;            /* before `stuck`: what comes of this stream is dropped */
        raft_index left_out[STORE_LEFT_OUT_MAX]; /* as consensus has said, of this link */
        unsigned left_out_count;
        outcome_marks marks, digests; /* of this process */
        bool cured;              /* what made entries come to something else is gone */
} store;

void store_done(store *s);
void store_start(world *w, sim_node *n);
void store_die(world *w, sim_node *n, bool machine);
/* The link to consensus is there (again). */
void store_linked(world *w, sim_node *n);

/* Called as consensus sends the frame. False: it is to arrive by store_on_frame(). */
bool store_take_at_once(world *w, sim_node *n, const ipc_frame *frame);
/* Its process ends, and the next one asks for another node's database. */
void store_rebuild(world *w, sim_node *n);

/* Snapshots (store_snapshots.c). */
void store_on_frame(world *w, sim_node *n, const event *e);
void store_on_pump(world *w, sim_node *n, const event *e);
void store_on_swap(world *w, sim_node *n, const event *e);
void store_on_reopened(world *w, sim_node *n, const event *e);
void store_give_up_if_beyond(sim_node *n);
void store_consensus_down(sim_node *n);
void store_fetch_again(world *w, sim_node *n); /* after it was replaced */
/* All of its files are gone, and its process has ended. wanted: another node's database, as of this entry; 0: the log
 * will do. */
void store_lose(world *w, sim_node *n, raft_index wanted, const char *note);
void store_wipe(world *w, sim_node *n);

/* What entries come to (store_outcomes.c). write: NULL for all else. */
typedef struct request_body request_body;
void store_come_to(world *w, sim_node *n, const record_header *header, const request_body *write);
void store_set_aside(world *w, sim_node *n, raft_index index, uint64_t own, uint64_t majority);
void store_digest(world *w, sim_node *n, raft_index index, uint64_t database, rq_bytes entry);
void store_report(world *w, sim_node *n); /* APPLIED */
bool store_differs(const world *w, const store_state *s); /* from what the log says */
bool store_has_odd_value(const store_state *s);

/* Long writes, and the read horizon (store_horizon.c). */
uint64_t store_long_write_us(world *w, const sim_node *n, rq_bytes records);
void store_request_horizon(world *w, sim_node *n);
void store_on_horizon(world *w, sim_node *n, uint64_t token, rq_bytes packed);
void store_on_visible(world *w, sim_node *n, uint64_t token, rq_bytes packed);
void store_route(world *w, sim_node *n, rq_bytes records);
void store_close_named(world *w, sim_node *n); /* the process ends */
/* The last entry of each named database that any store has made visible so far. */
void store_named_floors(world *w, raft_index ret_floors[static STORE_NAMED]);
void store_serve_reads(world *w, sim_node *n);

/* Of a frame. */
void store_leave_out(world *w, sim_node *n, const uint64_t *indexes, size_t count);
void store_reseed(world *w, sim_node *n, raft_index index);

void store_on_batch(world *w, sim_node *n, const event *e);
void store_on_read(world *w, sim_node *n, const event *e);

/* The body of a record, and a query. */
enum { REQUEST_BYTES = 24 };
struct request_body { uint64_t number; uint32_t node, gateway, place; }; /* gateway: who waits for the result */
void request_encode(uint8_t out[static REQUEST_BYTES], const request_body *body);
bool request_decode(rq_bytes bytes, request_body *ret_body);
uint64_t record_chain(uint64_t chain, const uint8_t *record);

#endif
