/* The log writer on a full disk: what may be dropped makes room, whether it waits in the same batch
 * as the entries that lack it, or behind them. And the writer when entries that it expects don't come. */
#include <sched.h>

#include "base/clock.h"
#include "fault_io.h"
#include "io/log_batch.h"
#include "io/log_writer.h"

#include "own_folder.h"

enum {
        SMALL_SEGMENT_BYTES = 64 * 1024,
        BODY_BYTES = 50000,              /* each entry has a segment of its own */
        ENTRIES_MAX = 40,
};

typedef struct world {
        fault_io f;
        rq_loop *loop;
        rq_wake wake;
        log_writer *writer;
        rq_buf records[ENTRIES_MAX + 1]; /* by index */
        uint64_t submitted;              /* sequence number */
} world;

static const rq_uuid test_disk = { .bytes = "disk uuid 012345" };
static world the; /* outlives a thread that a failed test leaves behind */

static void ignore(void *arg) { (void) arg; }

static void submit(const log_write *write) {
        assert_int_equal(log_writer_submit(the.writer, write, &the.submitted), RQ_OK);
}

static void submit_entry(uint64_t index) {
        put_records(&the.records[index], index, index, 1, BODY_BYTES);
        const log_write write = write_of(&the.records[index], index, index, index > 1);
        submit(&write);
}

static void submit_drop(uint64_t first_index) {
        submit(&(log_write) { .drop_first_index = first_index, .drop_bytes = SMALL_SEGMENT_BYTES });
}

/* Waits until everything is durable, or the writer waits for space. True: it is durable. */
static bool wait_for_writer(void) {
        log_report report = {0};
        for (int i = 0; i < 60000; i++) {
                log_writer_stats stats;
                log_writer_collect(the.writer, &report);
                log_writer_get_stats(the.writer, &stats);
                assert_int_equal(report.err, RQ_OK);
                if (report.done == the.submitted || stats.stalled)
                        break;
                (void) usleep(1000);
        }
        rq_buf_done(&report.placements);
        return report.done == the.submitted;
}

static bool wait_until_durable(void) {
        for (int i = 0; i < 60000; i++) {
                if (wait_for_writer())
                        return true;
                (void) usleep(1000);
        }
        return false;
}

/* Where the log in the folder goes on. */
static log_place_options options_at_end(hardstate_file *ret_file, log_recovered *ret_log, uint64_t *firsts) {
        hardstate hard;
        rq_buf problem = {0};
        assert_int_equal(hardstate_open(&the.f.io, dir_fd, &test_disk, ret_file, &hard), RQ_OK);
        assert_int_equal(log_recover(&the.f.io, dir_fd, &test_database, 0, ret_log, &problem), RQ_OK);
        log_place_options options = options_of(&the.f.io, dir_fd, ret_log, firsts);
        options.segment_bytes = SMALL_SEGMENT_BYTES;
        return options;
}

static int set_up(void **state) {
        hardstate_file file;
        uint64_t firsts[1];
        log_recovered log = {0};
        (void) set_up_folder(state);
        the = (world) {0};
        fault_io_init(&the.f);
        assert_int_equal(rq_loop_new(&the.loop), RQ_OK);
        assert_int_equal(rq_wake_init(&the.wake, the.loop, ignore, NULL), RQ_OK);
        assert_int_equal(hardstate_create(&the.f.io, dir_fd, &test_disk, &(hardstate) { .term = 1 }), RQ_OK);
        const log_place_options options = options_at_end(&file, &log, firsts);
        assert_int_equal(log_writer_new(&options, &file, &the.wake, &the.writer), RQ_OK);
        log_recovered_done(&log);
        return 0;
}

static int tear_down(void **state) {
        the.writer = log_writer_free(the.writer);
        rq_wake_done(&the.wake);
        the.loop = rq_loop_free(the.loop);
        for (size_t i = 0; i <= ENTRIES_MAX; i++)
                rq_buf_done(&the.records[i]);
        return tear_down_folder(state);
}

/* Returns the entry that has no room. */
static uint64_t fill_the_disk(void) {
        uint64_t index = 1;
        for (; index <= 4; index++)
                submit_entry(index);
        assert_true(wait_until_durable());
        the.f.full = true;
        for (; index < ENTRIES_MAX; index++) { /* as many as there are spare segments */
                submit_entry(index);
                if (!wait_for_writer())
                        return index;
        }
        fail_msg("the disk doesn't fill");
        return 0;
}

