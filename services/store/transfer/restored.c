#include "transfer/restored.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/whole_io.h"
#include "disk/catalog_file.h"
#include "disk/state_file.h"
#include "disk/swap.h"
#include "image_stream.h"
#include "log/log.h"
#include "service/service.h"

typedef struct buffers {
        uint8_t packed[IMAGE_PIECE_BYTES_MAX], raw[IMAGE_PIECE_BYTES_MAX];
} buffers;

static rq_err read_state(state_file *ret_state, bool *ret_begins_set) {
        RQ_CLEANUP(rq_buf_done) rq_buf bytes = {0};
        uint8_t head[IMAGE_STATE_HEAD_BYTES];
        size_t offset;
        rq_err r = rq_read_whole(STDIN_FILENO, head, sizeof head);
        const uint32_t size = r >= 0 ? rq_get_u32(head) : 0;
        if (r < 0 || size > IMAGE_STATE_BYTES_MAX)
                return r < 0 ? r : RQ_ECORRUPT;
        *ret_begins_set = (rq_get_u32(head + 4) & IMAGE_BEGINS_SET) != 0;
        r = rq_buf_reserve(&bytes, size);
        if (r >= 0)
                r = rq_read_whole(STDIN_FILENO, bytes.data, size);
        return r < 0 ? r : state_file_decode(rq_bytes_of(bytes.data, size), ret_state, &offset);
}

/* Unpacks the piece at offset, of a file of so many bytes, into b->raw. */
static rq_err read_piece(uint64_t offset, uint64_t bytes, buffers *b, size_t *ret_size) {
        uint8_t head[IMAGE_PIECE_HEAD_BYTES];
        image_piece piece;
        rq_err r = rq_read_whole(STDIN_FILENO, head, sizeof head);
        if (r < 0)
                return r;
        if (!image_piece_decode(head, &piece) || piece.offset != offset || piece.raw_bytes > bytes - offset)
                return RQ_ECORRUPT;
        r = rq_read_whole(STDIN_FILENO, piece.packed ? b->packed : b->raw, piece.size);
        if (r < 0)
                return r;
        if (piece.packed && ZSTD_decompress(b->raw, sizeof b->raw, b->packed, piece.size) != piece.raw_bytes)
                return RQ_ECORRUPT;
        if (rq_crc32c(0, b->raw, piece.raw_bytes) != piece.crc)
                return RQ_ECORRUPT;
        *ret_size = piece.raw_bytes;
        return RQ_OK;
}

static rq_err read_database(int dir_fd, uint64_t bytes) {
        const files_io *io = &files_io_kernel;
        RQ_CLEANUP(rq_freep) buffers *b = malloc(sizeof *b);
        RQ_CLEANUP(rq_closep) int fd = io->open(io->context, dir_fd, SWAP_FILE_NAME, O_RDWR | O_CREAT | O_EXCL);
        rq_err r = b == NULL ? RQ_ENOMEM : fd < 0 ? files_io_error(errno) : RQ_OK;
        size_t size = 0;
        for (uint64_t offset = 0; r >= 0 && offset < bytes; offset += size) {
                r = read_piece(offset, bytes, b, &size);
                if (r >= 0)
                        r = files_io_write_at(io, fd, b->raw, size, offset);
        }
        return r;
}

static rq_err restore_image(int dir_fd, uint64_t *ret_index, bool *ret_begins_set, rq_buf *problem) {
        const files_io *io = &files_io_kernel;
        database_facts facts;
        state_file state;
        rq_err r = read_state(&state, ret_begins_set);
        if (r >= 0)
                r = read_database(dir_fd, state.database.bytes);
        if (r >= 0)
                r = swap_prepare(io, dir_fd, &facts, problem);
        if (r >= 0 && !database_facts_equal(&facts, &state.database))
                r = RQ_ECORRUPT;
        if (r < 0)
                return r;
        state.disk_id = rq_uuid_random();
        state.generation = 0;
        *ret_index = state.position.index;
        return swap_into_empty(io, dir_fd, &state);
}

/* --- a set of images ------------------------------------------------------------------------ */

typedef struct restored_image { uint64_t database, index; } restored_image;

static rq_err restore_named(int databases_fd, uint64_t number, rq_buf *images, rq_buf *problem) {
        char name[DATABASE_DIRECTORY_BYTES];
        restored_image image = { .database = number };
        RQ_CLEANUP(rq_closep) int fd = -1;
        bool begins_set;
        database_directory_name(number, "", name);
        rq_err r = directory_make(&files_io_kernel, databases_fd, name, &fd);
        if (r >= 0)
                r = restore_image(fd, &image.index, &begins_set, problem);
        return r < 0 ? r : rq_buf_append(images, &image, sizeof image);
}

static rq_err read_catalog(uint64_t bytes, database_catalog *ret_catalog) {
        RQ_CLEANUP(rq_buf_done) rq_buf file = {0};
        RQ_CLEANUP(rq_freep) buffers *b = malloc(sizeof *b);
        rq_err r = b == NULL ? RQ_ENOMEM : bytes > 2 * (uint64_t) CATALOG_BYTES_MAX ? RQ_ECORRUPT : RQ_OK;
        for (size_t size; r >= 0 && file.size < bytes;) {
                r = read_piece(file.size, bytes, b, &size);
                if (r >= 0)
                        r = rq_buf_append(&file, b->raw, size);
        }
        return r < 0 ? r : catalog_decode(rq_buf_bytes(&file), ret_catalog);
}

