/* The input of a load from its client's body: a SQLite file, SQL, or with ?table= rows of CSV or JSON. */
#include "cluster/load_private.h"

#include <stdio.h>
#include <strings.h>

#include "base/sql_scan.h"
#include "load/file_kind.h"
#include "load/load_preview.h"
#include "load/load_table.h"
#include "load/shell_lines.h"
#include "load_chunk.h"
#include "request/answers.h"
#include "request/audit.h"
#include "request/parsing.h"
#include "request/tally.h"

enum {
        BOOT_BYTES_MIN = 32,
        TEXT_BYTES     = 256 * 1024,     /* of CSV or JSON, parsed in one loop iteration */
        LONG_ROW_BYTES = 4 * TEXT_BYTES, /* so much text is pending only if a row has not ended */
        KEPT_BYTES     = 1024 * 1024,    /* of a body without a line end */
};

/* One pass of the parser of rows. On the thread, it has the table, its text, and the load's data and is_gathered. */
typedef struct row_pass {
        parsing parsing;
        bool is_on_thread;
        bool is_last, was_complete, has_new_text;
        size_t data_bytes; /* before it */
} row_pass;

typedef struct body_load {
        load load;
        load_source *source;
        bool is_complete;  /* the whole body has arrived */
        bool may_boot;     /* LOAD_BOOT: that was checked */
        enum { PREVIEW_NONE, PREVIEW_WHOLE, PREVIEW_PART } preview; /* PART: the body is the beginning of a file */
        audit_load *audit; /* NULL unless it is the SQL of an audited role */
        rq_err err;        /* of the latest gathering */
        char problem[LOAD_SOURCE_PROBLEM_BYTES];

        bool may_be_joined; /* it has the content type of curl -d, and no line end so far */
        rq_buf only_line;   /* the beginning of such a body */

        load_table *table; /* NULL: it has no rows */
        rq_buf text;       /* that was not parsed yet */
        row_pass pass;
        bool has_more_text; /* another pass follows */
} body_load;

static body_load *body_load_of(exchange *ex) { return (body_load *) load_of(ex); }

/* --- using what was gathered ------------------------------------------------------------------------------------- */

/* Responds with the first rows, in place of storing them. */
static void show(body_load *b) {
        load *l = &b->load;
        rq_buf document = {0};
        if (l->data.size < LOAD_CHUNK_DATA_BYTES && (!b->is_complete || b->has_more_text))
                return;
        rq_err r = l->is_gathered ? RQ_OK : load_table_end(b->table, &l->data);
        if (r >= 0)
                r = load_preview_write(rq_buf_bytes(&l->data), &document);
        if (r >= 0) {
                const http_head head = { .status = 200, .content_type = API_JSON, .served_by = true };
                http_answer(load_leave_client(l), &head, rq_buf_bytes(&document), (rq_bytes) {0});
                load_free(l);
        } else {
                load_fail_busy(l, "out of memory");
        }
        rq_buf_done(&document);
}

/* The checks are in rqlite's order. False: the load has failed. */
static bool check_boot(load *l) {
        const node_view *node = &l->gw->node;
        if (l->data.size < BOOT_BYTES_MIN)
                load_fail_with(l, 503, ERROR_INVALID_REQUEST, "EOF");
        else if (l->kind != LOAD_DATABASE)
                load_fail_invalid(l, "invalid SQLite data");
        else if (node->role != ROLE_LEADER)
                load_fail_with(l, 503, ERROR_WRONG_NODE, "not leader");
        else if (node->members != 1)
                load_fail_with(l, 503, ERROR_CONFLICT, "not single-node");
        else
                return true;
        return false;
}

static bool is_sql(const body_load *b) { return b->table == NULL && b->load.kind == LOAD_TEXT; }

