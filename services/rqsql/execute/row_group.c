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

/* A setting that shows something for each statement, or stops at one, needs their answers one after the other. */
static bool may_wait(const session *s, rq_bytes sql) {
        return !s->interactive && !s->bail && !s->explain && !s->timer && !s->echo && !s->once && !s->as_rqlite &&
               !s->force_writes && !transaction_is_open(s) && sql.size <= STATEMENT_BYTES && statement_adds_rows(sql);
}

/* In one transaction a later row could heal what an earlier one did to a deferred foreign key. */
static bool may_go_whole(session *s) {
        static const char deferred[] = "SELECT 1 FROM sqlite_schema WHERE sql LIKE '%deferred%' LIMIT 1";
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        row_group *g = &s->rows;
        if (g->waiting.count < LARGE_STATEMENTS || !s->has_sessions || g->defers)
                return false;
        if (g->way == ROWS_UNDECIDED) {
                const json_value *result = node_sql_read(s, rq_bytes_text(deferred), true, &answer, &tree);
                g->way = result != NULL && rows_count(result) == 0 ? ROWS_WHOLE : ROWS_SINGLY;
        }
        return g->way == ROWS_WHOLE;
}

static void start(session *s, row_batch *batch, bool whole) {
        batch->whole = whole;
        batch->ahead = node_sql_start(s, &(node_sql) { .path = "db/request",
                                                       .statements = rq_buf_bytes(&batch->rows.json),
                                                       .transaction = whole,
                                                       .may_write = true,
                                                       .lines = batch->rows.lines,
                                                       .line_count = batch->rows.count });
        if (batch->ahead == NULL)
                statement_list_done(&batch->rows);
}

/* Waits for those that were sent. true: none has failed. */
static bool wait_for_sent(session *s) {
        row_batch *sent = &s->rows.sent;
        if (sent->ahead != NULL && sent->whole && node_sql_drop_if_undone(sent->ahead)) {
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

/* Behind an error that ends the script, and behind Ctrl-C. */
static void drop_waiting(session *s) {
        const size_t line = s->line;
        s->line = s->rows.waiting.lines[0];
        session_error(s, "from here on nothing was sent: %zu INSERT statements, and what follows them",
                      s->rows.waiting.count);
        s->line = line;
        statement_list_done(&s->rows.waiting);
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
                drop_waiting(s);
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
        const bool returns = says(sql, "returning");
        if ((returns && says(sql, "select")) || statement_list_add(&g->waiting, s, sql) < 0)
                return false;
        if (returns)
                g->way = ROWS_SINGLY; /* an error may then be about the answer, of rows that were kept */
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
