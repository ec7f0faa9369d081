#include "task_table.h"

#include <string.h>

#include "base/assert.h"
#include "base/cleanup.h"
#include "client/options/suggestion.h"
#include "task/tasks.h"

static bool is_same(const char *a, const char *b) { return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0; }

const char *task_subcommand(const control_task *c, const char *word) {
        const size_t size = strlen(word);
        return strncmp(c->name, word, size) == 0 && c->name[size] == ' ' ? c->name + size + 1 : NULL;
}

const control_task *task_named(int count, char **words, int *ret_words) {
        for (*ret_words = count < 2 ? count : 2; *ret_words > 0; --*ret_words)
                for (const control_task *c = task_table; c->name != NULL; c++)
                        if (*ret_words == 2 ? is_same(task_subcommand(c, words[0]), words[1])
                                            : is_same(c->name, words[0]) && strchr(c->name, ' ') == NULL)
                                return c;
        return NULL;
}

/* Returns the closest command, or NULL. "stauts", "node remvoe" and "remove" all have one. */
static const char *closest_command(int count, char **words) {
        char both[64];
        (void) snprintf(both, sizeof both, "%.30s %.30s", words[0], count > 1 ? words[1] : "");
        suggestion first = { .typed = words[0] }, pair = { .typed = both };
        for (const control_task *c = task_table; c->name != NULL; c++) {
                const char *blank = strchr(c->name, ' ');
                if (blank != NULL && strcmp(blank + 1, words[0]) == 0 && first.best == NULL)
                        first = (suggestion) { .typed = words[0], .best = c->name };
                if (blank != NULL && count > 1)
                        suggestion_offer(&pair, c->name);
                else if (blank == NULL && c->help != NULL)
                        suggestion_offer(&first, c->name);
        }
        return pair.best != NULL && (first.best == NULL || pair.distance <= 2) ? pair.best : first.best;
}

void task_report_unknown(const session *s, int count, char **words) {
        rq_assert(count > 0);
        RQ_CLEANUP(rq_buf_done) rq_buf list = {0};
        suggestion close = { .typed = count > 1 ? words[1] : "" };
        for (const control_task *c = task_table; c->name != NULL; c++) {
                const char *subcommand = task_subcommand(c, words[0]);
                if (subcommand == NULL)
                        continue;
                (void) rq_buf_printf(&list, "%s%s", list.size > 0 ? ", " : "", subcommand);
                suggestion_offer(&close, subcommand);
        }
        const char *other = closest_command(count, words);
        if (is_same(words[0], "backup-now") || is_same(words[0], "verify-backup"))
                session_usage_error(s, "unknown command %s. Did you mean rqctl backups %s?", words[0],
                                    is_same(words[0], "backup-now") ? "now" : "verify");
        else if (close.best != NULL)
                session_usage_error(s, "unknown command %s %s. Did you mean rqctl %s %s?", words[0], words[1], words[0],
                                    close.best);
        else if (is_same(words[0], "backups"))
                session_usage_error(s, "backups takes no argument, or one of these subcommands: %s",
                                    (const char *) list.data);
        else if (list.size > 0)
                session_usage_error(s, "%s needs one of these subcommands: %s", words[0], (const char *) list.data);
        else if (other != NULL)
                session_usage_error(s, "unknown command %s. Did you mean rqctl %s?", words[0], other);
        else
                session_usage_error(s, "unknown command %s. rqctl --help lists the commands", words[0]);
}

const control_task *task_find(const control *c, int count, char **words, int *ret_words) {
        const control_task *task = task_named(count, words, ret_words);
        const int arguments = task != NULL ? count - *ret_words : 0;
        if (task != NULL && arguments >= task->least && (task->most < 0 || arguments <= task->most))
                return task;
        for (int i = count - 1; i >= 0; i--)
                if (fleet_refuse_expansion(&c->s, &c->fleet, words[i]))
                        return NULL;
        if (task != NULL && task->run != control_backups)
                session_usage_error(&c->s, "too %s arguments. Usage: rqctl %s%s%s",
                                    arguments < task->least ? "few" : "many", task->name,
                                    task->arguments[0] != '\0' ? " " : "", task->arguments);
        else if (count == 0)
                session_usage_error(&c->s, "missing command. rqctl --help lists the commands");
        else
                task_report_unknown(&c->s, count, words);
        return NULL;
}
