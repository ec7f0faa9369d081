#include "execute/row_group.h"

#include <poll.h>
#include <strings.h>

#include "base/cleanup.h"
#include "client/sql/node_sql.h"
#include "client/sql/transaction.h"

enum { LARGE_STATEMENTS = 1000, GROUP_STATEMENTS = 10000, GROUP_BYTES = 1024 * 1024, STATEMENT_BYTES = 64 * 1024 };

/* word: in small letters. */
static bool says(rq_bytes sql, const char *word) {
        const size_t size = strlen(word);
        for (size_t i = 0; i + size <= sql.size; i++)
                if ((sql.data[i] | 0x20) == (uint8_t) word[0] &&
                    strncasecmp((const char *) sql.data + i, word, size) == 0)
                        return true;
        return false;
}

/* A setting that shows something for each statement needs their answers one after the other. */
static bool may_wait(const session *s, rq_bytes sql) {
        return !s->interactive && !s->explain && !s->timer && !s->echo && !s->once && !s->as_rqlite &&
               !s->force_writes && !transaction_is_open(s) && sql.size <= STATEMENT_BYTES && statement_adds_rows(sql);
}

/* Only a transaction stops at an error. Without .bail, it is worth trying only for a large group, and only if no later
 * row could heal what an earlier one did to a deferred foreign key. */
static bool may_go_whole(session *s) {
        static const char deferred[] = "SELECT 1 FROM sqlite_schema WHERE sql LIKE '%deferred%' LIMIT 1";
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        row_group *g = &s->rows;
        if (s->bail)
                return g->waiting.count > 1;
        if (g->waiting.count < LARGE_STATEMENTS || !s->has_sessions || g->defers)
                return false;
        if (g->way == ROWS_UNDECIDED) {
                const json_value *result = node_sql_read(s, rq_bytes_text(deferred), true, &answer, &tree);
                g->way = result != NULL && rows_count(result) == 0 ? ROWS_WHOLE : ROWS_SINGLY;
        }
        return g->way == ROWS_WHOLE;
}

static node_sql_ahead *start_part(session *s, const statement_list *rows, size_t first, size_t count, bool whole) {
        return node_sql_start(s, &(node_sql) { .path = "db/request",
                                               .statements = statement_list_part(rows, first, count),
                                               .transaction = whole,
                                               .may_write = true,
                                               .lines = rows->lines + first,
                                               .line_count = count });
}

static void start(session *s, row_batch *batch, bool whole) {
        batch->whole = whole;
        batch->ahead = start_part(s, &batch->rows, 0, batch->rows.count, whole);
        if (batch->ahead == NULL)
                statement_list_done(&batch->rows);
}

static void say_unsent(session *s, const statement_list *rows, size_t first) {
        const size_t line = s->line;
        s->line = rows->lines[first];
        session_error(s, "from here on nothing was sent: %zu INSERT statements, and what follows them",
                      rows->count - first);
        s->line = line;
}

/* Runs a group that was rolled back, up to its first error. The failing statement runs outside a transaction, as it
 * would alone: INSERT OR FAIL then keeps its first rows. */
static void run_until_error(session *s, const statement_list *rows) {
        const size_t line = s->line;
        size_t first = 0, count = (rows->count + 1) / 2;
        while (first < rows->count && !s->abandon && !s->stop && !http_cancelled) {
                count = count < rows->count - first ? count : rows->count - first;
                s->line = rows->lines[first];
                node_sql_ahead *part = start_part(s, rows, first, count, count > 1);
                if (part != NULL && count > 1 && node_sql_drop_if_undone(part)) {
                        count = (count + 1) / 2;
                } else if (part != NULL) {
                        node_sql_end(part);
                        first += count;
                }
        }
        s->line = line;
        if (first < rows->count && http_cancelled)
                say_unsent(s, rows, first);
}

/* Waits for those that were sent. true: none has failed. */
static bool wait_for_sent(session *s) {
        row_batch *sent = &s->rows.sent;
        const bool is_undone = sent->ahead != NULL && sent->whole && node_sql_drop_if_undone(sent->ahead);
        if (is_undone && s->bail) {
                sent->ahead = NULL;
                run_until_error(s, &sent->rows);
                statement_list_done(&sent->rows);
        } else if (is_undone) {
                s->rows.way = ROWS_SINGLY;
                start(s, sent, false);
        }
        return sent->ahead != NULL && node_sql_wait(sent->ahead);
}

/* Shows what came of those that were sent. */
static void show(session *s, row_batch *take_sent) {
        const size_t line = s->line;
        if (take_sent->ahead == NULL)
                return;
        s->line = take_sent->rows.lines[0];
        node_sql_end(take_sent->ahead);
        s->line = line;
        take_sent->ahead = NULL;
        statement_list_done(&take_sent->rows);
}

/* One batch is under way while the next one is read, and the one before it shown. Behind an error that is shown first,
 * since it may end the script. */
static void send_waiting(session *s) {
        row_group *g = &s->rows;
        row_batch before = {0};
        if (wait_for_sent(s))
                before = RQ_TAKE(g->sent, (row_batch) {0});
        show(s, &g->sent);
        if (g->waiting.count > 0 && (s->stop || s->abandon || http_cancelled)) {
                if (!s->bail || http_cancelled) /* else the error is where the script has stopped */
                        say_unsent(s, &g->waiting, 0);
                statement_list_done(&g->waiting);
        } else if (g->waiting.count > 0) {
                const bool whole = may_go_whole(s);
                g->sent.rows = RQ_TAKE(g->waiting, (statement_list) {0});
                start(s, &g->sent, whole);
        }
        show(s, &before);
}

bool row_group_take(session *s, rq_bytes sql) {
        row_group *g = &s->rows;
        if (!may_wait(s, sql)) {
                g->defers = g->defers || says(sql, "deferred"); /* the node isn't asked for temporary tables */
                return false;
        }
        /* With SELECT it may have any number of rows, and they aren't shown before all have come. */
        if ((says(sql, "returning") && says(sql, "select")) || statement_list_add(&g->waiting, s, sql) < 0)
                return false;
        /* A node that has nothing to do gets the first ones early. */
        if (g->waiting.count >= (g->sent.ahead == NULL ? LARGE_STATEMENTS : GROUP_STATEMENTS) ||
            g->waiting.json.size >= GROUP_BYTES)
                send_waiting(s);
        return true;
}

bool row_group_waits(const session *s) { return s->rows.waiting.count > 0; }

void row_group_send(session *s) {
        send_waiting(s);
        (void) wait_for_sent(s);
        show(s, &s->rows.sent);
        s->rows.way = ROWS_UNDECIDED;
}

void row_group_send_if_idle(session *s, FILE *file) {
        struct pollfd more = { .fd = fileno(file), .events = POLLIN };
        const bool is_read = file->_IO_read_ptr == file->_IO_read_end; /* all that was taken from the pipe */
        if (is_read && (s->rows.waiting.count > 0 || s->rows.sent.ahead != NULL) && poll(&more, 1, 0) == 0)
                row_group_send(s);
}
