#include "terminal/terminal.h"

#include <ctype.h>
#include <histedit.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>
#include <sys/ioctl.h>
#include <unistd.h>
#include <wchar.h>

#include "base/cleanup.h"
#include "client/io/http.h"
#include "terminal/history.h"

enum { OFFERED_MAX = 200, PASTED_NEWLINE = 0x1F }; /* the latter stands for a line end within pasted text */

struct terminal {
        EditLine *edit;
        History *history;
        char *history_file;
        const char *prompt;
        terminal_complete complete;
        void *arg;
        void (*on_idle)(void *arg);
        void *idle_arg;
        int idle_s;
        bool cancelled, pasting;
        bool marks_paste;       /* the terminal says where pasted text begins and ends */
};

static volatile sig_atomic_t resized;

static void on_resize(int number) {
        (void) number;
        resized = 1;
}

static terminal *of(EditLine *edit) {
        terminal *t = NULL;
        (void) el_get(edit, EL_CLIENTDATA, (void *) &t);
        return t;
}

static char *get_prompt(EditLine *edit) {
        return (char *) (uintptr_t) of(edit)->prompt; /* libedit reads it */
}

/* One byte, or what came instead: 0 at the end, -1 for a signal or when nobody types. Signals come only while it waits,
 * so none is missed. */
static int read_byte(terminal *t, char *byte) {
        sigset_t held, before;
        struct pollfd wait = { .fd = STDIN_FILENO, .events = POLLIN };
        (void) sigemptyset(&held);
        (void) sigaddset(&held, SIGINT);
        (void) sigaddset(&held, SIGWINCH);
        (void) sigprocmask(SIG_BLOCK, &held, &before);
        const struct timespec idle = { .tv_sec = t->idle_s };
        int ready = http_cancelled || resized ? -1 : ppoll(&wait, 1, t->on_idle != NULL ? &idle : NULL, &before);
        (void) sigprocmask(SIG_SETMASK, &before, NULL);
        if (ready == 0) {
                t->on_idle(t->idle_arg);
                errno = EINTR;
        }
        return ready > 0 ? (int) read(STDIN_FILENO, byte, 1) : -1;
}

/* The next character. Ctrl-C ends the line, whatever state the editor is in. */
static int get_character(EditLine *edit, wchar_t *ret) {
        terminal *t = of(edit);
        mbstate_t state = {0};
        for (;;) {
                char byte;
                const int got = read_byte(t, &byte);
                if (got == 0)
                        return 0;
                if (got > 0) {
                        const size_t used = mbrtowc(ret, &byte, 1, &state);
                        if (used == (size_t) -2)
                                continue;
                        if (used != (size_t) -1) {
                                if (t->pasting && (*ret == L'\n' || *ret == L'\r'))
                                        *ret = PASTED_NEWLINE;
                                return 1;
                        }
                        state = (mbstate_t) {0}; /* no character: it is left out */
                } else if (http_cancelled) {
                        http_cancelled = 0;
                        t->cancelled = true;
                        t->pasting = false;
                        *ret = L'\n';
                        return 1;
                } else if (resized) {
                        resized = 0;
                        el_resize(edit);
                } else if (errno != EINTR) {
                        return -1;
                }
        }
}

/* --- pasted text: it has tabs and line ends of its own, and runs at Enter, not before ---- */

static unsigned char on_paste_begin(EditLine *edit, int key) {
        (void) key;
        of(edit)->pasting = true;
        return CC_NORM;
}

static unsigned char on_paste_end(EditLine *edit, int key) {
        (void) key;
        of(edit)->pasting = false;
        return CC_NORM;
}

static unsigned char on_pasted_newline(EditLine *edit, int key) {
        (void) key;
        return el_insertstr(edit, "\n") == 0 ? CC_REFRESH : CC_ERROR;
}

/* --- completion -------------------------------------------------------------------- */

