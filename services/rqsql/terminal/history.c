#include "terminal/history.h"

#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"

char *history_path(void) {
        const char *named = getenv("RQSQL_HISTORY"), *home = getenv("HOME");
        char *path = NULL;
        if (named != NULL)
                return named[0] != '\0' ? strdup(named) : NULL;
        return home != NULL && asprintf(&path, "%s/.rqsql_history", home) >= 0 ? path : NULL;
}

static void unescape(char *line) {
        char *to = line;
        for (; *line != '\0' && *line != '\n'; line++) {
                if (line[0] == '\\' && (line[1] == 'n' || line[1] == '\\'))
                        *to++ = *++line == 'n' ? '\n' : '\\';
                else
                        *to++ = *line;
        }
        *to = '\0';
}

static void put(FILE *file, const char *statement) {
        for (; *statement != '\0'; statement++) {
                if (*statement == '\n' || *statement == '\\')
                        (void) fputs(*statement == '\n' ? "\\n" : "\\\\", file);
                else
                        (void) fputc(*statement, file);
        }
        (void) fputc('\n', file);
}

/* Its last entries, in a new file that takes its place. */
static void cut(const char *path, FILE *file, size_t entries) {
        RQ_CLEANUP(rq_freep) char *part = NULL;
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0;
        const int fd = asprintf(&part, "%s.XXXXXX", path) >= 0 ? mkstemp(part) : -1;
        FILE *shorter = fd >= 0 ? fdopen(fd, "w") : NULL;
        if (shorter == NULL)
                return;
        rewind(file);
        for (; getline(&line, &capacity, file) >= 0; entries--)
                if (entries <= HISTORY_ENTRIES)
                        (void) fputs(line, shorter);
        const bool is_whole = ferror(shorter) == 0; /* fclose() tells only of what it writes itself */
        if (fclose(shorter) != 0 || !is_whole || rename(part, path) < 0)
                (void) unlink(part);
}

void history_load(const char *path, void (*on_entry)(void *arg, const char *statement), void *arg) {
        RQ_CLEANUP(rq_freep) char *line = NULL;
        size_t capacity = 0, entries = 0;
        FILE *file = fopen(path, "re");
        if (file == NULL)
                return;
        while (getline(&line, &capacity, file) >= 0) {
                unescape(line);
                on_entry(arg, line);
                entries++;
        }
        if (entries > 2 * HISTORY_ENTRIES)
                cut(path, file, entries);
        (void) fclose(file);
}

void history_add(const char *path, const char *statement) {
        const int fd = open(path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600); /* statements may hold secrets */
        FILE *file = fd >= 0 ? fdopen(fd, "a") : NULL;
        if (file == NULL)
                return;
        put(file, statement);
        (void) fclose(file);
}
