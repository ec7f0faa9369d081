#include "commands/page_commands.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "config/rqd_commands.h"
#include "disk/catalog_file.h"
#include "disk/repaired_files.h"
#include "disk/repairs_file.h"
#include "disk/state_file.h"
#include "disk/stopped_pages.h"
#include "folder/owner.h"
#include "log/log.h"
#include "service/service.h"

enum { LINES_MAX = 20 };

static int open_store(const char *data_dir, char path[static PATH_MAX]) {
        (void) snprintf(path, PATH_MAX, "%s/store", data_dir);
        return open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int open_database(int store_fd, uint64_t number) {
        char name[DATABASE_DIRECTORY_BYTES], path[sizeof DATABASES_DIRECTORY + DATABASE_DIRECTORY_BYTES];
        database_directory_name(number, "", name);
        (void) snprintf(path, sizeof path, DATABASES_DIRECTORY "/%s", name);
        return openat(store_fd, number == DEFAULT_DATABASE ? "." : path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* 0: the text is no number. */
static uint64_t number_of(const char *text) {
        return text[strspn(text, "0123456789")] == '\0' ? strtoull(text, NULL, 10) : 0;
}

static void print_pages(const stopped_pages *found) {
        (void) printf("page%s", found->damaged_count > 1 ? "s" : "");
        for (uint32_t i = 0; i < found->damaged_count; i++)
                (void) printf("%s %" PRIu32, i > 0 ? "," : "", found->damaged[i]);
        (void) printf("%s of %" PRIu32, found->has_more ? " and more" : "", found->pages);
}

/* --- verifying --------------------------------------------------------------------------------- */

typedef struct survey {
        int store_fd;
        database_catalog catalog;
        uint64_t database_count, verified_count, unverified_count, unfinished_count, line_count;
} survey;

static void survey_done(survey *s) {
        rq_closep(&s->store_fd);
        catalog_done(&s->catalog);
}

/* The lock is released at once, so that the node can start. */
static bool is_running(int store_fd) {
        RQ_CLEANUP(rq_closep) int fd = openat(store_fd, "lock", O_RDONLY | O_CLOEXEC);
        return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) < 0;
}

/* A database that is dropped, or newer than the catalog's file, has only its id. */
static void print_name(const survey *s, uint64_t number) {
        const catalog_entry *entry = catalog_find(&s->catalog, number);
        if (number == DEFAULT_DATABASE || (entry != NULL && entry->state == DATABASE_LIVE))
                (void) printf("database \"%s\"", number == DEFAULT_DATABASE ? DEFAULT_DATABASE_NAME : entry->name);
        else
                (void) printf("the database with id %" PRIu64, number);
}

static void survey_database(survey *s, uint64_t number) {
        RQ_CLEANUP(rq_closep) int fd = open_database(s->store_fd, number);
        stopped_pages found = {0};
        if (fd >= 0 && repaired_files_are_placeholder(fd)) {
                (void) printf("damaged ");
                print_name(s, number);
                (void) printf(" is damaged: its files are quarantined in store/aside\n");
                return;
        }
        const rq_err r = fd < 0 ? rq_err_from_errno(errno) : stopped_pages_verify(fd, &found);
        if (r == RQ_ENOENT && faccessat(fd, STATE_FILE_NAME, F_OK, 0) < 0) /* it was never opened */
                return;
        s->unfinished_count += r == RQ_EAGAIN;
        if (r >= 0 && found.damaged_count == 0) {
                s->database_count++;
                s->verified_count += found.pages - found.unverified_count;
                s->unverified_count += found.unverified_count;
        } else if (r != RQ_EAGAIN && s->line_count++ < LINES_MAX) {
                (void) printf(r < 0 ? "unknown " : "damaged ");
                print_name(s, number);
                if (r < 0) {
                        (void) printf(" cannot be verified: %s\n", rq_err_text(r));
                        return;
                }
                (void) printf(" is damaged: ");
                print_pages(&found);
                (void) printf("\n");
        }
}

static void survey_named(survey *s) {
        RQ_CLEANUP(rq_closep) int fd = openat(s->store_fd, DATABASES_DIRECTORY, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        DIR *directory = fd >= 0 ? fdopendir(fd) : NULL;
        if (directory == NULL)
                return;
        fd = -1;
        for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
                if (number_of(entry->d_name) != 0)
                        survey_database(s, number_of(entry->d_name));
        (void) closedir(directory);
}

static void print_summary(const survey *s) {
        if (s->line_count > LINES_MAX)
                (void) printf("unknown %" PRIu64 " more databases are damaged or cannot be verified\n",
                              s->line_count - LINES_MAX);
        if (s->database_count + s->unfinished_count == 0)
                return;
        (void) printf("verified %" PRIu64 " pages in %" PRIu64 " database%s match their checksums", s->verified_count,
                      s->database_count, s->database_count == 1 ? "" : "s");
        if (s->unverified_count > 0)
                (void) printf("; %" PRIu64 " have none until the node has run", s->unverified_count);
        if (s->unfinished_count > 0)
                (void) printf("; %" PRIu64 " skipped for an unfinished checkpoint", s->unfinished_count);
        (void) printf("\n");
}

int verify_pages_main(int argc, char **argv) {
        char path[PATH_MAX];
        rq_log_open("rqd doctor", RQ_LOG_PLAIN, LOG_ERR);
        if (argc != 2) {
                (void) fprintf(stderr, "rq-store verify-pages is called by rqd doctor\n");
                return RQ_EXIT_CONFIG;
        }
        RQ_CLEANUP(survey_done) survey s = { .store_fd = open_store(argv[1], path) };
        if (s.store_fd < 0 || is_running(s.store_fd)) /* the doctor's check of the directories covers permissions */
                return RQ_EXIT_OK;
        (void) catalog_file_read(&files_io_kernel, s.store_fd, &s.catalog);
        survey_database(&s, DEFAULT_DATABASE);
        survey_named(&s);
        print_summary(&s);
        return fflush(stdout) == 0 ? RQ_EXIT_OK : RQ_EXIT_FAILURE;
}

/* --- accepting --------------------------------------------------------------------------------- */

static rq_err find_database(int store_fd, const char *name, uint64_t *ret_number, int *ret_fd) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        (void) catalog_file_read(&files_io_kernel, store_fd, &catalog);
        const bool is_default = strcmp(name, DEFAULT_DATABASE_NAME) == 0;
        const catalog_entry *entry = catalog_find_live(&catalog, name);
        const uint64_t number = is_default ? DEFAULT_DATABASE : entry != NULL ? entry->number : number_of(name);
        const int fd = is_default || number != 0 ? open_database(store_fd, number) : -1;
        if (fd < 0)
                return rq_log_error(RQ_ENOENT, "Cannot find the database \"%s\"", name);
        *ret_number = number;
        *ret_fd = fd;
        return RQ_OK;
}

static rq_err accept_database(int store_fd, const char *name) {
        RQ_CLEANUP(rq_closep) int fd = -1;
        stopped_pages found;
        uint64_t number = 0;
        rq_err r = find_database(store_fd, name, &number, &fd);
        if (r < 0)
                return r;
        if (repaired_files_are_placeholder(fd)) {
                (void) fprintf(stderr, "rqd accept-damage: the database \"%s\" could not be opened, and its files are "
                               "in store/aside. See \"Salvaging a database\" in the troubleshooting guide\n", name);
                return RQ_ENOENT;
        }
        r = stopped_pages_verify(fd, &found);
        if (r >= 0)
                r = stopped_pages_accept(fd);
        if (r >= 0)
                r = repairs_file_forget(store_fd, number);
        if (r < 0) {
                (void) fprintf(stderr, "rqd accept-damage: cannot accept the database \"%s\": %s\n", name,
                               r == RQ_EAGAIN      ? "a checkpoint is unfinished. Start the node, and stop it again"
                               : r == RQ_EDIVERGED ? "the header of its file is destroyed. Restore a backup"
                                                   : rq_err_text(r));
                return r;
        }
        (void) printf("Accepted the content of database \"%s\". ", name);
        if (found.damaged_count > 0) {
                (void) printf("Rows in ");
                print_pages(&found);
                (void) printf(" may be wrong or missing.\n");
        } else {
                (void) printf("No page failed its checksum.\n");
        }
        (void) printf("In a cluster, members on which this database is damaged will copy it from this node.\n");
        return RQ_OK;
}

/* Takes "--name VALUE" or "--name=VALUE" at argv[*i]. */
static bool take_value(char **argv, int *i, const char *option, const char **value) {
        const size_t size = strlen(option);
        const char *word = argv[*i];
        if (strncmp(word, option, size) != 0 || (word[size] != '=' && (word[size] != '\0' || argv[*i + 1] == NULL)))
                return false;
        *value = word[size] == '=' ? word + size + 1 : argv[++*i];
        return true;
}

static int refuse_usage(const char *problem, const char *word) {
        (void) fprintf(stderr, "rqd accept-damage: %s%s\n%s", problem, word, RQD_ACCEPT_DAMAGE_USAGE);
        return RQ_EXIT_CONFIG;
}

int accept_damage_main(int argc, char **argv) {
        const char *database = DEFAULT_DATABASE_NAME, *data_dir = NULL;
        char path[PATH_MAX];
        rq_log_open("rqd accept-damage", RQ_LOG_PLAIN, LOG_INFO);
        for (int i = 1; i < argc; i++) {
                if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-help") == 0 || strcmp(argv[i], "-h") == 0)
                        return fputs(RQD_ACCEPT_DAMAGE_USAGE, stdout) < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
#define X(variable, name)                                                                                              \
        if (take_value(argv, &i, "--" name, &(variable)))                                                              \
                continue;
                RQD_ACCEPT_DAMAGE_VALUES(X)
#undef X
                if (argv[i][0] == '-' || data_dir != NULL)
                        return refuse_usage("unknown option or argument, or one without its value: ", argv[i]);
                data_dir = argv[i];
        }
        if (data_dir == NULL)
                return refuse_usage("the data directory is missing", "");
        RQ_CLEANUP(rq_closep) int store_fd = open_store(data_dir, path), lock_fd = -1;
        const rq_err r = store_fd < 0 ? rq_log_error(rq_err_from_errno(errno), "Cannot open %s", path)
                                      : rq_become_owner(store_fd, path);
        if (r < 0 || rq_folder_lock(store_fd, "lock", path, 0, &lock_fd) < 0)
                return RQ_EXIT_FAILURE;
        return accept_database(store_fd, database) < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
}