/* A compressed database states its size in its header. False: the load has failed. */
static bool begin_first_chunk(body_load *b) {
        load *l = &b->load;
        const http_request *request = http_conn_request(l->client->conn);
        if (is_sql(b) && !shell_lines_take(&l->data, sizeof b->problem, b->problem)) {
                load_fail_invalid(l, b->problem);
                return false;
        }
        if (!load_source_is_packed(b->source))
                l->expected_bytes = request->has_length ? request->content_length : 0;
        else if (l->kind == LOAD_DATABASE)
                l->expected_bytes = load_file_bytes(rq_buf_bytes(&l->data));
        return true;
}

static rq_err count_growth(body_load *b) {
        load *l = &b->load;
        if (l->limit.limit_bytes == 0 || l->kind == LOAD_DATABASE)
                return RQ_OK;
        if (b->table == NULL)
                return load_limit_take_sql(&l->limit, rq_buf_bytes(&l->data), l->is_gathered);
        load_limit_set_growth(&l->limit, load_table_stored_bytes(b->table));
        return RQ_OK;
}

/* Journals the next chunk's statements, if they are an audited role's. */
static rq_err audit_chunk(body_load *b) {
        load *l = &b->load;
        const identity *who = l->client->identity;
        if (l->number == 0 && who != NULL && who->is_audited && is_sql(b) &&
            (b->audit = audit_load_new(l->client)) == NULL)
                return RQ_ENOMEM;
        if (b->audit != NULL)
                audit_load_take(b->audit, rq_buf_bytes(&l->data), l->is_gathered);
        return RQ_OK;
}

static void send_next(body_load *b) {
        load *l = &b->load;
        if (l->number == 0 && !begin_first_chunk(b))
                return;
        const rq_err r = count_growth(b);
        if (r >= 0 && !load_fits(l))
                return;
        if (r < 0 || audit_chunk(b) < 0)
                load_fail_busy(l, "out of memory, nothing was loaded");
        else
                load_send_next(l);
}

static void fail_gathering(body_load *b) {
        load *l = &b->load;
        char text[LOAD_SOURCE_PROBLEM_BYTES + 32];
        (void) snprintf(text, sizeof text, "%s: %s", l->nothing_done,
                        b->err == RQ_ENOMEM ? "out of memory" : b->problem);
        if (b->err == RQ_ENOMEM)
                load_fail_busy(l, text);
        else
                load_fail_invalid(l, l->mode == LOAD_BOOT ? "invalid SQLite data" : text);
}

static void use_gathered(body_load *b) {
        load *l = &b->load;
        if (b->err < 0) {
                fail_gathering(b);
                return;
        }
        if (b->preview != PREVIEW_NONE) {
                show(b);
                return;
        }
        l->kind = load_source_kind(b->source);
        if (l->mode == LOAD_BOOT && !b->may_boot && (l->data.size >= BOOT_BYTES_MIN || l->is_gathered)) {
                if (!check_boot(l))
                        return;
                b->may_boot = true;
        }
        /* A throttled client has no time limit, so one that sends slowly must not be throttled. */
        http_conn_throttle(l->client->conn, l->data.size >= LOAD_CHUNK_DATA_BYTES ||
                                                    (b->has_more_text && load_source_has_more(b->source)));
        if (load_is_due(l, false))
                send_next(b);
}

/* --- gathering --------------------------------------------------------------------------------------------------- */

static void reject(body_load *b, const char *problem) {
        (void) snprintf(b->problem, sizeof b->problem, "%s", problem);
        b->err = RQ_EINVAL;
}

static void gather_file(body_load *b) {
        load *l = &b->load;
        const bool begins = l->bytes + l->data.size == 0;
        b->err = load_source_read(b->source, b->is_complete, &l->data, LOAD_CHUNK_DATA_BYTES, b->problem);
        l->is_gathered = b->is_complete && load_source_is_read(b->source);
        if (b->err >= 0 && begins && l->data.size > 0 && (l->data.data[0] == '{' || l->data.data[0] == '[') &&
            l->mode != LOAD_BOOT)
                reject(b, "the file is JSON: name the table that it is for (?table=NAME)");
}

