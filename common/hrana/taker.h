/* Shared by the readers of requests, whatever the encoding: memory, and the first problem. */
#ifndef RQ_HRANA_TAKER_H
#define RQ_HRANA_TAKER_H

#include <stdio.h>

#include "arena.h"
#include "hrana/request.h"

typedef struct taker {
        rq_arena *arena;
        char *problem;           /* HRANA_PROBLEM_BYTES; empty: none yet */
        rq_err err;
        uint32_t elements;       /* made room for, where nothing else limits them */
        rq_arena *unfolded;      /* holds the JSON being read, whose texts must be copied; NULL: `arena` does */
} taker;

static inline bool taker_is_good(const taker *t) { return t->err >= 0 && t->problem[0] == '\0'; }

static inline void taker_refuse(taker *t, const char *text) {
        if (taker_is_good(t))
                (void) snprintf(t->problem, HRANA_PROBLEM_BYTES, "%s", text);
}

/* Room for count of them; NULL also if there are none. */
static inline void *taker_room(taker *t, uint32_t count, size_t size) {
        void *p = count > 0 ? rq_arena_alloc(t->arena, count * size) : NULL;
        if (p != NULL)
                memset(p, 0, count * size);
        else if (count > 0)
                t->err = RQ_ENOMEM;
        return p;
}

#endif
