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

/* What a read waits for, in this order. */
typedef enum read_wait {
        WAIT_GATE,       /* until the gate's index is known */
        WAIT_ROUTER,     /* until the router has reached its index */
        WAIT_EVERYWHERE, /* until all databases have */
        WAIT_CHANGE,     /* a mirror that is current: until its database has applied an entry of its own */
        WAIT_DATABASE,   /* until its use has news */
        WAIT_SURVEY,     /* a check of the node's readiness: until another database has caught up */
        READ_WAITS,
} read_wait;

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
void reads_set_deadlines(reads *r);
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

/* read_mirrors.c. Both return false for other requests. */
bool read_lacks_change(const reads *r, const read_request *q);
bool read_confirm_mirror(reads *r, read_request *q); /* true: its database is closed; it was answered and freed */

/* read_archives.c */
bool read_begin_archive(reads *r, read_request *q, uint64_t deadline_us);
/* unusable: as for archive_source_next(). is_damaged: that is why the database at hand has failed, if it has. */
void read_continue_archive(reads *r, read_request *q, const char *unusable, bool is_damaged);
void reads_cancel_archives(reads *r);

#endif