static size_t common_size(const char *a, const char *b) {
        size_t size = 0;
        while (a[size] != '\0' && tolower((unsigned char) a[size]) == tolower((unsigned char) b[size]))
                size++;
        return size;
}

static void offer(const rq_buf *words, size_t count, size_t widest) {
        struct winsize window = {0};
        const size_t columns = ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_col > widest + 2
                                       ? window.ws_col / (widest + 2)
                                       : 1;
        const char *word = (const char *) words->data;
        (void) fputc('\n', stdout);
        for (size_t i = 0; i < count && i < OFFERED_MAX; i++, word += strlen(word) + 1)
                (void) printf("%-*s%s", (int) widest + 2, word, (i + 1) % columns == 0 || i + 1 == count ? "\n" : "");
        if (count > OFFERED_MAX)
                (void) printf("... and %zu more\n", count - OFFERED_MAX);
        (void) fflush(stdout);
}

static bool is_word_byte(char c) { return isalnum((unsigned char) c) || c == '_' || (unsigned char) c >= 0x80; }

static unsigned char on_tab(EditLine *edit, int key) {
        RQ_CLEANUP(rq_buf_done) rq_buf words = {0};
        RQ_CLEANUP(rq_freep) char *longer = NULL;
        terminal *t = of(edit);
        const LineInfo *line = el_line(edit);
        const char *start = line->cursor;
        (void) key;
        if (t->pasting)
                return el_insertstr(edit, "\t") == 0 ? CC_REFRESH : CC_ERROR;
        const bool command = line->buffer < line->cursor && (line->buffer[0] == '.' || line->buffer[0] == '\\');
        while (start > line->buffer && (command ? !isspace((unsigned char) start[-1]) : is_word_byte(start[-1])))
                start--;
        const size_t typed = (size_t) (line->cursor - start);
        t->complete(t->arg, rq_bytes_of(line->buffer, (size_t) (line->lastchar - line->buffer)),
                    (size_t) (line->cursor - line->buffer), rq_bytes_of(start, typed), &words);
        if (words.size == 0)
                return CC_ERROR;
        const char *first = (const char *) words.data;
        size_t same = strlen(first), widest = 0, count = 0;
        for (const char *word = first; word < first + words.size; word += strlen(word) + 1, count++) {
                const size_t as_first = common_size(first, word);
                same = as_first < same ? as_first : same;
                widest = strlen(word) > widest ? strlen(word) : widest;
        }
        while (same > typed && ((unsigned char) first[same] & 0xC0) == 0x80)
                same--; /* no half character */
        if (count > 1 && same <= typed) {
                offer(&words, count, widest);
                return CC_REDISPLAY;
        }
        if (asprintf(&longer, "%.*s%s", (int) same, first, count == 1 && first[same - 1] != '/' ? " " : "") < 0)
                return CC_ERROR;
        el_deletestr(edit, (int) mbstowcs(NULL, strndupa(start, typed), 0));
        return el_insertstr(edit, longer) == 0 ? CC_REFRESH : CC_ERROR;
}

/* --- life ---------------------------------------------------------------------------- */

static void on_entry(void *arg, const char *statement) {
        terminal *t = arg;
        HistEvent event;
        (void) history(t->history, &event, H_ENTER, statement);
}

