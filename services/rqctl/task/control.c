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
        if (c->s.style.form == ROWS_JSON) {
                control_put_json(c, rq_bytes_text("{\"done\":true}"));
                return;
        }
        text_put_shown(c->s.out, rq_bytes_text(text ?: ""), false);
        (void) fprintf(c->s.out, "%s\n", c->target.note);
}

void control_put_json(const control *c, rq_bytes object) {
        const char *name = c->target.database.name;
        const uint8_t *end = name[0] != '\0' && object.size > 0 ? memrchr(object.data, '}', object.size) : NULL;
        if (end != NULL)
                (void) fprintf(c->s.out, "%.*s,\"database\":\"%s\"}\n", (int) (end - object.data),
                               (const char *) object.data, name);
        else
                (void) fprintf(c->s.out, "%.*s\n", (int) object.size, (const char *) object.data);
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
        const char *name = c->target.database.name[0] != '\0' ? c->target.database.name : c->s.http.database.name;
        if (name[0] != '\0')
                (void) fprintf(stderr, "Database %s: ", name);
        (void) fprintf(stderr, "%s [y/N] ", question);
        return fgets(answer, sizeof answer, stdin) != NULL && (answer[0] == 'y' || answer[0] == 'Y');
}
