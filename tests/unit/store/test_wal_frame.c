/* A frame of the WAL takes one write, and a failed one is never taken for done. test_wal_seal.c covers the headers that
 * SQLite writes alone. */
#include "entries.h"

#include <errno.h>

#include "disk/wal_check.h"
#include "disk/wal_frame.h"

enum { PAGE = 512, HEADER = WAL_FRAME_HEADER_BYTES, FIRST = WAL_HEADER_BYTES };

typedef struct disk { files_io io; uint8_t bytes[2048]; int writes; bool full; } disk;

static ssize_t memory_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        disk *d = context;
        (void) fd;
        errno = ENOSPC;
        if (d->full)
                return -1;
        memcpy(d->bytes + offset, data, size);
        d->writes++;
        return (ssize_t) size;
}

static void test_headers_wait_only_for_their_pages(void **state) {
        disk d = { .io = { .context = &d, .pwrite = memory_pwrite } };
        uint8_t frame[HEADER + PAGE];
        wal_frame f = {0};
        (void) state;
        for (size_t i = 0; i < sizeof frame; i++)
                frame[i] = (uint8_t) (i % 251 + 1);
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame, HEADER, FIRST), RQ_OK);
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame + HEADER, PAGE, FIRST + HEADER), RQ_OK);
        assert_true(d.writes == 1 && !wal_frame_waits(&f));
        assert_memory_equal(d.bytes + FIRST, frame, sizeof frame);

        wal_frame_note_read(&f, FIRST); /* its checksum is corrected */
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame + 1, HEADER, FIRST), RQ_OK);
        assert_memory_equal(d.bytes + FIRST, frame + 1, HEADER);

        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame, HEADER, FIRST), RQ_OK); /* another write follows */
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame, PAGE, 1024), RQ_OK);
        assert_memory_equal(d.bytes + FIRST, frame, sizeof frame);
        assert_memory_equal(d.bytes + 1024, frame, PAGE);

        d.full = true;
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame, HEADER, FIRST), RQ_OK);
        assert_int_equal(wal_frame_write(&f, &d.io, 0, frame + HEADER, PAGE, FIRST + HEADER), RQ_ENOSPC);
        assert_false(wal_frame_waits(&f));
        wal_frame_done(&f);
}

static ssize_t counted_pwrite(void *context, int fd, const void *data, size_t size, off_t offset) {
        *(int *) context += size == HEADER ? 100 : size % PAGE == HEADER;
        return files_io_kernel.pwrite(NULL, fd, data, size, offset);
}

static void test_an_insert_writes_one_frame_at_once(void **state) {
        files_io io = files_io_kernel;
        bench *b = bench_new();
        int frames = 0;
        (void) state;
        io.context = &frames;
        io.pwrite = counted_pwrite;
        b->io = &io;
        bench_open(b);
        entry(b, "CREATE TABLE t(v)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        frames = 0;
        entry(b, "INSERT INTO t VALUES(1)");
        assert_int_equal(run_queued(b, 0), RQ_OK);
        assert_int_equal(frames, 1);
        bench_free(b);
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test(test_headers_wait_only_for_their_pages),
                cmocka_unit_test(test_an_insert_writes_one_frame_at_once),
        };
        return cmocka_run_group_tests(tests, NULL, NULL);
}