terminal *terminal_open(terminal_complete complete, void *arg) {
        terminal *t = calloc(1, sizeof *t);
        HistEvent event;
        if (t == NULL)
                return NULL;
        *t = (terminal) { .prompt = "",
                         .complete = complete,
                         .arg = arg,
                         .edit = el_init("rqsql", stdin, stdout, stderr),
                         .history = history_init(),
                         .history_file = history_path() };
        if (t->edit == NULL || t->history == NULL)
                return terminal_close(t);
        const char *kind = getenv("TERM");
        t->marks_paste = kind != NULL && strcmp(kind, "dumb") != 0;
        (void) sigaction(SIGWINCH, &(struct sigaction) { .sa_handler = on_resize }, NULL);
        (void) history(t->history, &event, H_SETSIZE, HISTORY_ENTRIES);
        (void) history(t->history, &event, H_SETUNIQUE, 1);
        if (t->history_file != NULL)
                history_load(t->history_file, on_entry, t);
        (void) el_set(t->edit, EL_CLIENTDATA, t);
        (void) el_set(t->edit, EL_SIGNAL, 0);
        (void) el_set(t->edit, EL_EDITOR, "emacs");
        (void) el_set(t->edit, EL_PROMPT, get_prompt);
        (void) el_set(t->edit, EL_HIST, history, t->history);
        (void) el_set(t->edit, EL_GETCFN, get_character);
        (void) el_set(t->edit, EL_ADDFN, "rq-complete", "Complete SQL", on_tab);
        (void) el_set(t->edit, EL_BIND, "^I", "rq-complete", NULL);
        (void) el_set(t->edit, EL_ADDFN, "rq-paste-begin", "Pasted text begins", on_paste_begin);
        (void) el_set(t->edit, EL_ADDFN, "rq-paste-end", "Pasted text ends", on_paste_end);
        (void) el_set(t->edit, EL_ADDFN, "rq-newline", "Line end in pasted text", on_pasted_newline);
        (void) el_set(t->edit, EL_BIND, "\033[200~", "rq-paste-begin", NULL);
        (void) el_set(t->edit, EL_BIND, "\033[201~", "rq-paste-end", NULL);
        (void) el_set(t->edit, EL_BIND, "^_", "rq-newline", NULL);
        (void) el_set(t->edit, EL_BIND, "^R", "em-inc-search-prev", NULL);
        (void) el_set(t->edit, EL_BIND, "^W", "ed-delete-prev-word", NULL);
        (void) el_set(t->edit, EL_BIND, "\033[1;5D", "ed-prev-word", NULL);
        (void) el_set(t->edit, EL_BIND, "\033[1;5C", "em-next-word", NULL);
        (void) el_source(t->edit, NULL); /* ~/.editrc, what people set for all programs with libedit */
        return t;
}

void terminal_on_idle(terminal *t, int seconds, void (*on_idle)(void *arg), void *arg) {
        t->idle_s = seconds;
        t->on_idle = on_idle;
        t->idle_arg = arg;
}

terminal *terminal_close(terminal *t) {
        if (t == NULL)
                return NULL;
        if (t->edit != NULL)
                el_end(t->edit);
        if (t->history != NULL)
                history_end(t->history);
        free(t->history_file);
        free(t);
        return NULL;
}

terminal_event terminal_read(terminal *t, const char *prompt, rq_bytes *ret_line) {
        int count = 0;
        t->prompt = prompt;
        t->cancelled = false;
        t->pasting = false;
        /* libedit would do it after the prompt, and a Ctrl-D typed in between would be lost. */
        (void) el_set(t->edit, EL_PREP_TERM, 1);
        (void) fputs(t->marks_paste ? "\033[?2004h" : "", stdout);
        (void) fflush(stdout);
        const char *line = el_gets(t->edit, &count);
        (void) fputs(t->marks_paste ? "\033[?2004l" : "", stdout);
        if (t->cancelled) {
                (void) fputs("^C\n", stdout);
                return TERMINAL_CANCELLED;
        }
        if (line == NULL || count <= 0)
                return TERMINAL_END;
        *ret_line = rq_bytes_text(line);
        return TERMINAL_LINE;
}

void terminal_remember(terminal *t, rq_bytes statement) {
        HistEvent event;
        while (statement.size > 0 && isspace(statement.data[statement.size - 1]))
                statement.size--;
        RQ_CLEANUP(rq_freep) char *text = strndup((const char *) statement.data, statement.size);
        if (text == NULL || text[0] == '\0')
                return;
        const bool again = history(t->history, &event, H_FIRST) == 0 && strcmp(event.str, text) == 0;
        if (again)
                return;
        (void) history(t->history, &event, H_ENTER, text);
        if (t->history_file != NULL)
                history_add(t->history_file, text);
}
