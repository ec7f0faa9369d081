#include "node/parts.h"

#include <stdlib.h>

static void *allocate(const part *type, rq_err *result) {
        void *state = calloc(1, type->size);
        if (state == NULL)
                *result = RQ_ENOMEM;
        return state;
}

/* Only a part that was initialized is kept, so that done() never sees another. */
static void *keep_if(bool is_initialized, void *state) {
        if (is_initialized)
                return state;
        free(state);
        return NULL;
}

/* All parts are allocated first, so that a row can name a later one. */
rq_err parts_init(parts *p, node_context *node) {
        rq_err r = RQ_OK;
        p->node = node;
#define ALLOCATE(name, ...) struct name *name = allocate(&name##_part, &r);
        PARTS(ALLOCATE)
#define INITIALIZE(name, ...)                           \
        r = r < 0 ? r : name##_init(name, __VA_ARGS__); \
        p->name = keep_if(r >= 0, name);
        PARTS(INITIALIZE)
        if (r < 0)
                parts_done(p);
        return r;
}

static void release(const part *type, void *state) {
        if (state != NULL && type->done != NULL)
                type->done(state);
        free(state);
}

void parts_done(parts *p) {
#define RELEASE(name, ...) release(&name##_part, p->name);
        PARTS(RELEASE)
        *p = (parts) {0};
}

static inline void step(const part *type, void *state) {
        if (type->step != NULL)
                type->step(state);
}

void parts_step(const parts *p) {
#define STEP(name, ...) step(&name##_part, p->name);
        PARTS(STEP)
}

static inline uint64_t earlier(uint64_t due_us, const part *type, const void *state) {
        const uint64_t own_us = type->deadline_us != NULL ? type->deadline_us(state) : UINT64_MAX;
        return own_us < due_us ? own_us : due_us;
}

uint64_t parts_deadline_us(const parts *p) {
        uint64_t due_us = UINT64_MAX;
#define DEADLINE(name, ...) due_us = earlier(due_us, &name##_part, p->name);
        PARTS(DEADLINE)
        return due_us;
}
