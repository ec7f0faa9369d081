/* Commands about the statements that people run. */
#include <stdlib.h>
#include <strings.h>
#include <sys/wait.h>
#include <time.h>

#include "base/cleanup.h"
#include "base/time_text.h"
#include "base/parameter_name.h"
#include "execute/statement.h"
#include "interpreter/commands.h"

static void list_parameters(session *s) {
        for (const parameter *p = s->parameters; p != NULL; p = p->next)
                (void) fprintf(s->out, "%s%s %s\n", p->name[0] == '?' || p->name[0] == '#' ? "" : ":",
                               p->name, p->value);
}

void command_parameter(session *s, int count, char **words) {
        if (count == 1 || (count == 2 && strcasecmp(words[1], "list") == 0)) {
                list_parameters(s);
        } else if (count == 2 && strcasecmp(words[1], "init") == 0) {
                return; /* sqlite3 makes a table for them */
        } else if (count == 2 && strcasecmp(words[1], "clear") == 0) {
                (void) parameters_unset(&s->parameters, NULL);
        } else if (count == 3 && strcasecmp(words[1], "unset") == 0) {
                if (!parameters_unset(&s->parameters, words[2]))
                        session_error(s, "there is no parameter %s", words[2]);
        } else if (count == 4 && strcasecmp(words[1], "set") == 0) {
                if (parameter_name_bare(rq_bytes_text(words[2])).size == 0)
                        session_error(s, "a parameter needs a name or a number: .param set :zip 10115, and :zip in "
                                         "place of ? in the statement");
                else if (parameters_set(&s->parameters, words[2], words[3]) < 0)
                        session_error(s, "out of memory");
        } else {
                session_error(s, "usage: .parameter set NAME VALUE, unset NAME, list, or clear");
        }
}

/* The command's failure is only shown: a script goes on. */
void command_shell(session *s, const char *line) {
        (void) fflush(s->out);
        const int status = system(line);
        if (status != 0)
                (void) fprintf(stderr, "The program has failed (%d).\n",
                               WIFEXITED(status) ? WEXITSTATUS(status) : status);
}

/* false: Ctrl-C. */
static bool wait_for(double seconds) {
        const struct timespec pause = { .tv_sec = (time_t) seconds,
                                        .tv_nsec = (long) ((seconds - (double) (time_t) seconds) * 1e9) };
        return !http_cancelled && nanosleep(&pause, NULL) == 0;
}

#define WATCH_S 2.0
#define WATCH_S_MAX 86400.0

void command_watch(session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf sql = {0};
        char *end = NULL, *end_of_times = NULL, now[TIME_TEXT_BYTES];
        const double seconds = count > 1 ? strtod(words[1], &end) : WATCH_S;
        const unsigned long times = count > 2 ? strtoul(words[2], &end_of_times, 10) : 0;
        if ((end != NULL && (end == words[1] || *end != '\0')) || !(seconds > 0 && seconds <= WATCH_S_MAX) ||
            (end_of_times != NULL && (*end_of_times != '\0' || times == 0))) {
                session_error(s, "usage: .watch [SECONDS [TIMES]]");
                return;
        }
        if (s->last.size == 0) {
                session_error(s, "there is no statement yet that could run again");
                return;
        }
        if (rq_buf_append_bytes(&sql, rq_buf_bytes(&s->last)) < 0) {
                session_error(s, "out of memory");
                return;
        }
        s->unpaged = true;
        for (unsigned long i = 0; times == 0 || i < times; i++) {
                if (i > 0 && !wait_for(seconds))
                        break;
                if (s->interactive)
                        (void) fprintf(s->out, "%s (every %g s, Ctrl-C ends it)\n",
                                       time_text_write_local(time(NULL), now), seconds);
                statement_run(s, rq_buf_bytes(&sql));
                (void) fflush(s->out);
                if (s->stop || s->abandon)
                        break;
        }
        s->unpaged = false;
        if (s->interactive)
                http_cancelled = 0;
}
