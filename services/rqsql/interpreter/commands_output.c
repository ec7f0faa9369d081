/* Where results go, and what stands between their values. */
#include <stdlib.h>

#include "base/cleanup.h"
#include "interpreter/commands.h"

enum { WIDTH_MAX = 10000 };

/* sqlite3 takes all behind | for the program's command. */
static bool write_to(session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        rq_err r = rq_buf_append_text(&name, words[1]);
        for (int i = 2; r >= 0 && i < count && words[1][0] == '|'; i++)
                r = rq_buf_printf(&name, " %s", words[i]);
        if (r >= 0)
                r = rq_buf_append(&name, "", 1);
        if (r < 0)
                session_error(s, "%s", rq_err_text(r));
        return r >= 0 && session_write_to_name(s, (const char *) name.data);
}

void command_output(session *s, int count, char **words) {
        if (count == 1)
                session_write_to(s, NULL);
        else
                (void) write_to(s, count, words);
}

void command_once(session *s, int count, char **words) {
        if (count == 1)
                session_write_to(s, NULL);
        else
                s->once = write_to(s, count, words);
}

void command_width(session *s, int count, char **words) {
        const size_t wanted = (size_t) count - 1;
        for (size_t i = 0; i < wanted && i < WIDTHS_MAX; i++) {
                char *end;
                const long width = strtol(words[i + 1], &end, 10);
                if (end == words[i + 1] || *end != '\0' || width < -WIDTH_MAX || width > WIDTH_MAX) {
                        session_error(s, ".width takes numbers up to %d, not %s", WIDTH_MAX, words[i + 1]);
                        return;
                }
                s->widths[i] = (int) width;
        }
        s->style.widths = s->widths;
        s->style.width_count = wanted < WIDTHS_MAX ? wanted : WIDTHS_MAX;
}

void command_separator(session *s, int count, char **words) {
        (void) session_set_separators(s, words[1], count > 2 ? words[2] : NULL);
}
