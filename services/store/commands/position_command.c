#include "commands/position_command.h"

#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/whole_io.h"
#include "disk/catalog_file.h"
#include "disk/incoming.h"
#include "disk/state_file.h"
#include "folder/owner.h"
#include "log/log.h"
#include "service/service.h"
#include "stopped_store.h"
#include "storage/files.h"

static int open_directory(int parent_fd, const char *path) {
        return openat(parent_fd, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Without its runtime record, opening the database would drop commits that a start would keep. */
static void settle(int store_fd, const char *path, const char *run_dir) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        RQ_CLEANUP(rq_closep) int run_fd = open_directory(AT_FDCWD, run_dir), lock_fd = -1;
        state_file on_disk;
        store_state state;
        files *f = NULL;
        sqlite3 *db;
        if (rq_become_owner(store_fd, path) < 0 || rq_folder_lock(store_fd, "lock", path, 0, &lock_fd) < 0 ||
            incoming_finish(&files_io_kernel, store_fd) < 0 || run_fd < 0 ||
            state_file_read(&files_io_kernel, store_fd, &on_disk, &problem) < 0)
                return;
        const files_options options = { .foreign_keys = on_disk.settings.foreign_keys };
        rq_err r = files_open_with(&options, store_fd, path, run_fd, &f, &state, &problem);
        if (r >= 0)
                r = files_open_writer(f, &db);
        if (r >= 0)
                r = files_checkpoint(f, &state, true);
        (void) files_free(f);
        if (r < 0)
                (void) rq_log_error(r, "Cannot open the database in %s: %.*s", path, (int) problem.size,
                                    problem.size > 0 ? (const char *) problem.data : "");
}

/* As router_open() decides: a catalog counts once the default database has reached it. */
static bool read_position(int store_fd, stopped_store *ret_position) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        RQ_CLEANUP(rq_closep) int databases_fd = open_directory(store_fd, DATABASES_DIRECTORY);
        store_state main, furthest;
        if (!state_file_position(store_fd, ".", &main))
                return false;
        furthest = main;
        if (databases_fd >= 0)
                database_directories_raise(databases_fd, &furthest);
        const bool has_floor = catalog_file_read(&files_io_kernel, store_fd, &catalog) >= 0 &&
                               catalog.index <= main.index;
        *ret_position = (stopped_store) {
                .database_id = main.database_id, .index = has_floor ? catalog.index : main.index,
                .term = has_floor ? catalog.term : main.term, .clock_us = main.clock_us,
                .furthest_index = furthest.index,
        };
        return true;
}

int position_main(int argc, char **argv) {
        char path[PATH_MAX];
        stopped_store position;
        rq_log_open("rqd recover", RQ_LOG_PLAIN, LOG_ERR);
        if (argc != 2 && argc != 3) {
                (void) fprintf(stderr, "rq-store " STOPPED_STORE_COMMAND " is called by rqd recover\n");
                return RQ_EXIT_CONFIG;
        }
        (void) snprintf(path, sizeof path, "%s/store", argv[1]);
        RQ_CLEANUP(rq_closep) int store_fd = open_directory(AT_FDCWD, path);
        if (store_fd >= 0 && argc == 3)
                settle(store_fd, path, argv[2]);
        RQ_CLEANUP(rq_closep) int installing_fd = store_fd >= 0 ? open_directory(store_fd, INSTALLING_DIRECTORY) : -1;
        if (store_fd < 0 || !((installing_fd >= 0 && read_position(installing_fd, &position)) ||
                              read_position(store_fd, &position)))
                return RQ_EXIT_FAILURE;
        position.is_installing = installing_fd >= 0;
        const rq_err r = rq_write_whole(STDOUT_FILENO, rq_bytes_of(&position, sizeof position));
        return r < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
}
