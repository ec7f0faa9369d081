#include "commands/data.h"

#include <stdlib.h>
#include <strings.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/sqlite_file.h"
#include "core/answer_tree.h"
#include "core/first_line.h"
#include "io/new_file.h"
#include "session/other_databases.h"
#include "session/target.h"
#include "show/text.h"
#include "sql/moments.h"
#include "sql/node_sql.h"
#include "sql/transaction.h"

static void filep_close(FILE **file) {
        if (*file != NULL)
                (void) fclose(*file);
}

bool backup_may_replace(session *s, const char *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const rq_err r = sqlite_file_check_replaceable(name, &problem);
        if (r < 0)
                session_error(s, "%s", r == RQ_EEXIST ? (const char *) problem.data : rq_err_text(r));
        return r >= 0;
}

/* The same for the output, which may be redirected to a file. */
static bool may_write_output(session *s) {
        char link[32], name[PATH_MAX];
        (void) snprintf(link, sizeof link, "/proc/self/fd/%d", fileno(s->out));
        return realpath(link, name) == NULL || backup_may_replace(s, name);
}

/* Saves an answer as a file. Returns whether the file is there, complete and not damaged. */
static bool save(session *s, rq_bytes path, const char *name, bool is_sql) {
        RQ_CLEANUP(rq_buf_done) rq_buf finding = {0};
        char other_name[PATH_MAX];
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        new_file f;
        if (!is_sql && !backup_may_replace(s, name))
                return false;
        if (!new_file_open(&f, name)) {
                session_error(s, "%s: %s", name, strerror(errno));
                return false;
        }
        const http_request request = {
                .method = "GET", .path = path, .download = f.file, .progress = s->interactive, .endless = true
        };
        http_send(&s->http, &request, &answer);
        const bool came = answer.status == 200;
        if (came)
                moment_check_copy(s, &answer);
        else
                session_refused(s, &answer, false);
        const bool is_damaged = came && !is_sql && s->is_damaged != NULL && f.part != NULL && fflush(f.file) == 0 &&
                                s->is_damaged(f.part, &finding);
        if (is_damaged)
                new_file_spare_old(&f, other_name);
        const bool is_kept = came && (is_sql || backup_may_replace(s, f.name)); /* again: a download can take hours */
        if (!new_file_close(&f, is_kept))
                session_error(s, "%s: %s", name, strerror(errno));
        else if (is_damaged && is_kept)
                session_error(s, "the node's database is damaged, and so is its copy %s. Repeat the backup on another "
                              "node, or load an earlier one. SQLite reports: %.*s", f.name, (int) finding.size,
                              finding.size > 0 ? (const char *) finding.data : "");
        else
                return is_kept;
        return false;
}

/* Writes an answer to the output. On a terminal, control characters are shown instead of sent. */
static bool dump_here(session *s, rq_bytes path) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = {
                .method = "GET", .path = path, .download = s->style.terminal ? NULL : s->out, .endless = true
        };
        http_send(&s->http, &request, &answer);
        if (answer.status != 200) {
                session_refused(s, &answer, false);
                return false;
        }
        text_put_shown(s->out, rq_buf_bytes(&answer.body), true);
        moment_check_copy(s, &answer);
        return true;
}

/* name: NULL for the output. */
static bool copy_to(session *s, rq_bytes path, const char *name, bool is_sql) {
        if (name == NULL)
                return (is_sql || may_write_output(s)) && dump_here(s, path);
        if (!save(s, path, name, is_sql))
                return false;
        (void) fprintf(session_notes(s), "%s file written successfully\n", is_sql ? "SQL text" : "backup");
        return true;
}

/* sqlite3 takes the name of the database before that of the file. */
void command_backup(session *s, int count, char **words) {
        const bool is_named = count == 3 && strcasecmp(words[1], "main") == 0;
        const char *name = strcmp(words[count - 1], "-") != 0 ? words[count - 1] : NULL;
        if (count > 2 && !is_named)
                session_error(s, "usage: .backup FILE. Quote a name that contains spaces");
        else if (name == NULL && s->style.terminal)
                session_error(s, "cannot write a database to a terminal: pass a file name, or a pipe such as |gzip");
        else if (copy_to(s, rq_bytes_text("db/backup"), name, false))
                warn_of_other_databases(s);
}

static bool has_table(const json_value *result, rq_bytes name) {
        const json_value *rows = json_member(result, "values");
        for (const json_value *row = rows != NULL ? rows->first : NULL; row != NULL; row = row->next)
                if (row->first != NULL && row->first->text.size == name.size &&
                    strncasecmp((const char *) row->first->text.data, (const char *) name.data, name.size) == 0)
                        return true;
        return false;
}