static void parse_rows(parsing *job) {
        body_load *b = RQ_LIST_ENTRY(job, body_load, pass.parsing);
        b->err = load_table_read(b->table, &b->text, b->pass.is_last, &b->load.data, LOAD_CHUNK_DATA_BYTES,
                                 &b->load.is_gathered, b->problem);
}

/* The next pass waits for a timer, so that the loop looks at all sockets first. */
static void end_pass(body_load *b) {
        load *l = &b->load;
        b->has_more_text =
                b->err >= 0 && !l->is_gathered && (b->pass.has_new_text || l->data.size > b->pass.data_bytes);
        if (b->has_more_text)
                rq_timer_set(&l->timer, 0);
}

static void on_rows_parsed(parsing *job, exchange *client) {
        body_load *b = RQ_LIST_ENTRY(job, body_load, pass.parsing);
        b->pass.is_on_thread = false;
        if (b->load.phase == LOAD_ENDED) {
                load_free(&b->load);
        } else if (client != NULL && b->load.phase != LOAD_SKIPPING) {
                /* Input that came meanwhile has had no pass. */
                b->pass.has_new_text |= load_source_has_more(b->source) || b->is_complete != b->pass.was_complete;
                http_conn_throttle(client->conn, false);
                end_pass(b);
                use_gathered(b);
        }
}

/* Each pass takes only some text, since a small compressed file can hold hours of lines that yield no row. */
static void gather_rows(body_load *b) {
        load *l = &b->load;
        const size_t text_bytes = b->text.size;
        b->has_more_text = false;
        if (l->is_gathered || l->data.size >= LOAD_CHUNK_DATA_BYTES)
                return;
        b->err = load_source_read(b->source, b->is_complete, &b->text, text_bytes + TEXT_BYTES, b->problem);
        if (b->err >= 0 && load_source_kind(b->source) == LOAD_DATABASE)
                reject(b, "the file is a SQLite database, which replaces the whole database: omit table=");
        if (b->err < 0)
                return;
        b->pass = (row_pass) {
                .parsing = { .run = parse_rows, .done = on_rows_parsed },
                .is_on_thread = b->text.size > LONG_ROW_BYTES,
                .is_last = b->is_complete && load_source_is_read(b->source) && b->preview != PREVIEW_PART,
                .was_complete = b->is_complete,
                .has_new_text = b->text.size > text_bytes,
                .data_bytes = l->data.size,
        };
        if (b->pass.is_on_thread) {
                http_conn_throttle(l->client->conn, true);
                parsing_start(&b->pass.parsing, l->client);
        } else {
                parse_rows(&b->pass.parsing);
                end_pass(b);
        }
}

static void pump(load *l) {
        body_load *b = (body_load *) l;
        if (l->phase == LOAD_SKIPPING) { /* most clients read no response until they have sent their body */
                http_conn_throttle(l->client->conn, false);
                if (b->is_complete)
                        load_succeed(l, rq_buf_bytes(&l->recorded));
                return;
        }
        if (!b->pass.is_on_thread)
                (b->table != NULL ? gather_rows : gather_file)(b);
        if (!b->pass.is_on_thread)
                use_gathered(b);
}

/* --- a file whose line ends curl -d has removed ------------------------------------------------------------------ */

static bool is_form(rq_bytes type) {
        static const char form[] = "application/x-www-form-urlencoded";
        return type.size >= sizeof form - 1 && strncasecmp((const char *) type.data, form, sizeof form - 1) == 0;
}

static rq_err watch_line_ends(body_load *b, rq_bytes part) {
        if (!b->may_be_joined || part.size == 0)
                return RQ_OK;
        if (memchr(part.data, '\n', part.size) == NULL && memchr(part.data, '\r', part.size) == NULL)
                return b->only_line.size < KEPT_BYTES ? rq_buf_append_bytes(&b->only_line, part) : RQ_OK;
        b->may_be_joined = false;
        rq_buf_done(&b->only_line);
        return RQ_OK;
}