/* images: the default database first, then by rising number. */
static rq_err check_set(const database_catalog *catalog, const rq_buf *images, uint64_t ceiling, rq_buf *problem) {
        const restored_image *all = (const restored_image *) (const void *) images->data;
        const size_t count = images->size / sizeof *all;
        uint64_t highest = catalog->index;
        for (size_t i = 0, at = 0; i < catalog->count; i++) {
                const catalog_entry *e = &catalog->entries[i];
                while (at < count && all[at].database < e->number)
                        at++;
                if (at == count || all[at].database != e->number || all[at].index < e->durable_index) {
                        (void) rq_buf_printf(problem, "the base copy lacks the database \"%s\"", e->name);
                        return RQ_ECORRUPT;
                }
        }
        for (size_t i = 0; i < count; i++)
                highest = all[i].index > highest ? all[i].index : highest;
        return highest == ceiling && all[0].index >= catalog->index ? RQ_OK : RQ_ECORRUPT;
}

static rq_err restore_set(int dir_fd, uint64_t default_index, rq_buf *problem) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf images = {0};
        RQ_CLEANUP(rq_closep) int databases_fd = -1;
        uint8_t head[IMAGE_PART_HEAD_BYTES], ceiling[IMAGE_CEILING_BYTES + 1];
        image_part part = {0};
        rq_err r = rq_buf_append(&images, &(restored_image) { .index = default_index }, sizeof(restored_image));
        if (r >= 0)
                r = directory_make(&files_io_kernel, dir_fd, DATABASES_DIRECTORY, &databases_fd);
        while (r >= 0 && (r = rq_read_whole(STDIN_FILENO, head, sizeof head)) >= 0) {
                const uint64_t previous = part.database;
                if (!image_part_decode(head, &part) || (part.database != 0 && part.database <= previous))
                        return RQ_ECORRUPT;
                if (part.database == 0)
                        break;
                r = restore_named(databases_fd, part.database, &images, problem);
        }
        if (r >= 0)
                r = read_catalog(part.catalog_bytes, &catalog);
        if (r >= 0)
                r = rq_read_whole(STDIN_FILENO, ceiling, IMAGE_CEILING_BYTES);
        if (r >= 0 && read(STDIN_FILENO, ceiling + IMAGE_CEILING_BYTES, 1) != 0) /* the caller takes the last bytes */
                r = RQ_ECORRUPT;
        if (r >= 0)
                r = check_set(&catalog, &images, rq_get_u64(ceiling), problem);
        return r < 0 ? r : catalog_file_write(&files_io_kernel, dir_fd, &catalog);
}

static rq_err restore(int dir_fd, rq_buf *problem) {
        uint64_t index = 0;
        bool begins_set = false;
        const rq_err r = restore_image(dir_fd, &index, &begins_set, problem);
        return r < 0 || !begins_set ? r : restore_set(dir_fd, index, problem);
}

/* --- commands ------------------------------------------------------------------------------- */

int restored_store_main(int argc, char **argv) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(rq_closep) int dir_fd = -1;
        rq_log_open("rqd restore", RQ_LOG_PLAIN, LOG_INFO);
        if (argc != 2) {
                (void) fprintf(stderr, "rq-store restore is called by rqd restore\n");
                return RQ_EXIT_CONFIG;
        }
        if (mkdir(argv[1], 0750) == 0)
                dir_fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        const rq_err r = dir_fd < 0 ? rq_err_from_errno(errno) : restore(dir_fd, &problem);
        if (r >= 0)
                return 0;
        (void) rq_log_error(r, "Cannot write the database in %s%s%.*s", argv[1], problem.size > 0 ? ": " : "",
                            (int) problem.size, problem.size > 0 ? (const char *) problem.data : "");
        return RQ_EXIT_FAILURE;
}

int restored_settings_main(int argc, char **argv) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        state_file state;
        rq_log_open("rqd restore", RQ_LOG_PLAIN, LOG_INFO);
        if (argc != 2) {
                (void) fprintf(stderr, "rq-store settings is called by rqd restore\n");
                return RQ_EXIT_CONFIG;
        }
        RQ_CLEANUP(rq_closep) int dir_fd = open(argv[1], O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (dir_fd < 0) {
                (void) rq_log_error(rq_err_from_errno(errno), "Cannot open %s", argv[1]);
                return RQ_EXIT_FAILURE;
        }
        const rq_err r = state_file_read(&files_io_kernel, dir_fd, &state, &problem);
        if (r < 0) {
                (void) rq_log_error(r, "Cannot read the state in %s", argv[1]);
                return RQ_EXIT_FAILURE;
        }
        (void) printf("fk = %s\n", state.settings.foreign_keys ? "true" : "false");
        return fflush(stdout) == 0 ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}