/* Says which of the tables in a list isn't there, if the node tells. */
static bool has_tables(session *s, const json_value *result, const char *names) {
        while (result != NULL && *names != '\0') {
                const size_t size = strcspn(names, ",");
                if (size > 0 && !has_table(result, rq_bytes_of(names, size))) {
                        session_error(s, "there is no table %.*s: .tables lists them", (int) size, names);
                        return false;
                }
                names += size + (names[size] == ',');
        }
        return true;
}

/* Reads the arguments of .dump. *ret_tables: the tables to be written; empty: all. *ret_to_file: the first word is a
 * file. In sqlite3 all words are tables, so if the first one is a table, the others are, too. False: something is
 * wrong, which was said. */
static bool read_dump_words(session *s, int count, char **words, rq_buf *ret_tables, bool *ret_to_file) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        *ret_to_file = count > 1 && (s->as_rqlite || strcmp(words[1], "-") != 0);
        if (count == 1)
                return true;
        const json_value *result = s->as_rqlite ? NULL
                                                : node_sql_read(s,
                                                                rq_bytes_text("SELECT name FROM sqlite_schema WHERE "
                                                                              "type IN ('table', 'view')"),
                                                                true, &answer, &tree);
        const bool are_tables = has_table(result, rq_bytes_text(words[1]));
        if (!s->as_rqlite && !are_tables && count > 3) {
                session_error(s, "usage: .dump [FILE [TABLE,...]]. Quote a name that contains spaces");
                return false;
        }
        *ret_to_file &= !are_tables;
        rq_err r = RQ_OK;
        for (int i = are_tables ? 1 : 2; i < count && r >= 0; i++)
                r = rq_buf_printf(ret_tables, "%s%s", ret_tables->size > 0 ? "," : "", words[i]);
        if (r >= 0)
                r = rq_buf_append(ret_tables, "", 1);
        if (r < 0)
                session_error(s, "%s", rq_err_text(r));
        ret_tables->size -= r >= 0;
        return r >= 0 && has_tables(s, result, (const char *) ret_tables->data);
}

void command_dump(session *s, int count, char **words) {
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0}, tables = {0};
        bool to_file;
        if (!read_dump_words(s, count, words, &tables, &to_file))
                return;
        rq_err r = rq_buf_append_text(&path, "db/backup?fmt=sql");
        if (r == RQ_OK && tables.size > 0)
                r = rq_buf_append_text(&path, "&only&tables=");
        if (r == RQ_OK && tables.size > 0)
                r = rq_url_escape(&path, rq_buf_bytes(&tables));
        if (r < 0)
                session_error(s, "%s", rq_err_text(r));
        else if (copy_to(s, rq_buf_bytes(&path), to_file ? words[1] : NULL, true) && tables.size == 0)
                warn_of_other_databases(s);
}

/* Lists the rows that on-error=skip passed over, with line and error. */
static void say_left_out(const char *name, const json_value *rows) {
        for (const json_value *row = rows != NULL ? rows->first : NULL; row != NULL; row = row->next) {
                const json_value *line = row->first, *why = line != NULL ? line->next : NULL;
                if (why == NULL)
                        continue;
                text_put_shown(stderr, rq_bytes_text(name), false);
                (void) fprintf(stderr, ":%.*s: left out: ", (int) line->text.size, (const char *) line->text.data);
                text_put_shown(stderr, why->text, false);
                (void) fputc('\n', stderr);
        }
}

bool load_file_is_whole(session *s, const char *name) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        const rq_err r = sqlite_file_check_complete(name, &problem);
        const char *text = r == RQ_EBUSY ? (const char *) problem.data : rq_err_text(r);
        if (r < 0 && s->as_rqlite)
                session_warning(s, "%s", text);
        else if (r < 0)
                session_error(s, "%s", text);
        return r >= 0 || s->as_rqlite;
}

static bool contains(rq_bytes text, const char *part) {
        return text.size > 0 && memmem(text.data, text.size, part, strlen(part)) != NULL;
}

/* Follows the error of a load. The node's own advice is for HTTP clients. */
static void say_remedy(const session *s, rq_bytes error) {
        if (s->as_rqlite || s->json_errors)
                return;
        if (contains(error, "?table=NAME"))
                (void) fputs("To load CSV or JSON into a table, run .import FILE TABLE in rqsql.\n", stderr);
        else if (contains(error, "FOREIGN KEY constraint failed: table "))
                (void) fputs("Nothing was loaded. Correct the row, or load the file into a database created with "
                             "rqctl database create NAME --no-foreign-keys.\n", stderr);
}

/* A commit or a checkpoint during the upload can leave the node with pages of two states. */
static void warn_if_modified(const session *s, const char *name, const struct stat *before) {
        struct stat now;
        if (S_ISREG(before->st_mode) && stat(name, &now) == 0 &&
            (now.st_mtim.tv_sec != before->st_mtim.tv_sec || now.st_mtim.tv_nsec != before->st_mtim.tv_nsec))
                session_warning(s, "%s was modified during the load, so the loaded data may be incomplete. Stop the "
                                   "programs that write to it, or load a copy", name);
}

