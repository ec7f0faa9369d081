/* Changes of rows from the node's own store, asked for piece by piece. All calls are the loop's. */
#ifndef RQ_CDC_CHANGE_FEED_H
#define RQ_CDC_CHANGE_FEED_H

#include "config/cdc_config.h"
#include "core/change_queue.h"
#include "loop/loop.h"

typedef struct change_feed change_feed;

typedef enum feed_outcome { FEED_READ, FEED_OFF, FEED_GONE, FEED_LOOKED, FEED_NO_DATABASE, FEED_RETRY } feed_outcome;

typedef struct change_feed_answer {
        feed_outcome outcome;
        rq_bytes lines;      /* borrowed. With FEED_RETRY: the reason, if the operator should see it */
        change_place next;   /* where to go on */
        uint64_t oldest;     /* the first entry whose changes are there */
        uint64_t applied;    /* the last entry that the store has applied */
        uint64_t jump;       /* the latest entry that has skipped indexes; 0: none has */
        bool lacks_changes;  /* the lines report a gap that another node may not have */
} change_feed_answer;

typedef struct change_feed_options {
        rq_loop *loop;
        int run_dir_fd;
        const cdc_config *config;
        void (*on_answer)(void *arg, const change_feed_answer *answer); /* once for each question, unless it is lost */
        void (*on_link)(void *arg);                                     /* the store can be asked, or was lost */
        void *arg;
} change_feed_options;

/* Errors: RQ_ENOMEM and those of ipc_dealer_new(). */
rq_err change_feed_new(const change_feed_options *options, change_feed **ret_feed);
change_feed *change_feed_free(change_feed *f); /* accepts NULL, returns NULL */

typedef enum feed_question {
        FEED_WAIT, /* if there are none yet, the answer comes when there are, or after some seconds */
        FEED_NOW,
        FEED_LOOK, /* no changes, only how far the store is: FEED_LOOKED */
} feed_question;

/* Asks for changes from there on. No effect while a question is open or the store can't be asked. */
void change_feed_ask(change_feed *f, uint64_t database, change_place from, feed_question question);
/* The open question's response isn't wanted, and the next question doesn't continue after the last response. */
void change_feed_forget(change_feed *f);

#endif
