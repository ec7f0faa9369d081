#include "sql/transaction.h"

#include <unistd.h>

#include "base/sql_begin.h"
#include "sql/node_sql.h"

enum { COMMIT_TRIES = 10 };
enum { STATUS_UNAVAILABLE = 503, STATUS_TIMEOUT = 504 };

/* Users who may only read have transactions, too. This path ends any transaction, and is open to them. */
static const char for_all[] = "db/query";

static void forget(session *s) {
        statement_list_done(&s->transaction.waiting);
        s->transaction = (open_transaction) {0};
        node_sql_leave_transaction(s); /* if the node didn't hear its end, it ends the transaction by itself */
}

/* Notes that the node has no transaction. The shell keeps it open until the user ends it: pasted statements that follow
 * must not run by themselves. */
static void lose(session *s) {
        forget(s);
        s->transaction.open = s->transaction.spoiled = true;
}

void transaction_done(session *s) {
        if (transaction_is_at_node(s))
                (void) node_sql_run_own(s, for_all, "\"ROLLBACK\"", true);
        forget(s);
}

/* Begins a transaction in the node's session, if the node has sessions. False: it has failed, which was said.
 *
 * A node of rqlite would keep a lone BEGIN for all its clients, so a read asks first. Another read follows the BEGIN,
 * since a transaction that begins with a write holds other writes back, and nobody is to wait for people who think. */
static bool open_at_node(session *s, rq_bytes sql) {
        static const struct { const char *path, *statements; } requests[] = {
                [SQL_BEGINS_DEFERRED]   = { for_all,      "\"BEGIN\",\"SELECT 1\"" },
                [SQL_BEGINS_READ_ONLY]  = { for_all,      "\"BEGIN TRANSACTION READONLY\",\"SELECT 1\"" },
                [SQL_BEGINS_IMMEDIATE]  = { "db/request", "\"BEGIN IMMEDIATE\",\"SELECT 1\"" },
                [SQL_BEGINS_EXCLUSIVE]  = { "db/request", "\"BEGIN EXCLUSIVE\",\"SELECT 1\"" },
                [SQL_BEGINS_CONCURRENT] = { "db/request", "\"BEGIN CONCURRENT\",\"SELECT 1\"" },
        };
        const sql_begin_mode mode = sql_begin_mode_of(sql);
        char message[SQL_BEGIN_ERROR_BYTES];
        if (sql_begin_has_error(sql, message)) {
                session_error(s, "%s", message);
                return false;
        }
        if (!s->has_sessions && !node_sql_open_session(s, false))
                return false;
        return !s->has_sessions || node_sql_run_own(s, requests[mode].path, requests[mode].statements, false);
}

/* /db/query refuses writes in every version of rq, and in rqlite, whereas only rq 0.6 knows READONLY. */
const char *transaction_path(const session *s, bool may_write) {
        if (s->transaction.is_read_only)
                return for_all;
        return s->force_writes ? "db/execute" : may_write ? "db/request" : for_all;
}

void transaction_begin(session *s, rq_bytes sql) {
        if (s->interactive && s->source == NULL && !s->force_writes && !s->is_branch && !open_at_node(s, sql)) {
                transaction_done(s);
                lose(s);
                return;
        }
        s->transaction.open = true;
        s->transaction.is_read_only = sql_begin_mode_of(sql) == SQL_BEGINS_READ_ONLY;
        if (s->interactive && transaction_waits_here(s))
                (void) fputs("Statements wait here until COMMIT, and then run as one transaction.\n", s->out);
}

void transaction_take(session *s, rq_bytes sql) {
        if (s->interactive && s->transaction.spoiled) {
                session_error(s, "not sent: its transaction has ended. ROLLBACK, and begin it again");
        } else if (statement_list_add(&s->transaction.waiting, s, sql) < 0) {
                s->transaction.spoiled = true;
                session_error(s, "out of memory");
        }
}

void transaction_note_statement(session *s) {
        if (!transaction_waits_here(s))
                return;
        (void) fputs("The transaction has ended: nothing of it was done. ROLLBACK, and begin it again.\n", s->out);
        lose(s);
}

static bool is_indefinite(long status) {
        return status == 0 || status == STATUS_UNAVAILABLE || status == STATUS_TIMEOUT;
}

/* Commits, and sends the commit again while there is no definite answer: the node knows what became of it. Returns
 * whether the transaction is over. It stays open if a deferred foreign key is violated: the row can be added. */
static bool commit_at_node(session *s) {
        node_sql commit = { .path = for_all, .statements = rq_bytes_text("\"COMMIT\""), .may_write = true };
        long status = 0;
        for (unsigned i = 0; i < COMMIT_TRIES; i++) {
                commit.again = i + 1 < COMMIT_TRIES;
                status = node_sql_run(s, &commit);
                if (!is_indefinite(status) || http_cancelled || !commit.again)
                        break;
                if (i == 0)
                        (void) fprintf(session_notes(s),
                                       "The node doesn't say yet what came of it: asking again for %d s.\n",
                                       COMMIT_TRIES - 1);
                (void) fflush(session_notes(s));
                (void) sleep(1);
        }
        if (is_indefinite(status))
                session_error(s, "nobody knows whether the transaction was kept: look before you repeat it");
        if (status != 200 || !transaction_is_at_node(s))
                return true;
        (void) fputs("The transaction is still open: correct it and COMMIT, or ROLLBACK.\n", session_notes(s));
        return false;
}

void transaction_commit(session *s) {
        const open_transaction *t = &s->transaction;
        if (transaction_is_at_node(s) && !commit_at_node(s))
                return;
        if (t->spoiled)
                session_error(s, "a statement of the transaction can't be sent: nothing of it was done");
        else if (t->waiting.count > 0)
                (void) node_sql_run(s, &(node_sql) { .path = transaction_path(s, true),
                                                     .statements = rq_buf_bytes(&t->waiting.json),
                                                     .transaction = true,
                                                     .may_write = !t->is_read_only,
                                                     .lines = t->waiting.lines,
                                                     .line_count = t->waiting.count });
        forget(s);
}

void transaction_roll_back(session *s) {
        if (transaction_is_at_node(s))
                (void) node_sql_run(s, &(node_sql) { .path = for_all, .statements = rq_bytes_text("\"ROLLBACK\"") });
        else if (s->transaction.waiting.count > 0)
                session_warning(s, "the statements between BEGIN and ROLLBACK were not run, because the shell sends "
                                "them only at COMMIT. To try statements, use --branch");
        forget(s);
}

void transaction_spoil(session *s) {
        if (!transaction_is_at_node(s)) /* there the statements before have run, and people see what is wrong */
                s->transaction.spoiled = s->transaction.open;
}

bool transaction_lets_load(session *s) {
        if (!transaction_is_open(s))
                return true;
        session_error(s, "rows and files are loaded on their own, not within a transaction: end it first");
        transaction_spoil(s);
        return false;
}

void transaction_keep(session *s) {
        if (transaction_is_at_node(s))
                (void) node_sql_run_own(s, for_all, "\"SELECT 1\"", true);
}

void transaction_end_of_input(session *s) {
        if (transaction_is_open(s)) {
                session_error(s, "the transaction has no COMMIT: nothing of it was done");
                transaction_done(s);
        }
}
