#include "task/control.h"

#include <stdarg.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "client/show/text.h"

void control_done(control *c, const char *format, ...) {
        RQ_CLEANUP(rq_freep) char *text = NULL;
        va_list args;
        va_start(args, format);
        if (vasprintf(&text, format, args) < 0)
                text = NULL;
        va_end(args);
        if (c->s.style.form == ROWS_JSON)
                (void) fputs("{\"done\":true}", c->s.out);
        else if (text != NULL)
                text_put_shown(c->s.out, rq_bytes_text(text), false);
        (void) fputc('\n', c->s.out);
}

bool control_agreed(const control *c, const char *task, const char *question) {
        char answer[16];
        if (c->yes)
                return true;
        if (!isatty(STDIN_FILENO)) {
                session_usage_error(&c->s, "%s needs confirmation, but stdin is not a terminal. Pass --yes to proceed",
                                    task);
                return false;
        }
        (void) fflush(stdout);
        if (c->s.http.database.name[0] != '\0')
                (void) fprintf(stderr, "Database %s: ", c->s.http.database.name);
        (void) fprintf(stderr, "%s [y/N] ", question);
        return fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}
