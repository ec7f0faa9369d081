/* Which frames reach the database file, on a WAL made by hand. */
#include "store_test.h"

#include <string.h>

#include "base/cleanup.h"
#include "disk/wal_copy.h"

enum { PAGE = 512, FRAME = PAGE + WAL_FRAME_HEADER_BYTES };

typedef struct frame { uint8_t page, commit_pages, fill; } frame;

typedef struct bench {
        place *place;
        live_files files;
        damage_record damage;
} bench;

static int setup(void **state) {
        bench *b = calloc(1, sizeof *b);
        b->place = place_new();
        b->damage = DAMAGE_RECORD_INIT;
        b->files = (live_files) { .io = &files_io_kernel, .page_size = PAGE, .damage = &b->damage,
                                  .wal_fd = openat(b->place->folder_fd, "wal", O_CREAT | O_RDWR, 0600),
                                  .database_fd = openat(b->place->folder_fd, "database", O_CREAT | O_RDWR, 0600) };
        assert_int_equal(page_sums_create(&files_io_kernel, b->place->folder_fd, "sums", 0, &b->files.sums), RQ_OK);
        assert_int_equal(frame_sums_new(&b->files.frames), RQ_OK);
        *state = b;
        return 0;
}

static int teardown(void **state) {
        bench *b = *state;
        (void) close(b->files.wal_fd);
        (void) close(b->files.database_fd);
        (void) page_sums_free(b->files.sums);
        (void) frame_sums_free(b->files.frames);
        place_free(b->place);
        free(b);
        return 0;
}

static void write_frames(bench *b, const frame *frames, uint32_t count) {
        for (uint32_t i = 0; i < count; i++) {
                uint8_t bytes[FRAME] = {0};
                bytes[3] = frames[i].page;
                bytes[7] = frames[i].commit_pages;
                memset(bytes + WAL_FRAME_HEADER_BYTES, frames[i].fill, PAGE);
                assert_int_equal(pwrite(b->files.wal_fd, bytes, FRAME, WAL_HEADER_BYTES + (off_t) i * FRAME), FRAME);
                assert_int_equal(frame_sums_note_header(b->files.frames, i + 1, bytes), RQ_OK);
                frame_sums_note_page(b->files.frames, i + 1, bytes + WAL_FRAME_HEADER_BYTES, PAGE);
        }
}

static rq_err copy(bench *b, uint32_t from, uint32_t to) {
        RQ_CLEANUP(wal_newest_done) wal_newest newest = {0};
        const rq_err r = wal_newest_find(b->files.frames, from, to, &newest);
        return r < 0 ? r : wal_copy(&b->files, &newest, to, NULL, NULL);
}

static void expect(const bench *b, const char *fills) {
        struct stat st;
        assert_int_equal(fstat(b->files.database_fd, &st), 0);
        assert_int_equal(st.st_size, strlen(fills) * PAGE);
        for (size_t i = 0; i < strlen(fills); i++) {
                uint8_t page[PAGE], wanted[PAGE];
                memset(wanted, fills[i] == '.' ? 0 : fills[i], PAGE);
                if (i == 0)
                        wanted[18] = wanted[19] = 1; /* rollback mode on disk */
                assert_int_equal(pread(b->files.database_fd, page, PAGE, (off_t) i * PAGE), PAGE);
                assert_memory_equal(page, wanted, PAGE);
                page_crc sum;
                assert_int_equal(page_sums_get(b->files.sums, (uint32_t) i + 1, true, &sum), RQ_OK);
                assert_int_equal(sum, page_crc_of((uint32_t) i + 1, wanted, PAGE));
        }
}

/* The last version up to the extent, also when a later one is in the WAL. */
static void test_last_version_up_to_the_extent(void **state) {
        bench *b = *state;
        const frame frames[] = { { 1, 0, 'a' }, { 2, 0, 'b' }, { 2, 2, 'c' }, { 1, 2, 'd' }, { 2, 2, 'e' } };
        write_frames(b, frames, 5);
        assert_int_equal(copy(b, 0, 3), RQ_OK);
        expect(b, "ac");
        assert_int_equal(copy(b, 3, 4), RQ_OK);
        expect(b, "dc");
        assert_int_equal(copy(b, 0, 5), RQ_OK);
        expect(b, "de");
}

/* The size is the commit's: pages in no frame are there, pages behind it aren't. */
static void test_size_is_that_of_the_last_commit(void **state) {
        bench *b = *state;
        const frame frames[] = { { 1, 0, 'a' }, { 3, 5, 'c' }, { 4, 0, 'd' }, { 1, 2, 'b' } };
        write_frames(b, frames, 4);
        assert_int_equal(copy(b, 0, 2), RQ_OK);
        expect(b, "a.c..");
        assert_int_equal(copy(b, 2, 4), RQ_OK);
        expect(b, "b.");
        assert_int_equal(copy(b, 0, 4), RQ_OK);
        expect(b, "b.");
}

static void test_frames_that_are_not_there(void **state) {
        bench *b = *state;
        const frame frames[] = { { 1, 1, 'a' }, { 1, 0, 'b' } };
        write_frames(b, frames, 2);
        assert_int_equal(copy(b, 0, 2), RQ_ECORRUPT); /* ends amid a transaction */
        assert_int_equal(copy(b, 0, 3), RQ_ECORRUPT);
        assert_int_equal(pwrite(b->files.wal_fd, "x", 1, WAL_HEADER_BYTES + FRAME - 1), 1);
        assert_int_equal(copy(b, 0, 1), RQ_ECORRUPT);
        assert_int_equal(damage_get(&b->damage, NULL), DAMAGE_PAGE);
        expect(b, "");
}

int main(void) {
        const struct CMUnitTest tests[] = {
                cmocka_unit_test_setup_teardown(test_last_version_up_to_the_extent, setup, teardown),
                cmocka_unit_test_setup_teardown(test_size_is_that_of_the_last_commit, setup, teardown),
                cmocka_unit_test_setup_teardown(test_frames_that_are_not_there, setup, teardown),
        };
        return cmocka_run_group_tests_name("wal_copy", tests, NULL, NULL);
}