static void expect_entries(uint64_t first, uint64_t last) {
        log_recovered log = {0};
        rq_buf problem = {0};
        the.writer = log_writer_free(the.writer);
        assert_int_equal(log_recover(&the.f.io, dir_fd, &test_database, last, &log, &problem), RQ_OK);
        assert_int_equal(log.base_index, first - 1);
        assert_int_equal(log.last_index, last);
        check_readable(&log, first, last, NULL, BODY_BYTES);
        log_recovered_done(&log);
}

static void test_what_is_dropped_later_makes_room(void **state) {
        (void) state;
        const uint64_t last = fill_the_disk();
        submit_drop(1);
        submit_drop(2);
        assert_true(wait_until_durable());
        submit_entry(last + 1); /* the second one's */
        assert_true(wait_until_durable());
        expect_entries(3, last + 1);
}

/* The batch is performed by hand here: when the writer's thread takes it isn't decided. */
static void test_what_the_same_batch_drops_makes_room(void **state) {
        hardstate_file file;
        uint64_t firsts[ENTRIES_MAX];
        log_recovered log = {0};
        log_batch batch;
        (void) state;
        const uint64_t last = fill_the_disk();
        the.writer = log_writer_free(the.writer);
        log_place_options options = options_at_end(&file, &log, firsts);
        options.no_thread = true;
        assert_int_equal(log_batch_open(&options, &file, &batch), RQ_OK);
        log_recovered_done(&log);
        const log_queued items[] = {
                { .write = write_of(&the.records[last], last, last, 1), .sequence = 1 },
                { .write = { .drop_first_index = 1, .drop_bytes = SMALL_SEGMENT_BYTES }, .sequence = 2 },
        };
        rq_err r = RQ_EAGAIN;
        for (int i = 0; r < 0 && i < 5; i++) {
                r = log_batch_perform(&batch, items, 2);
                assert_true(r == RQ_OK || r == RQ_EAGAIN || r == RQ_ENOSPC);
                if (r == RQ_EAGAIN)
                        assert_int_equal(log_spare_make(batch.place.spare), RQ_ENOSPC);
        }
        assert_int_equal(r, RQ_OK);
        log_batch_close(&batch);
        expect_entries(2, last);
}

/* After several entries the writer expects as many again. Fewer become durable, too, and so does a hard state alone. */
static void test_fewer_entries_than_expected_become_durable(void **state) {
        uint64_t index = 1;
        (void) state;
        for (int round = 0; round < 4; round++) {
                put_records(&the.records[index], index, index + 3, 1, 10);
                const log_write four = write_of(&the.records[index], index, index + 3, index > 1);
                submit(&four);
                assert_true(wait_until_durable());
                index += 4;
                if (round % 2 == 0) {
                        put_records(&the.records[index], index, index, 1, 10);
                        const log_write one = write_of(&the.records[index], index, index, 1);
                        submit(&one);
                        index++;
                } else {
                        submit(&(log_write) { .hard = true, .state = { .term = (uint64_t) round + 1 } });
                }
                assert_true(wait_until_durable());
        }
}

/* Doesn't sleep, so the time that it takes is the writer's. */
static void spin_until_durable(void) {
        log_report report = {0};
        const uint64_t until_us = rq_clock_mono_us() + 60 * 1000 * 1000;
        while (report.done != the.submitted && rq_clock_mono_us() < until_us) {
                (void) sched_yield();
                log_writer_collect(the.writer, &report);
        }
        rq_buf_done(&report.placements);
        assert_int_equal(report.done, the.submitted);
}

/* A slow machine only takes longer, so this can't fail by chance. It tells only if two syncs take less than 1 ms. */
static void test_an_entry_waits_for_those_that_are_expected(void **state) {
        (void) state;
        for (uint64_t index = 1; index + 4 <= ENTRIES_MAX; index += 5) {
                put_records(&the.records[index], index, index + 3, 1, 10);
                put_records(&the.records[index + 4], index + 4, index + 4, 1, 10);
                const log_write four = write_of(&the.records[index], index, index + 3, index > 1);
                const log_write one = write_of(&the.records[index + 4], index + 4, index + 4, 1);
                const uint64_t begun_us = rq_clock_mono_us();
                submit(&four);
                spin_until_durable();
                submit(&one);
                spin_until_durable();
                assert_true(rq_clock_mono_us() - begun_us >= 1000);
        }
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_what_is_dropped_later_makes_room, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_what_the_same_batch_drops_makes_room, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_fewer_entries_than_expected_become_durable, set_up, tear_down),
                cmocka_unit_test_setup_teardown(test_an_entry_waits_for_those_that_are_expected, set_up, tear_down),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
