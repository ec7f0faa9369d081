#include "io/links.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/sibling.h"
#include "config/rqd_commands.h"
#include "core/programs.h"
#include "service/service.h"

#define NAME(name, function) name,
static const char *const names[] = { RQ_PROGRAMS(NAME) };
enum { NAME_COUNT = sizeof names / sizeof names[0] };

static bool is_same_file(int directory_fd, const char *name, const char *other) {
        struct stat a, b;
        return fstatat(directory_fd, name, &a, 0) == 0 && stat(other, &b) == 0 && a.st_dev == b.st_dev &&
               a.st_ino == b.st_ino;
}

static bool names_are_free(int directory_fd, const char *directory, const char *file) {
        bool are_free = true;
        for (size_t i = 0; i < NAME_COUNT; i++) {
                struct stat st;
                if (fstatat(directory_fd, names[i], &st, AT_SYMLINK_NOFOLLOW) < 0 ||
                    is_same_file(directory_fd, names[i], file))
                        continue;
                (void) fprintf(stderr, "rqd links: %s/%s exists, and is not a link to %s.\n", directory, names[i],
                               file);
                are_free = false;
        }
        if (!are_free)
                (void) fputs("rqd links: no link was created. Remove these files, or name another directory.\n",
                             stderr);
        return are_free;
}

static bool create_links(int directory_fd, const char *directory, const char *file, const char *target) {
        for (size_t i = 0; i < NAME_COUNT; i++) {
                const int error = symlinkat(target, directory_fd, names[i]) == 0 ? 0 : errno;
                if (error == 0 || is_same_file(directory_fd, names[i], file))
                        continue;
                (void) fprintf(stderr, "rqd links: cannot create %s/%s: %s. Name a directory that you can write to: "
                               "rqd links DIR\n", directory, names[i], strerror(error));
                return false;
        }
        return true;
}

static int link_programs(const char *directory) {
        char file[PATH_MAX] = "", own_directory[PATH_MAX];
        if (!rq_is_one_file()) {
                (void) fputs("rqd links: this installation has separate programs, and needs no links. "
                             "To create a data directory of that name: rqd ./links\n", stderr);
                return RQ_EXIT_CONFIG;
        }
        if (readlink("/proc/self/exe", file, sizeof file - 1) < 0 || access(file, F_OK) < 0) {
                (void) fprintf(stderr, "rqd links: cannot find this program's file through /proc/self/exe: %s\n",
                               strerror(errno));
                return RQ_EXIT_FAILURE;
        }
        const char *name = strrchr(file, '/') + 1;
        (void) snprintf(own_directory, sizeof own_directory, "%.*s", (int) (name - file - (name > file + 1)), file);
        directory = directory ?: own_directory;
        RQ_CLEANUP(rq_closep) int fd = open(directory, O_PATH | O_DIRECTORY | O_CLOEXEC);
        if (fd < 0) {
                (void) fprintf(stderr, "rqd links: cannot open %s: %s. Name an existing directory.\n", directory,
                               strerror(errno));
                return RQ_EXIT_FAILURE;
        }
        /* Links next to the file are relative, so that the directory can be moved. */
        const char *target = is_same_file(fd, ".", own_directory) ? name : file;
        if (!names_are_free(fd, directory, file) || !create_links(fd, directory, file, target))
                return RQ_EXIT_FAILURE;
        (void) printf("rqctl, rqsql, rq-proxy and the services in %s are links to %s\n", directory, file);
        return RQ_EXIT_OK;
}

static bool is_help(const char *word) {
        return strcmp(word, "--help") == 0 || strcmp(word, "-help") == 0 || strcmp(word, "-h") == 0;
}

int links_command(char *const *words) {
        for (char *const *word = words; *word != NULL; word++) {
                if (is_help(*word))
                        return fputs(RQD_LINKS_USAGE, stdout) < 0 ? RQ_EXIT_FAILURE : RQ_EXIT_OK;
                if (word > words || **word == '-') {
                        (void) fprintf(stderr, "rqd links: %s %s\n\n" RQD_LINKS_USAGE,
                                       **word == '-' ? "unknown option" : "unexpected argument", *word);
                        return RQ_EXIT_CONFIG;
                }
        }
        return link_programs(words[0]);
}
