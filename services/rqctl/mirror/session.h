/* What the files of a running mirror share. */
#ifndef RQ_RQCTL_MIRROR_SESSION_H
#define RQ_RQCTL_MIRROR_SESSION_H

#include "database/page_set.h"
#include "database/page_stream.h"
#include "mirror/mirror_state.h"
#include "mirror/staging.h"
#include "task/control.h"

enum {
        MIRROR_PROBLEM_BYTES = 800,
        MIRROR_DETOURS_MAX   = 20, /* responses from other nodes in a row, before the mirror follows one of them */
};

typedef enum mirror_result {
        MIRROR_DONE,
        MIRROR_NO_NEWS,
        MIRROR_UNREACHED,   /* for this and the next two, `problem` says why */
        MIRROR_REFUSED,     /* the node rejects this mirror, or the reverse. That rarely ends by itself */
        MIRROR_FAILED_HERE, /* the file couldn't take what came */
        MIRROR_FOREIGN,     /* another program has written to the file */
        MIRROR_OTHER_PROTOCOL,
} mirror_result;

/* What the mirror has learned on its way to the next commit (transfer.c). */
typedef struct transfer {
        pass_position pass;
        page_set wanted;   /* pages that differ. During a comparison: that may differ */
        uint32_t span;     /* the pages of each group that is being compared; 0: none are */
        uint32_t pages;    /* of the database, in the response at hand */
        uint32_t compared; /* that step has reached this page */
        uint32_t pass_pages, earlier_pass_pages;
        bool is_underway, needs_whole;
        unsigned comparisons;
} transfer;

typedef struct mirror {
        control *c;
        const char *path;
        rq_buf name; /* percent-encoded */
        char *token; /* that it has read again, or NULL */
        mirror_state state;
        staging *staging;
        transfer transfer;

        uint32_t chunk_bytes; /* what the link carries in a few seconds */
        uint64_t source;      /* that it insists on; 0: any */
        bool was_one_wait;    /* the last update was the response to a wait, so the node knows its outcome */
        bool has_rejected;    /* the last response's database, so it asks for no pages */
        bool has_balancer;    /* each request may go to another node */
        struct { uint64_t source; uint32_t cookie; } schema; /* of the last commit */
        uint32_t pages, changed;                             /* of the last commit */
        uint64_t unsaved_us;                                 /* since when pages are unsaved; 0: none are */
        bool has_advanced;                                   /* a new page has arrived since the last failure */

        struct {
                bool follows;
                page_answer last;
                char node[HTTP_NODE_BYTES];
        } old; /* transfer_0_6.c */

        char served_by[HTTP_NODE_BYTES]; /* the node that sent the last response */
        mirror_result verdict;           /* why a response's consumer has given up */
        char problem[MIRROR_PROBLEM_BYTES];
} mirror;

/* --- session.c --------------------------------------------------------------------------------- */

/* Notes the problem, and returns `failure`. */
mirror_result mirror_fail(mirror *m, mirror_result failure, const char *why);

/* The same while a response arrives. They set the verdict, and return RQ_EINVAL. */
rq_err mirror_reject(mirror *m, mirror_result failure, const char *why);
rq_err mirror_reject_damage(mirror *m);

/* Checks the beginning of a response. */
rq_err mirror_accept(mirror *m, const rq_uuid *database_id, uint32_t page_size);

/* Stages a page, and saves the transfer about each second. */
rq_err mirror_put(mirror *m, uint32_t number, const uint8_t *data);

typedef struct mirror_call {
        const char *parameters; /* of the URL, or "" */
        rq_bytes body;
        uint64_t wait_us;       /* how long the node may take to begin its response; 0: no limit */
        rq_err (*take)(void *arg, rq_bytes piece); /* fails through the functions above */
        void *arg;
        const bool *is_complete; /* set by `take` */
} mirror_call;

mirror_result mirror_send(mirror *m, const mirror_call *call);

/* Makes the staged pages, which are those of this state, the file's content. MIRROR_NO_NEWS: they turned out not to
 * be. */
mirror_result mirror_commit(mirror *m, const mirror_head *head);

/* Opens the file, or opens it again, and starts a transfer. is_suspect: its pages may not be those of its index. */
mirror_result mirror_open(mirror *m, bool is_suspect);

void mirror_tell_balancer(mirror *m);

/* --- one update. With `waits`, a file that is current gets MIRROR_NO_NEWS after a while. -------- */

mirror_result transfer_run(mirror *m, bool waits);
mirror_result transfer_run_0_6(mirror *m, bool waits);

/* Tells the node that the file is current, for its list of mirrors. Otherwise only the next wait would. */
void transfer_report(mirror *m);

#endif
