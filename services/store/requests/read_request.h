/* What the files behind reads.h share. Nobody else includes it. */
#ifndef RQ_STORE_READ_REQUEST_H
#define RQ_STORE_READ_REQUEST_H

#include "arena.h"
#include "core/wait_applied.h"
#include "log/log.h"
#include "loop/background.h"
#include "read/read_job.h"
#include "registry/archive_source.h"
#include "request.h"
#include "requests/messages.h"
#include "requests/reads.h"

#define READ_STOPPING_TEXT "this node is stopping"
#define READ_REPLACED_TEXT "the database was replaced while this read ran, try again"

/* Mirrors' jobs at a time, on this node. One database gets half of each. */
enum { MIRROR_UPDATES_MAX = 4, MIRROR_CHUNKS_MAX = 2, MIRROR_WHOLES_MAX = 8 };
enum { WATCH_WORDS = 64 };

typedef enum mirror_lane { LANE_UPDATE, LANE_CHUNK, LANE_WHOLE, MIRROR_LANES } mirror_lane;

/* What a read waits for, in this order. */
typedef enum read_wait {
        WAIT_GATE,       /* until the gate's index is known */
        WAIT_ROUTER,     /* until the router has reached its index */
        WAIT_EVERYWHERE, /* until all databases have */
        WAIT_CHANGE,     /* a mirror that is current: until its database has applied an entry of its own */
        WAIT_LANE,       /* a mirror: until its lane has a place. Each lane has a list */
        WAIT_LAST_LANE = WAIT_LANE + MIRROR_LANES - 1,
        WAIT_DATABASE,   /* until its use has news */
        WAIT_SURVEY,     /* a check of the node's readiness: until another database has caught up */
        READ_WAITS,
} read_wait;

/* Zeros for other reads. */
typedef struct mirror_read {
        bool waits;            /* while its database is as at this index: */
        uint64_t index;
        uint64_t source;       /* and has the source that it had when the wait began */
        bool has_lane, has_turn;
        mirror_lane lane;
        uint64_t needed_index; /* in its lane: a response of an earlier state may be stale */
} mirror_read;

typedef struct read_request {
        request base;
        wait_item wait;
        read_job job;
        database_use use;
        archive_source *archive;  /* of an archive that has begun: the request runs once for each of its databases */
        rq_list archive_node;
        uint64_t timeout_us;      /* for each of those */
        reads *reads;
        rq_arena *arena;
        struct large_query *decoding; /* has the arena meanwhile; NULL: none */
        uint64_t database, index; /* that it waits for */
        uint64_t survey_index;    /* the other databases are to catch up with it; 0: they don't matter */
        bool in_pool, behind_gate;
        bool asks_router;         /* it concerns more than the default database */
        bool knows_horizon;       /* its index is as low as the read horizon allows */
        bool ordered;             /* consensus has said what it is to see */
        uint64_t number;
        Rq__Request__Wait waits_for;
        mirror_read mirror;
        struct read_request *next_spare;
} read_request;

struct reads {
        rq_log_limit limit_deadly;
        read_pool *pool;
        rq_background *decoder;
        rq_wake wake;
        rq_timer deadlines, tend;
        rq_task turn_end;
        uint64_t turn_us;            /* what reads have taken of this turn */
        bool tending, stopping;
        const char *refusal;         /* why no read is served; NULL: they are served */
        uint32_t running;            /* the number of reads at the pool */
        registry *registry;
        const database *main;
        router *router;
        rq_list archives;

        uint64_t last_number;
        reads_wait_handler *on_wait;
        void *on_wait_arg;
        bool disk_full;
        wait_applied waits[READ_WAITS];
        bool gate_known, alone;
        uint64_t gate_index, alone_at_us;

        struct {
                uint64_t watched[WATCH_WORDS]; /* a bit for each database that mirrors wait for. Some share one */
                bool has_news;                 /* one of them has applied something */
                const read_request *running[MIRROR_LANES][MIRROR_WHOLES_MAX];
                rq_timer admit;
        } mirrors;

        rq_histogram took;           /* reads, from their arrival to the end of their answer */
        read_request *spares;
        uint32_t spare_count;
        reads_stats stats;
};

static inline bool read_exports_archive(const Rq__Request *query) {
        return request_export_content(query) == RQ__EXPORT__CONTENT_ARCHIVE;
}

/* reads.c */
bool read_has_stale_rights(const reads *r, const Rq__Request *query);
void read_run(reads *r, read_request *q);
void read_free(reads *r, read_request *q);

/* read_waits.c */
rq_err reads_init_waits(reads *r, rq_loop *loop); /* Errors: RQ_ENOMEM. */
/* Runs it, refuses it, or lets it wait. True: it waits, and reads_set_deadlines() is due. */
bool read_advance(reads *r, read_request *q, uint64_t deadline_us);
void reads_advance_ready(reads *r, wait_applied *list, uint64_t index);
void reads_set_deadlines(reads *r);
bool read_is_stalled(const reads *r, uint64_t number); /* its writer has met a damaged page, and applies nothing more */
void reads_refuse_waiting(reads *r, Rq__RequestFailed__Reason reason, const char *text);

/* read_answers.c */
void reads_send_refusal(reads *r, gateway *gw, uint64_t id, Rq__RequestFailed__Reason reason, const char *text);
void read_refuse(reads *r, read_request *q, Rq__RequestFailed__Reason reason, const char *text); /* frees it */
enum { READ_DAMAGE_TEXT_BYTES = 300 };
const char *read_damage_text(const reads *r, const read_request *q, const char *cause,
                             char text[static READ_DAMAGE_TEXT_BYTES]);
void read_send_piece(reads *r, const read_request *q, const result_header *header, rq_bytes json);
void read_send_whole(reads *r, const read_request *q, const result_header *end, rq_bytes bytes);
void read_send_event(reads *r, read_request *q, read_event *e);
void read_answer_catalog(reads *r, read_request *q); /* frees it */

/* read_mirrors.c */
void read_note_mirror(read_request *q); /* of one that asks for pages */
bool read_mirror_is_current(reads *r, read_request *q); /* of one that waits */
void reads_wake_mirrors(reads *r);                   /* continues those that aren't current any more */
bool read_confirm_mirror(reads *r, read_request *q); /* true: its database is closed; it was answered and freed */
/* To be called when one with a lane could run on d. True: it waits there. The rest accept any read. */
bool read_mirror_queues(reads *r, read_request *q, const database *d, uint64_t deadline_us);
void read_mirror_runs(reads *r, read_request *q);
void read_mirror_has_run(reads *r, read_request *q);
void reads_admit_mirrors(void *arg);
void read_mirror_event(reads *r, read_request *q, read_event *e); /* equal requests in its lane get its response too */

/* read_archives.c */
bool read_begin_archive(reads *r, read_request *q, uint64_t deadline_us);
/* unusable: as for archive_source_next(). is_damaged: that is why the database at hand has failed, if it has. */
void read_continue_archive(reads *r, read_request *q, const char *unusable, bool is_damaged);
void reads_cancel_archives(reads *r);

#endif
