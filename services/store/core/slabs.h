/* A slab allocator for small objects that outlive the memory around them, such as that of an open database. From
 * malloc(), each would keep an otherwise free page resident. An empty slab is freed. One thread at a time. */
#ifndef RQ_STORE_SLABS_H
#define RQ_STORE_SLABS_H

#include <stddef.h>

#include "base/list.h"

enum { SLAB_SIZE_STEP = 128, SLAB_OBJECT_BYTES_MAX = 10 * SLAB_SIZE_STEP, SLAB_OBJECTS = 64 };

/* Holds no memory once all objects are freed. */
typedef struct slabs {
        rq_list with_space[SLAB_OBJECT_BYTES_MAX / SLAB_SIZE_STEP]; /* by object size */
} slabs;

void slabs_init(slabs *all);
/* size: 1 to SLAB_OBJECT_BYTES_MAX. The object is zeroed, and aligned to 8 bytes. NULL: out of memory. */
void *slabs_allocate(slabs *all, size_t size);
void slabs_free(void *object); /* accepts NULL */

#endif
