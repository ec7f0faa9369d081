/* Private to this folder: what uploader.c decides by, and uploader_status.c tells. */
#ifndef RQ_BACKUP_UPLOADER_STATE_H
#define RQ_BACKUP_UPLOADER_STATE_H

#include "node/node_link.h"
#include "time/schedule.h"
#include "upload/transfer.h"
#include "upload/uploader.h"

enum { NOW_WAITERS_MAX = 16, DESTINATION_BYTES = 512 };

typedef enum upload_step {
        STEP_IDLE,
        STEP_COMPARING, /* rq-store was asked what has changed */
        STEP_LOOKING,   /* at what the object store has */
        STEP_COPYING,   /* the database was asked for, and nothing has come */
        STEP_DATING,    /* it comes; rq-store was asked which change was its last */
        STEP_SENDING,
        STEP_STOPPING,  /* it is of no use any more: the worker's end is waited for */
} upload_step;

typedef struct upload_figures {
        uint64_t ok, failed, skipped, skipped_by_id, look_failed, bytes, last_bytes;
} upload_figures;

struct uploader {
        uploader_options o;
        node_link *node;
        transfer *transfer;
        rq_wake wake;
        rq_timer due, again;       /* again: patience, or a question that is asked once more */
        schedule schedule;
        upload_step step;
        char destination[DESTINATION_BYTES];

        bool led, looked;          /* led: backups are its task; looked: since then, at what is there */
        bool found; /* the newest backup is one that was there already, and nothing was left out for it yet */
        uint64_t led_since_us;
        uint64_t looked_us;        /* the last time */
        bool has_newest;           /* what the object store has: */
        uint64_t newest_id;
        uint64_t newest_wall_us;   /* when it was made; 0: not known */
        uint64_t changed_index, applied_index; /* as rq-store said last */

        bool forced;               /* the run under way was asked for */
        uint64_t begun_us, begun_wall_us;
        uint64_t copy_index, copy_id, copied_bytes;
        char copy_problem[TRANSFER_PROBLEM_BYTES]; /* why the copy broke off; "": it didn't */
        bool copies_all;           /* else the store is too old, and copies only the default database */
        bool database_failed;      /* that is why the copy broke off */
        char omitted[TRANSFER_PROBLEM_BYTES]; /* why this run makes a partial backup; "": it doesn't */
        uint64_t partial_due_us;   /* no other one is made before */

        struct { uploader_done *done; void *arg; uint64_t waiter; bool begun; } waiters[NOW_WAITERS_MAX];
        size_t waiter_count;
        uint64_t asked_us;         /* when the first of those who wait has asked */

        upload_figures figures;
        uint64_t last_wall_us, last_took_us;       /* of the last upload that this process has made; 0: none */
        char last_error[TRANSFER_PROBLEM_BYTES];   /* since the last success */
        uint64_t last_error_wall_us;
};

#endif
