/* What is going to happen, by virtual time; at the same time in the order in which it was planned. */
#ifndef RQ_SIM_EVENTS_H
#define RQ_SIM_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef enum event_type {
        EVENT_START,    /* a node's process */
        EVENT_TASKS,    /* its loop runs what was posted */
        EVENT_TIMER,
        EVENT_DISK,     /* its log writer has done a batch, or tries it again */
        EVENT_CONNECT,  /* an attempt to connect reaches a machine */
        EVENT_PACKET,
        EVENT_STRAY,    /* a frame arrives out of order */
        EVENT_TIMEOUT,  /* a kernel gives up a connection */
        EVENT_STORE_START,
        EVENT_STORE_BATCH,
        EVENT_STORE_FRAME,
        EVENT_STORE_PUMP,
        EVENT_STORE_SWAP,
        EVENT_STORE_REOPENED,
        EVENT_STORE_READ,
        EVENT_STORE_LINK, /* consensus notices that its store has started or ended */
        EVENT_STORE_SAYS,
        EVENT_RESULT,   /* reaches a gateway */
        EVENT_CLIENT,   /* does the next thing */
        EVENT_OVERDUE,  /* a request should have been answered */
        EVENT_FAULT,
        EVENT_HEAL_CUT,
        EVENT_HEAL_DISK,
        EVENT_COPY,     /* a copy of a node's directory does something */
        EVENT_DUEL,     /* the next step of an aimed fault */
        EVENT_RELIST,   /* preformed.h */
        EVENT_OPERATOR,
        EVENT_REPAIR,   /* repairs.h */
        EVENT_JUMP,     /* jumps.h */

        /* The rest belongs to gateway mode. */
        EVENT_GATEWAY_START,
        EVENT_GATEWAY_TASKS,
        EVENT_GATEWAY_TIMER,
        EVENT_CHANNEL,  /* one end can read */
        EVENT_SOCKET,   /* the gateway's end is ready */
        EVENT_RESPONSE, /* the client's end is */
        EVENT_JOB,      /* a client begins one */
        EVENT_CONTINUE,
        EVENT_IMPATIENCE,
        EVENT_CALL_OVERDUE,
        EVENT_SERVICE_FAULT,
        EVENT_STORE_EXIT,
        EVENT_RETURN,   /* of leadership, to a former leader */
} event_type;

typedef struct event {
        uint64_t at_us, order;
        event_type type;
        uint8_t node, peer, class_;
        uint64_t tag;      /* incarnation, epoch or the like: an event of another one is void */
        uint64_t number;
        void *data;        /* of malloc(): freed after it is handled */
} event;

typedef struct events {
        event *heap;
        size_t count, capacity;
        uint64_t next_order;
} events;

void events_done(events *e); /* frees the data, too */
void events_add(events *e, event new);
bool events_next(events *e, event *ret_event);

#endif
