#include "core/slabs.h"

#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"

typedef struct slab {
        rq_list node;  /* in `list`, unless the slab is full */
        rq_list *list;
        uint64_t used; /* one bit for each cell */
        uint8_t cells[];
} slab;

typedef struct cell {
        slab *slab;
        uint64_t bit;
} cell; /* the object follows */

_Static_assert(SLAB_OBJECTS == 64, "a bit for each");

void slabs_init(slabs *all) {
        for (size_t i = 0; i < sizeof all->with_space / sizeof all->with_space[0]; i++)
                rq_list_init(&all->with_space[i]);
}

void *slabs_allocate(slabs *all, size_t size) {
        rq_assert(size > 0 && size <= SLAB_OBJECT_BYTES_MAX);
        const size_t size_class = (size - 1) / SLAB_SIZE_STEP,
                     cell_bytes = sizeof(cell) + (size_class + 1) * SLAB_SIZE_STEP;
        rq_list *list = &all->with_space[size_class];
        if (rq_list_empty(list)) {
                slab *added = malloc(sizeof *added + SLAB_OBJECTS * cell_bytes);
                if (added == NULL)
                        return NULL;
                *added = (slab) { .list = list };
                rq_list_append(list, &added->node);
        }
        slab *s = RQ_LIST_ENTRY(list->next, slab, node);
        const size_t position = (size_t) __builtin_ctzll(~s->used);
        cell *c = (cell *) (void *) (s->cells + position * cell_bytes);
        *c = (cell) { s, UINT64_C(1) << position };
        s->used |= c->bit;
        if (s->used == UINT64_MAX)
                rq_list_remove(&s->node);
        return memset(c + 1, 0, size);
}

void slabs_free(void *object) {
        if (object == NULL)
                return;
        const cell *c = (cell *) object - 1;
        slab *s = c->slab;
        rq_assert((s->used & c->bit) != 0);
        if (s->used == UINT64_MAX)
                rq_list_append(s->list, &s->node);
        s->used &= ~c->bit;
        if (s->used == 0) {
                rq_list_remove(&s->node);
                free(s);
        }
}