static bool has_line_comment(rq_bytes sql) {
        for (size_t at = 0; (at = sql_scan_skip_plain(sql, at)) < sql.size;) {
                const sql_lexeme lexeme = sql_scan(sql, at);
                if (lexeme.kind == SQL_LEXEME_COMMENT && sql.data[at] == '-')
                        return true;
                at = lexeme.end;
        }
        return false;
}

static bool is_json(rq_bytes text) {
        const size_t at = sql_scan_skip_space(text, 0);
        return at < text.size && (text.data[at] == '{' || text.data[at] == '[');
}

/* For a complete body. JSON, and SQL without a line comment, mean the same on one line. */
static bool needs_line_ends(const body_load *b) {
        const rq_bytes line = rq_buf_bytes(&b->only_line);
        const char *advice;
        if (!b->may_be_joined || line.size == 0)
                return false;
        const file_kind kind = file_kind_of(line, &advice);
        if (kind != FILE_TEXT && kind != FILE_UTF8_MARKED)
                return false;
        return b->table != NULL ? !is_json(line) : has_line_comment(line);
}

/* --- the request ------------------------------------------------------------------------------------------------- */

static bool release(load *l) {
        body_load *b = (body_load *) l;
        if (b->pass.is_on_thread)
                return false;
        b->source = load_source_free(b->source);
        b->table = load_table_free(b->table);
        b->audit = audit_load_free(b->audit);
        rq_buf_done(&b->text);
        rq_buf_done(&b->only_line);
        return true;
}

/* Errors: RQ_EINVAL, with a problem; RQ_ENOMEM. */
static rq_err take_params(body_load *b, const params *p, char problem[static LOAD_TABLE_PROBLEM_BYTES]) {
        if (p->preview.size > 0)
                b->preview = rq_bytes_equal(p->preview, rq_bytes_text("part")) ? PREVIEW_PART : PREVIEW_WHOLE;
        const rq_err r = load_source_new(p->encoding, &b->source);
        if (r == RQ_EINVAL)
                (void) snprintf(problem, LOAD_TABLE_PROBLEM_BYTES,
                                "unknown encoding: try utf-8, utf-16, windows-1252 (latin1), or any other that "
                                "iconv -l lists");
        return r < 0 || p->table.size == 0 || b->load.mode == LOAD_BOOT ? r : load_table_new(p, &b->table, problem);
}

void load_begin(exchange *ex, load_mode mode) {
        static const load_input input = { .pump = pump, .release = release };
        char problem[LOAD_TABLE_PROBLEM_BYTES];
        load *l = load_new(ex, &input, sizeof(body_load), mode);
        if (l == NULL)
                return;
        body_load *b = (body_load *) l;
        b->may_be_joined = mode != LOAD_BOOT && is_form(http_conn_request(ex->conn)->content_type);
        const rq_err r = take_params(b, &ex->params, problem);
        if (r < 0) {
                load_free(l);
                if (r == RQ_EINVAL)
                        api_refuse_invalid(ex, problem);
                else
                        api_refuse(ex, 503, ERROR_OVERLOADED, "out of memory, nothing was done, try again");
                return;
        }
        tally_write(ex);
        http_conn_take_any_size(ex->conn);
        http_conn_keep_on_eof(ex->conn);
}

void load_take_body(exchange *ex, rq_bytes part) {
        load *l = load_of(ex);
        body_load *b = (body_load *) l;
        if (l->key.size > 0)
                fingerprint_add(&l->request, part);
        if (l->phase != LOAD_SKIPPING && (watch_line_ends(b, part) < 0 || load_source_add(b->source, part) < 0))
                load_fail_busy(l, "out of memory, nothing was loaded");
        else
                pump(l);
}

void load_complete(exchange *ex) {
        body_load *b = body_load_of(ex);
        b->is_complete = true;
        if (b->load.phase != LOAD_SKIPPING && needs_line_ends(b))
                load_fail_invalid(&b->load, "nothing was loaded: the body has no line end, and curl -d removes those "
                                            "of a file. Use curl -T FILE, or --data-binary @FILE with a final "
                                            "line end");
        else
                pump(&b->load);
}
