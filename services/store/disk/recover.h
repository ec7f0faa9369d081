/* Finds out what the store's folder holds after any kind of end, decides how to go on with it, and
 * does that. It decides by reading alone. What doesn't fit is reported, and left as it is
 * (hazards 13, 16). SQLite isn't needed. */
#ifndef RQ_STORE_RECOVER_H
#define RQ_STORE_RECOVER_H

#include "base/bytes.h"
#include "base/err.h"
#include "disk/files_io.h"
#include "disk/intent.h"
#include "disk/live_files.h"
#include "disk/runtime_record.h"
#include "disk/state_file.h"

typedef enum recover_way {
        RECOVER_FRESH,  /* the folder was empty: a database of index 0 was made */
        RECOVER_RECORD, /* same boot: the database has the WAL up to the runtime record */
        RECOVER_INTENT, /* a checkpoint had begun: it was finished from the WAL */
        RECOVER_STATE,  /* the database is the file alone, without the WAL */
        RECOVER_SWAP,   /* another file had begun to take its place (swap.h): that was finished, without the WAL */
} recover_way;

typedef struct recovery {
        recover_way way;
        int database_fd, wal_fd, intent_fd; /* database_fd holds the lock against other programs */
        state_file state;         /* as on disk */
        intent last;              /* the newest one on disk; generation 0: none */
        store_state position;     /* where file and WAL together stand */
        wal_extent keep;          /* what the WAL holds now */
        page_sums *sums;          /* of the database file */
        frame_sums *frames;       /* of that WAL */
} recovery;

#define RECOVERY_EMPTY ((recovery) { .database_fd = -1, .wal_fd = -1, .intent_fd = -1 })

/* folder_path: for messages. record: may be NULL. settings: those of a new folder; a folder that
 * was created with others is RQ_ECONFIG. Errors: as files_open(). Nothing has been changed or
 * deleted then, except after RQ_EIO and RQ_ENOSPC. */
rq_err recover(const files_io *io, int folder_fd, const char *folder_path, runtime_record *record,
               const store_settings *settings, recovery *ret_recovery, rq_buf *ret_problem);

/* Lets the next recover() skip its sync of the directory. The database must be closed, and all names in its directory
 * must be durable. A failure only costs that sync. */
void recover_mark_closed(int folder_fd);

/* The recovered files, borrowed from r. damage may be NULL. */
live_files recovery_files(const recovery *r, const files_io *io, damage_record *damage);

/* Closes what is open; r is RECOVERY_EMPTY afterwards. */
void recovery_done(recovery *r);

const char *recover_way_text(recover_way way);

#endif
