#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "io/checks.h"
#include "io/own_program.h"
#include "io/reach.h"

static const char check[] = "start";

/* --- what the programs say ------------------------------------------------------ */

/* A node with data runs without these services. Of rq-backup that is said of any node: it may have variables that only
 * its unit gives it. NULL: it doesn't start. */
static const char *starts_without(const rq_config *config, const char *line) {
        char store[PATH_MAX];
        const bool has_data = (size_t) snprintf(store, sizeof store, "%s/store", rq_config_data_dir(config)) <
                                      sizeof store && access(store, F_OK) == 0;
        return strstr(line, "rq-backup error: ") != NULL                  ? "backups"
               : !has_data                                                ? NULL
               : strstr(line, "rq-discovery error: ") != NULL             ? "discovery"
               : strstr(line, "rq-cdc error: ") != NULL                   ? "change data capture"
                                                                          : NULL;
}

/* Unknown keys are a note, and misspelled ones a warning (docs/internals/tools.md#alarms). False: the line is about
 * something else. */
static bool report_unknown_keys(findings *f, const char *line) {
        const bool is_misspelled = rq_reports_misspelling(line);
        const char *mark = is_misspelled ? " error: " : " warning: ", *text = strstr(line, mark);
        if (text == NULL || strstr(text, "unknown keys") == NULL)
                return false;
        finding_remedy(findings_add(f, "config", is_misspelled ? FINDING_WARNING : FINDING_OK, "%s",
                                    text + strlen(mark)),
                       "rq ignores these keys: correct their spelling, or remove them");
        return true;
}

/* Users, certificates and all else that a start refuses, in the words of who refuses it. */
static void check_words(findings *f, const rq_config *config, char *const *argv) {
        RQ_CLEANUP(rq_freep) char *said = malloc(OWN_PROGRAM_SAID_BYTES);
        int status;
        if (said == NULL || !own_program_run("rqd", "--check-config", argv, said, &status))
                return;
        const bool is_refused = WEXITSTATUS(status) == RQ_EXIT_CONFIG;
        if (!is_refused)
                (void) findings_add(f, check, FINDING_OK,
                                    "the services accept the current configuration, users and certificates");
        for (char *rest = said, *line; (line = strsep(&rest, "\n")) != NULL;) {
                const char *text = strstr(line, " error: ");
                if (report_unknown_keys(f, line) || text == NULL || !is_refused)
                        continue;
                const char *without = starts_without(config, line);
                const bool hidden = geteuid() != 0 && strcasestr(text, "permission denied") != NULL;
                finding *found = hidden            ? findings_add(f, check, FINDING_UNKNOWN, "%s", text + 8)
                                 : without != NULL ? findings_add(f, check, FINDING_WARNING,
                                                                  "after the next start, the node may run without %s: "
                                                                  "%s", without,
                                                                  text + 8)
                                                   : findings_add(f, check, CRITICAL_AS(config_invalid),
                                                                  "the next start will fail: %s", text + 8);
                finding_remedy(found, hidden ? "run rqd doctor as root"
                                             : "correct it; a running node keeps its current configuration");
        }
}

/* --- whose files ------------------------------------------------------------------ */

static bool begins(const char *text, const char *with) { return strncmp(text, with, strlen(with)) == 0; }

/* Opened as that user would; 0, or the error. */
static int open_as(const struct passwd *user, const char *path, int flags) {
        int status;
        const struct group *group = getgrnam("rq");
        const gid_t gid = group != NULL ? group->gr_gid : user->pw_gid;
        const pid_t pid = fork();
        if (pid == 0) {
                if (setgroups(1, &gid) != 0 || setgid(gid) != 0 || setuid(user->pw_uid) != 0)
                        _exit(0);
                _exit(open(path, flags | O_CLOEXEC | O_NONBLOCK) < 0 ? errno : 0);
        }
        return pid > 0 && waitpid(pid, &status, 0) == pid && WIFEXITED(status) ? WEXITSTATUS(status) : 0;
}

/* The services of the package have users and sandboxes of their own: what root can read, they needn't. */
static void check_reader(findings *f, const char *flag, const char *path, const char *service, bool is_needed) {
        static const char *const hidden[] = { "/home", "/root", "/run/user", "/tmp", "/var/tmp" };
        const struct passwd *user = getpwnam(service);
        const finding_state state = is_needed ? CRITICAL_AS(config_invalid) : FINDING_WARNING;
        char own[64], folder[PATH_MAX];
        if (path[0] != '/' || user == NULL)
                return;
        (void) snprintf(own, sizeof own, "/etc/rq/credentials/%s/", service + 3);
        if (begins(path, own) || begins(path, "/run/credentials/"))
                return; /* handed over */
        for (size_t i = 0; i < sizeof hidden / sizeof hidden[0]; i++)
                if (begins(path, hidden[i]) && path[strlen(hidden[i])] == '/') {
                        finding_remedy(findings_add(f, check, state, "-%s %s: %s cannot access that directory",
                                                    flag, path, service),
                                       "move it to %s", own);
                        return;
                }
        if (open_as(user, path, O_RDONLY) != EACCES)
                return;
        finding *found = findings_add(f, check, state, "-%s %s: the user %s cannot read it, so %s next start will fail",
                                                       flag,
                                      path, service, is_needed ? "the" : "that service's");
        const size_t folder_size = (size_t) (strrchr(path, '/') - path);
        (void) snprintf(folder, sizeof folder, "%.*s/.", (int) folder_size, path);
        const bool is_closed = open_as(user, folder, O_PATH) == EACCES; /* it may not go through */
        folder[folder_size] = '\0';
        if (strcmp(flag, "config") == 0 && is_closed) /* for all services */
                finding_remedy(found, "chgrp rq %s %s && chmod g+rX %s %s", folder, path, folder, path);
        else if (strcmp(flag, "config") == 0)
                finding_remedy(found, "chgrp rq %s && chmod g+r %s", path, path);
        else if (is_closed)
                finding_remedy(found, "chgrp rq %s && chmod g+rx %s", folder, folder);
        else
                finding_remedy(found, "move it to %s, where owner and mode do not matter, or run chown %s %s",
                                      own, service,
                               path);
}

static void check_readers(findings *f, const rq_config *config) {
        /* A node serves without the last three services: check_words() warns of their faults, too. */
        static const struct { const char *flag, *service; bool is_needed;
        } files[] = {
                { "config", "rq-store", true },            { "auth", "rq-gateway", true },
                { "http-cert", "rq-gateway", true },       { "http-key", "rq-gateway", true },
                { "http-ca-cert", "rq-gateway", true },    { "node-cert", "rq-consensus", true },
                { "node-key", "rq-consensus", true },      { "node-ca-cert", "rq-consensus", true },
                { "auto-backup", "rq-backup", false },     { "disco-config", "rq-discovery", false },
                { "cdc-config", "rq-cdc", false },
        };
        if (geteuid() != 0 || !reach_is_by_units(config))
                return;
        const bool witness = rq_config_bool(config, "witness"); /* its one service reads the users, too */
        for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
                if (!witness || strncmp(files[i].flag, "http-", 5) != 0)
                        check_reader(f, files[i].flag, rq_config_string(config, files[i].flag),
                                     witness ? "rq-consensus" : files[i].service, files[i].is_needed);
}

void check_start(findings *f, const rq_config *config, char *const *argv) {
        check_data(f, config);
        check_readers(f, config);
        check_words(f, config, argv);
}
