/* What the files of this directory share. Nobody else includes it. */
#ifndef RQ_STORE_REPAIR_PARTS_H
#define RQ_STORE_REPAIR_PARTS_H

#include "disk/repairs_file.h"
#include "repair.pb-c.h"
#include "repair/inspection.h"
#include "repair/repairs.h"
#include "transfer/image_pump.h"
#include "transfer/install.h"

enum {
        DONATIONS_MAX        = 2,
        REPAIR_WINDOW_BYTES  = 4 * 1024 * 1024,
        REPAIR_POLL_US       = 10 * 1000,
        REPAIR_SILENCE_US    = 120 * 1000 * 1000, /* a chunk takes that long at 18 kbit/s */
        REPAIR_PROBLEM_BYTES = 512,
};

/* A database that is still damaged. */
typedef struct damaged_database {
        rq_list node;
        uint64_t number;
        uint64_t due_us, pause_us; /* of the next attempt, and after its failure */
        bool is_unwritable;        /* as of the last survey */
        bool has_source;           /* another member's copy has passed its check */
        bool is_out;               /* it has diverged again, and is not repaired */
        char problem[REPAIR_PROBLEM_BYTES]; /* why the last attempt failed */
        uint32_t logged_crc;                /* of the last problem in the log */
} damaged_database;

typedef enum attempt_stage {
        ATTEMPT_NONE,
        ATTEMPT_ASKING,     /* a member checks its copy. The local one continues as far as it can */
        ATTEMPT_HALTING,
        ATTEMPT_OPENING,    /* the member makes its image. Records are spooled from here on */
        ATTEMPT_RECEIVING,
        ATTEMPT_STAGED,     /* until the router has reached the image */
        ATTEMPT_RECHECKING, /* no member has a copy, but writes or a load may have replaced the damaged pages */
} attempt_stage;

/* The repair that is under way. */
typedef struct attempt {
        attempt_stage stage;
        damaged_database *database;
        uint64_t began_us;
        rq_buf asked; /* the IDs of the members so far */
        char problem[REPAIR_PROBLEM_BYTES];
        inspection recheck;

        /* With the current member. */
        uint64_t peer, session, heard_us;
        char peer_name[REPAIR_NODE_BYTES];
        uint64_t routed_index, needed_index;
        int folder_fd, staging_fd;
        install *install;
        uint64_t copy_source, forgotten_index, received_bytes, written_bytes, round_offset;
        uint32_t round;
} attempt;

typedef enum donation_stage {
        DONATION_NONE,
        DONATION_CHECKING,
        DONATION_READY,
        DONATION_OPENING,
        DONATION_SENDING,
} donation_stage;

/* Another member's repair, with this store as its source. */
typedef struct donation {
        repairs *owner;
        donation_stage stage;
        uint64_t peer, session, database, heard_us;
        inspection check;      /* its use lasts until the end */
        uint64_t routed_index, needed_index, give_up_us;
        uint64_t image_index;  /* the least that is enough; 0: not known yet */
        image_pump *pump;
        uint64_t sent_bytes;
        uint32_t round;
} donation;

struct repairs {
        repairs_options options;
        registry *registry;
        int folder_fd;
        rq_wake wake;
        rq_timer poll;
        inspectors inspectors;
        Rq__RelayPeers *peers; /* may be NULL */

        rq_buf notes;          /* repair_note */
        bool has_unsaved_notes, is_cancelled;
        size_t expiry_position; /* in notes */
        rq_list damaged;       /* damaged_database, in the order of their attempts */
        rq_table damaged_by_number;
        bool wants_snapshot, is_stuck;

        attempt attempt;
        donation donations[DONATIONS_MAX];
};

/* repairs.c */
void repairs_send(const repairs *r, uint64_t peer, const Rq__RepairMessage *message);
bool repairs_need_snapshot(const repairs *r, const damaged_database *d);
/* The database's own directory. Errors: those of directory_make(). */
rq_err repairs_open_directory(const repairs *r, uint64_t number, bool makes, int *ret_fd);

/* notes.c */
rq_err notes_load(repairs *r);
void notes_done(repairs *r);
repair_note *note_of(const repairs *r, uint64_t number); /* NULL: it has none. Valid until another one is added */
const char *note_name(const repairs *r, uint64_t number);
rq_err notes_save(repairs *r); /* errors are logged, and the next tick tries again */
/* The database is no longer damaged. This frees d. */
void notes_close(repairs *r, damaged_database *d, bool was_repaired);
void notes_forget_purged(repairs *r);

/* attempt.c */
void attempt_begin(repairs *r, damaged_database *d);
void attempt_advance(repairs *r);
void attempt_tick(repairs *r);
void attempt_on_message(repairs *r, const Rq__RepairMessage *m);
void attempt_cancel(repairs *r);

/* donation.c */
void donations_on_message(repairs *r, uint64_t peer, const Rq__RepairMessage *m);
void donations_advance(repairs *r);
void donations_cancel(repairs *r);

#endif
