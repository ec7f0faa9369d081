/* The commands of psql that have no dot command here. */
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/temporary.h"
#include "client/show/text.h"
#include "client/sql/node_sql.h"
#include "interpreter/commands.h"
#include "interpreter/input.h"

void command_expanded(session *s, int count, char **words) {
        (void) count, (void) words;
        const bool was = s->style.form == ROWS_LINE;
        const row_form next = was ? s->narrow : ROWS_LINE;
        if (!was)
                s->narrow = s->style.form;
        s->style.form = next;
        if (s->interactive)
                (void) fprintf(s->out, "Rows are shown in mode %s.\n", row_form_name(next));
}

void command_connection(session *s, int count, char **words) {
        char place[256];
        (void) count, (void) words;
        (void) fprintf(s->out, "Connected to %s", http_place(&s->http, place, sizeof place));
        if (s->http.user != NULL) {
                (void) fputs(" as ", s->out);
                text_put_shown(s->out, rq_bytes_text(s->http.user), false);
        }
        (void) fputs(".\n", s->out);
}

static const char *editor(void) {
        static const char *const names[] = { "VISUAL", "EDITOR" };
        for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
                const char *found = getenv(names[i]);
                if (found != NULL && found[0] != '\0')
                        return found;
        }
        return "vi";
}

/* Puts the statement into a file, and returns whether people have saved another one there. */
static bool let_edit(session *s, const char *path, int fd) {
        RQ_CLEANUP(rq_freep) char *program = NULL;
        const rq_bytes text = rq_buf_bytes(&s->last);
        FILE *file = fdopen(fd, "w");
        if (file == NULL) {
                (void) close(fd);
                return false;
        }
        (void) fwrite(text.data, 1, text.size, file);
        if (text.size > 0)
                (void) fputc('\n', file);
        if (fclose(file) != 0 || asprintf(&program, "%s '%s'", editor(), path) < 0)
                return false;
        (void) fflush(stdout);
        const int status = system(program);
        if (status != 0)
                session_error(s, "the editor has failed: %s. $EDITOR names another one", editor());
        return status == 0;
}

void command_edit(session *s, int count, char **words) {
        RQ_CLEANUP(rq_freep) char *path = NULL;
        (void) count, (void) words;
        if (!s->interactive || s->source != NULL) {
                session_error(s, "\\e is for people at a terminal");
                return;
        }
        const int fd = asprintf(&path, "%s/rqsql-XXXXXX.sql", rq_temporary_directory()) >= 0
                               ? mkostemps(path, 4, O_CLOEXEC)
                               : -1;
        if (fd < 0) {
                session_error(s, "%s: %s", path != NULL ? path : "", strerror(errno));
                return;
        }
        FILE *file = let_edit(s, path, fd) ? fopen(path, "re") : NULL;
        if (file != NULL) {
                input_read(s, file, NULL);
                (void) fclose(file);
        }
        (void) unlink(path);
}
