/* A database with 400 rows of 2 kB, in a folder of its own, for the tests of images and of the swap. */
#ifndef RQ_TEST_FILLED_PLACE_H
#define RQ_TEST_FILLED_PLACE_H

#include "store_test.h"

static inline int setup(void **state) {
        *state = place_new();
        return 0;
}

static inline int teardown(void **state) {
        place_free(*state);
        return 0;
}

static inline void checkpoint_now(place *p) {
        assert_int_equal(files_checkpoint(p->files, &p->at, true), RQ_OK);
}

static inline void fill(place *p) {
        place_open(p);
        entry(p, "CREATE TABLE t(id INTEGER PRIMARY KEY, n INT, b BLOB)");
        entry(p, "WITH RECURSIVE c(i) AS (VALUES(1) UNION ALL SELECT i+1 FROM c WHERE i < 400) INSERT INTO t SELECT i, "
                 "i, zeroblob(2000) FROM c");
        checkpoint_now(p);
}

#endif
