#include "core/command.h"

#include <ctype.h>
#include <string.h>

#include "base/edit_distance.h"
#include "config/rqd_commands.h"

#define RUN "rqd DATA_DIR runs a node, and creates it if necessary"
#define STOP "stop rqd with SIGTERM or Ctrl-C (under systemd: systemctl stop rq.target)"

static const struct { const char *word; command_kind kind; const char *meant; } commands[] = {
#define X(name, kind) { name, kind, "did you mean rqd " name "?" },
        RQD_COMMANDS(X)
#undef X
};

/* Commands of other programs of this kind. */
static const struct { const char *word, *advice; } others[] = {
        { "status", "use rqctl status, or rqd doctor" },
        { "nodes", "use rqctl nodes" },
        { "start", RUN }, { "run", RUN }, { "serve", RUN }, { "init", RUN },
        { "stop", STOP }, { "shutdown", STOP }, { "restart", STOP },
        { "reload", "send SIGHUP to rqd to reload users, certificates and the log level" },
        { "join", "rqd -join HOST:PORT DATA_DIR joins a cluster" },
        { "remove", "use rqctl node remove NODE" },
        { "backup", "use rqd backup-now for an automatic backup, or rqctl backup --all FILE for a copy" },
        { "shell", "use rqsql" },
        { "check", "rqd --check-config, or rqd doctor" },
        { "check-config", "rqd --check-config" }, { "print-config", "rqd --print-config" },
        { "upgrade", "stop rqd, install the new version, start it" },
};

command_kind command_of(const char *word, const char **ret_advice) {
        char lower[RQ_EDIT_WORD_BYTES_MAX + 1];
        size_t size = strlen(word), distance;
        for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
                if (strcmp(word, commands[i].word) == 0)
                        return commands[i].kind;
        if (size > RQ_EDIT_WORD_BYTES_MAX || strchr(word, '/') != NULL)
                return COMMAND_NONE;
        for (size_t i = 0; i <= size; i++)
                lower[i] = (char) tolower((unsigned char) word[i]);
        for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
                if (strcmp(lower, others[i].word) == 0) {
                        *ret_advice = others[i].advice;
                        return COMMAND_WRONG;
                }
        /* The first letter is seldom wrong: "sector" is no "doctor". */
        for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
                if (commands[i].kind != COMMAND_NONE && lower[0] == commands[i].word[0] &&
                    rq_is_mistyped(rq_bytes_text(lower), rq_bytes_text(commands[i].word), &distance)) {
                        *ret_advice = commands[i].meant;
                        return COMMAND_WRONG;
                }
        return COMMAND_NONE;
}