static void say_load_result(session *s, http_answer *answer, rq_bytes path, const char *name, const char *done) {
        RQ_CLEANUP(answer_tree_done) answer_tree tree = {0};
        const json_value *root = NULL, *results, *error = NULL, *rows = NULL;
        for (size_t i = 0; i < answer->warning_count; i++)
                session_warning(s, "%s", answer->warnings[i]);
        if (answer->body.size > 0 && answer_tree_read(&tree, &answer->body, JSON_NO_BLOBS, &root) < 0) {
                session_error(s, "the response is not valid JSON: check that the address is an rq node's HTTP port");
                return;
        }
        results = json_member(root, "results");
        for (const json_value *result = results != NULL ? results->first : NULL; result != NULL;
             result = result->next) {
                rows = rows == NULL ? json_member(result, "rows_affected") : rows;
                const json_value *code = json_member(result, "code");
                error = json_member(result, "error");
                if (error != NULL && s->as_rqlite)
                        (void) printf("Error: %.*s\n", (int) error->text.size, (const char *) error->text.data);
                else if (error != NULL)
                        session_error_with_code(s, code != NULL ? error_code_parse(code->text) : ERROR_NONE, "%.*s",
                                                (int) error->text.size, (const char *) error->text.data);
                if (error != NULL)
                        say_remedy(s, error->text);
                if (json_member(result, "columns") != NULL)
                        say_left_out(name, json_member(result, "values"));
        }
        /* Only SQL and rows have a result. */
        const bool is_database = results == NULL || results->first == NULL,
                   is_sql = !is_database && !contains(path, "table=");
        if (is_sql && !s->as_rqlite)
                done = "SQL file loaded successfully.";
        if (s->as_rqlite && error == NULL && rows != NULL)
                (void) printf("rows affected: %.*s\n%s\n", (int) rows->text.size, (const char *) rows->text.data, done);
        else if (error == NULL && rows != NULL && !is_sql)
                /* The count of an SQL file is only that of its last statement. */
                (void) fprintf(session_notes(s), "%s %.*s row%s affected.%s\n", done,
                               (int) rows->text.size, (const char *) rows->text.data,
                               rq_bytes_equal(rows->text, rq_bytes_text("1")) ? "" : "s", target_database_find(s).note);
        else if (error == NULL)
                (void) fprintf(session_notes(s), "%s%s\n", done, target_database_find(s).note);
}

bool load_has_results(const http_answer *answer) {
        static const char results[] = "{\"results\":[";
        return answer->status == 400 && answer->body.size >= strlen(results) &&
               memcmp(answer->body.data, results, strlen(results)) == 0;
}

void load_file(session *s, rq_bytes path, const char *name, unsigned long skip, const char *done) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(filep_close) FILE *file = skip > 0 ? first_lines_skip(name, skip) : fopen(name, "re");
        if ((!s->as_rqlite && !transaction_lets_load(s)) || !load_file_is_whole(s, name))
                return;
        if (file == NULL) {
                session_error(s, "%s: %s", name,
                              errno == EILSEQ ? "--skip reads plain text only, in UTF-8" : strerror(errno));
                return;
        }
        struct stat st = {0};
        if (stat(name, &st) == 0 && S_ISDIR(st.st_mode)) {
                session_error(s, "nothing was loaded: %s is a directory. Pass a file", name);
                return;
        }
        const http_request request = { .method = "POST",
                                       .path = path,
                                       .type = "application/octet-stream",
                                       .upload = file,
                                       .progress = s->interactive,
                                       .endless = true };
        http_send(&s->http, &request, &answer);
        s->schema_version++;
        if (answer.status != 200 && !load_has_results(&answer)) {
                session_refused(s, &answer, true);
                say_remedy(s, rq_buf_bytes(&answer.body));
                return;
        }
        warn_if_modified(s, name, &st);
        say_load_result(s, &answer, path, name, done);
}

void command_restore(session *s, int count, char **words) {
        (void) count;
        load_file(s, rq_bytes_text("db/load"), words[1], 0, "Database restored successfully.");
}

void command_boot(session *s, int count, char **words) {
        (void) count;
        load_file(s, rq_bytes_text("boot"), words[1], 0, "Node booted successfully.");
}

/* Whether the node can take rows for a table. A node of rqlite ignores the table, and would take the rows for SQL. */
bool node_can_import(session *s) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text("status?key=services") };
        http_send(&s->http, &request, &answer);
        return answer.status == 401 || answer.status == 403 ||
               (answer.status == 200 && answer.body.size > 2 &&
                memchr(answer.body.data, '{', answer.body.size) != NULL);
}
