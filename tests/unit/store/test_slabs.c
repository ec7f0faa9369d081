/* Properties of the slab allocator. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include <string.h>

#include "../seed.h"
#include "base/rng.h"
#include "core/slabs.h"

static void assert_filled(const uint8_t *object, size_t size, uint8_t byte) {
        uint8_t expected[SLAB_OBJECT_BYTES_MAX];
        memset(expected, byte, size);
        assert_true(size == 0 || (object != NULL && memcmp(object, expected, size) == 0));
}

static void test_objects_are_zeroed_and_disjoint_and_leave_no_slab(void **state) {
        enum { COUNT = 3000 };
        static struct { uint8_t *object; size_t size; } live[COUNT];
        rq_rng rng = rq_rng_seeded(test_seed());
        slabs all;
        (void) state;
        slabs_init(&all);
        for (int round = 0; round < 10 * COUNT; round++) {
                const size_t i = rq_rng_below(&rng, COUNT);
                assert_filled(live[i].object, live[i].size, (uint8_t) i);
                slabs_free(live[i].object);
                live[i].size = 1 + rq_rng_below(&rng, SLAB_OBJECT_BYTES_MAX);
                live[i].object = slabs_allocate(&all, live[i].size);
                assert_int_equal((uintptr_t) live[i].object % 8, 0);
                assert_filled(live[i].object, live[i].size, 0);
                memset(live[i].object, (uint8_t) i, live[i].size);
        }
        for (size_t i = 0; i < COUNT; i++)
                slabs_free(live[i].object);
        for (size_t i = 0; i < sizeof all.with_space / sizeof all.with_space[0]; i++)
                assert_true(rq_list_empty(&all.with_space[i]));
}

static void test_a_full_slab_is_reused(void **state) {
        void *objects[SLAB_OBJECTS];
        slabs all;
        (void) state;
        slabs_init(&all);
        for (size_t i = 0; i < SLAB_OBJECTS; i++)
                objects[i] = slabs_allocate(&all, 1);
        slabs_free(objects[7]);
        assert_ptr_equal(slabs_allocate(&all, SLAB_SIZE_STEP), objects[7]);
        for (size_t i = 0; i < SLAB_OBJECTS; i++)
                slabs_free(objects[i]);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_objects_are_zeroed_and_disjoint_and_leave_no_slab),
                cmocka_unit_test(test_a_full_slab_is_reused),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
