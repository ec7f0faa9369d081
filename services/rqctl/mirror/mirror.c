/* A SQLite file that is equal to the cluster's database, for programs that read it themselves. The node sends the pages
 * that differ (common/database/page_stream.h), and page_file.h writes them.
 *
 * A copy compares all its pages with the node's first. Then it follows: the node tells which have changed since. It
 * compares again when the node doesn't know that, when it goes on with another node, and when a program has written to
 * the file. */
#include <errno.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/sqlite_file.h"
#include "mirror/mirror_state.h"
#include "mirror/page_file.h"
#include "mirror/tasks.h"
#include "task/control.h"

enum {
        PROBLEM_BYTES  = 600,
        NEWS_WAIT_S    = 2,             /* so soon it looks whether another program has written to the file */
        ANSWER_WAIT_MS = (NEWS_WAIT_S + 20) * 1000, /* a node that says nothing for so long is gone */
        PACE_MS        = 10,            /* between two updates: what comes meanwhile is one */
        RETRY_MS       = 1000,
        FAILED_HERE_MS = 10 * 1000,     /* the file couldn't take what came: each try costs much */
        DETOURS_MAX    = 20,            /* responses from other nodes in a row, before the mirror follows one of them */
};
#define WAL_LIMIT (UINT64_C(1024) * 1024 * 1024)
#define LARGE_WAL (UINT64_C(64) * 1024 * 1024)

typedef enum result {
        DONE,
        FAILED,         /* problem says why */
        COMPARE,        /* the file has to be compared as a whole */
        NO_NEWS,
} result;

typedef struct mirror {
        control *c;
        const char *path;
        mirror_state state;
        page_file *file;
        page_answer answer;     /* the last one, */
        rq_buf rest;            /* what has come of it and wasn't taken yet, */
        bool begun, complete;   /* and how far it is */
        bool follows, foreign;  /* foreign: another program has written to the file */
        bool is_new;            /* the file was made, and nobody knows yet whether others write to it */
        uint32_t last;          /* page that came */
        uint32_t pages, changed;
        unsigned failures;      /* since the last success */
        bool failed_here;       /* the node isn't to blame for the last one */
        char served_by[HTTP_NODE_BYTES]; /* the node that sent the last response */
        bool told_balancer;
        char problem[PROBLEM_BYTES], told[PROBLEM_BYTES]; /* told: the last problem that was said */
} mirror;

static void mirror_done(mirror *m) {
        page_file_freep(&m->file);
        mirror_state_done(&m->state);
        rq_buf_done(&m->rest);
}

static rq_err refuse(mirror *m, const char *why) {
        (void) snprintf(m->problem, sizeof m->problem, "%s: %s", m->path, why);
        return RQ_EINVAL;
}

static void pause_ms(long ms) {
        (void) nanosleep(&(struct timespec) { .tv_sec = ms / 1000, .tv_nsec = ms % 1000 * 1000000 }, NULL);
}

/* --- the answer ------------------------------------------------------------------------ */

static const char damaged[] = "the response was corrupted in transit: try again";

static rq_err take_head(mirror *m, const uint8_t *head) {
        char id[RQ_UUID_TEXT_BYTES];
        if (!page_answer_decode(head, &m->answer))
                return refuse(m, "the server is not an rq node: its response has no pages");
        const uint32_t size = page_file_page_size(m->file);
        if (m->state.database[0] != '\0' && !m->c->replace &&
            strcmp(m->state.database, rq_uuid_text(&m->answer.database_id, id)) != 0)
                return refuse(m, "the file mirrors another database, or another cluster: --replace overwrites it");
        if (size != 0 && size != m->answer.page_size)
                return refuse(m,
                              "the file has a different page size: close it in all programs, and delete it and its "
                              "companion files. It is then recreated");
        m->begun = true;
        if (!m->follows || m->answer.index == 0)
                return RQ_OK;
        return page_file_go_on(m->file, &m->foreign) ? m->foreign ? RQ_ECANCELED : RQ_OK
                                                     : refuse(m, page_file_problem(m->file));
}

static rq_err take_page(mirror *m, uint32_t number, uint32_t crc, const uint8_t *page) {
        const bool in_order = number > m->last && (m->follows || m->last > 0 || number == 1);
        if (!in_order || rq_crc32c(0, page, m->answer.page_size) != crc)
                return refuse(m, damaged);
        m->last = number;
        return page_file_put(m->file, number, page, m->answer.page_size) ? RQ_OK
                                                                          : refuse(m, page_file_problem(m->file));
}

/* Takes all that is whole of what has come. */
static rq_err take_piece(void *arg, rq_bytes piece) {
        mirror *m = arg;
        size_t at = 0;
        rq_err r = rq_buf_append_bytes(&m->rest, piece);
        if (r >= 0 && !m->begun && m->rest.size >= PAGE_ANSWER_BYTES) {
                r = take_head(m, m->rest.data);
                at = PAGE_ANSWER_BYTES;
        }
        while (r >= 0 && m->begun && !m->complete && m->rest.size - at >= PAGE_HEAD_BYTES) {
                const uint8_t *head = m->rest.data + at;
                const uint32_t number = rq_get_u32(head), value = rq_get_u32(head + 4);
                if (number == 0) {
                        m->complete = true;
                        m->pages = value;
                        at += PAGE_HEAD_BYTES;
                        if (value < m->last || (value == 0 && m->answer.index > 0))
                                r = refuse(m, damaged);
                } else if (m->rest.size - at < PAGE_HEAD_BYTES + m->answer.page_size) {
                        break;
                } else {
                        r = take_page(m, number, value, head + PAGE_HEAD_BYTES);
                        at += PAGE_HEAD_BYTES + m->answer.page_size;
                }
        }
        rq_buf_consume(&m->rest, at);
        return r;
}

/* Asks the node, and writes what it answers. */
static result ask(mirror *m, const char *path, rq_bytes question) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        http_client *http = &m->c->s.http;
        m->begun = m->complete = m->foreign = m->failed_here = false;
        m->last = 0;
        m->rest.size = 0;
        http->timeout_ms = ANSWER_WAIT_MS;
        http_send(http, &(http_request) { .method = "POST", .path = rq_bytes_text(path),
                                          .type = "application/octet-stream", .body = question, .take = take_piece,
                                          .take_arg = m, .endless = !m->follows }, &answer);
        memcpy(m->served_by, answer.served_by, sizeof m->served_by);
        if (m->foreign)
                return COMPARE;
        m->failed_here = m->problem[0] != '\0';
        if (m->failed_here)
                return FAILED;
        if (answer.status == 204)
                return NO_NEWS;
        if (answer.status == 200 && m->complete)
                return m->answer.index > 0 ? DONE : COMPARE;
        int size = (int) answer.body.size;
        while (size > 0 && answer.body.data[size - 1] == '\n')
                size--;
        if (answer.status == 404 && answer.error != ERROR_NO_DATABASE)
                (void) refuse(m, "the node's version does not support mirrors: upgrade it first");
        else if (answer.status == 401 || answer.status == 403)
                (void) refuse(m, "the node requires a user with the backup permission: pass --user NAME");
        else if (size > 0)
                (void) snprintf(m->problem, sizeof m->problem, "%.*s (%ld)", size, (const char *) answer.body.data,
                                answer.status);
        else
                (void) snprintf(m->problem, sizeof m->problem, "%s",
                                answer.problem[0] != '\0' ? answer.problem : "the response was truncated");
        return FAILED;
}

/* Readers see it from now on. Before there is a file, or another database in it, the state says whose it is; the index
 * comes when it is there. */
static result complete(mirror *m) {
        char id[RQ_UUID_TEXT_BYTES];
        const bool is_other = strcmp(m->state.database, rq_uuid_text(&m->answer.database_id, id)) != 0;
        if ((is_other && !mirror_state_write(&m->state, &m->answer.database_id, 0)) ||
            !page_file_complete(m->file, m->pages, &m->changed) ||
            !mirror_state_write(&m->state, &m->answer.database_id, m->answer.index)) {
                const char *why = page_file_problem(m->file);
                (void) refuse(m, why[0] != '\0' ? why : strerror(errno));
                m->failed_here = true;
                return FAILED;
        }
        return DONE;
}

/* --- all pages ---------------------------------------------------------------------------- */

/* A mirror's own WAL holds only copies, so it may be deleted. The files of any other database are kept. */
static rq_err check_unused(mirror *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        struct stat st;
        if (m->state.database[0] != '\0' || m->c->replace)
                return RQ_OK;
        if (stat(m->path, &st) == 0 && st.st_size > 0)
                return refuse(m, "the file is not a mirror created by rqctl: --replace overwrites it");
        const rq_err r = sqlite_file_check_replaceable(m->path, &problem);
        if (r < 0)
                (void) snprintf(m->problem, sizeof m->problem, "%s",
                                r == RQ_EEXIST ? (const char *) problem.data : rq_err_text(r));
        return r;
}

/* Whether the node would answer, before all of the file is read. No node knows these notes, so it says COMPARE. */
static result ask_first(mirror *m) {
        uint8_t question[PAGE_FOLLOW_BYTES];
        const page_question q = { .page_size = page_file_page_size(m->file), .follows = true };
        m->follows = true;
        const result r = ask(m, "db/pages", rq_bytes_of(question, page_question_encode(question, &q)));
        m->follows = false;
        return r;
}

static result compare(mirror *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf question = {0};
        uint8_t head[PAGE_FOLLOW_BYTES];
        page_question q = {0};
        m->follows = false;
        if (check_unused(m) < 0)
                return FAILED;
        /* The new connection comes before the old one goes, so that the files beside it stay. */
        if (m->file != NULL)
                page_file_undo(m->file);
        page_file *file = page_file_open(m->path);
        page_file_freep(&m->file);
        m->file = file;
        const char *why = file == NULL ? "out of memory" : page_file_problem(file);
        m->is_new = why[0] == '\0' && page_file_page_size(file) == 0;
        if (why[0] == '\0' && !m->is_new) {
                const result first = ask_first(m);
                if (first != COMPARE)
                        return first;
                q.page_size = page_file_page_size(file);
                rq_random_bytes(&q.key, sizeof q.key);
                if (rq_buf_append(&question, head, page_question_encode(head, &q)) < 0 ||
                    !page_file_sums(file, &q.key, &question))
                        why = page_file_problem(file)[0] != '\0' ? page_file_problem(file) : "out of memory";
        }
        if (why[0] != '\0') {
                (void) refuse(m, why);
                return FAILED;
        }
        const result r = ask(m, "db/pages", rq_buf_bytes(&question));
        return r == DONE ? complete(m) : r;
}

static void tell(mirror *m) {
        control *c = m->c;
        char object[96];
        if (!c->once) /* the cluster may have been down at the start */
                c->target = target_database_find(&c->s);
        (void) snprintf(object, sizeof object, "{\"index\":%llu,\"pages\":%u,\"changed\":%u}",
                        (unsigned long long) m->answer.index, m->pages, m->changed);
        if (c->s.style.form == ROWS_JSON)
                control_put_json(c, rq_bytes_text(object));
        else
                control_done(c, "%s is equal to the database at index %llu: %u of %u pages were new.", m->path,
                             (unsigned long long) m->answer.index, m->changed, m->pages);
        (void) fflush(c->s.out);
        RQ_CLEANUP(rq_freep) char *strict = page_file_strict_table(m->path);
        if (strict != NULL)
                (void) fprintf(stderr, "programs need SQLite 3.37 or later for %s: the table %s is STRICT\n", m->path,
                               strict);
}

/* --- what has changed since ------------------------------------------------------------------ */

/* Programs that read for long keep the WAL from beginning anew. They go on, and so does the cluster. */
static void wait_for_readers(mirror *m) {
        uint64_t bytes = page_file_wal_bytes(m->file, LARGE_WAL);
        if (bytes < WAL_LIMIT)
                return;
        (void) fprintf(stderr,
                       "%s: a long-running reader has let %s-wal grow to 1 GiB: updates wait until it finishes\n",
                       m->path, m->path);
        while (bytes >= WAL_LIMIT && !http_cancelled) {
                pause_ms(RETRY_MS);
                bytes = page_file_wal_bytes(m->file, LARGE_WAL);
        }
}

static void tell_balancer(mirror *m) {
        char place[HTTP_NODE_BYTES + 16];
        if (!m->told_balancer)
                (void) fprintf(stderr, "%s is a load balancer that sends each request to another node, which delays "
                                       "updates. Name the nodes with -H and -a, or balance by connection\n",
                               http_place(&m->c->s.http, place, sizeof place));
        m->told_balancer = true;
}

/* Only the node that the file was compared with knows which pages have changed since. If a load balancer picks
 * another one, asking again is much cheaper than comparing the whole file. */
static result follow(mirror *m) {
        uint8_t question[PAGE_FOLLOW_BYTES];
        char path[96], source[HTTP_NODE_BYTES];
        unsigned detours = 0;
        bool waits = true;
        m->follows = true;
        memcpy(source, m->served_by, sizeof source);
        for (;;) {
                const page_question q = { .page_size = m->answer.page_size, .follows = true, .index = m->answer.index,
                                          .notes = m->answer.notes };
                const uint64_t next = waits ? m->answer.index + 1 : 0;
                (void) snprintf(path, sizeof path, "db/pages?timeout=%ds&min_index=%llu", NEWS_WAIT_S,
                                (unsigned long long) next);
                const page_answer last = m->answer;
                const result r = ask(m, path, rq_bytes_of(question, page_question_encode(question, &q)));
                /* Without news the node says at least that it still belongs to the cluster. */
                const bool is_detour = r == COMPARE && !m->foreign && strcmp(m->served_by, source) != 0 &&
                                       ++detours <= DETOURS_MAX;
                waits = r != NO_NEWS && !is_detour;
                if (!waits)
                        m->answer = last;
                else if (r != DONE || complete(m) != DONE)
                        return r == DONE ? FAILED : r;
                if (r == DONE && detours > 0) {
                        tell_balancer(m);
                        detours = 0;
                }
                wait_for_readers(m);
                pause_ms(PACE_MS);
        }
}

/* A connection that broke is no news: the next try tells whether the node is gone. */
static void tell_problem(mirror *m) {
        if (strcmp(m->told, m->problem) != 0 && (m->failures > 1 || m->failed_here)) {
                (void) fprintf(stderr, "%s\n", m->problem);
                (void) strcpy(m->told, m->problem);
        }
        m->problem[0] = '\0';
}

/* Keeps the file up to date until the process is ended. */
static void keep(mirror *m) {
        bool silent = false, foreign = false;
        while (!http_cancelled) {
                result r = compare(m);
                if (r == DONE) {
                        if (foreign)
                                (void) fprintf(stderr, "another program has written to %s: %u pages were repaired\n",
                                               m->path, m->changed);
                        else if (!silent)
                                tell(m);
                        m->told[0] = '\0';
                        m->failures = 0;
                        r = m->is_new ? COMPARE : follow(m);
                }
                foreign = m->foreign;
                silent = m->is_new;
                if (r != FAILED || http_cancelled)
                        continue;
                m->failures++;
                tell_problem(m);
                m->c->s.http.host = (m->c->s.http.host + 1) % m->c->s.http.host_count;
                pause_ms(m->failed_here ? FAILED_HERE_MS : m->failures > 1 ? RETRY_MS : PACE_MS);
        }
}

void control_mirror(control *c, int count, char **words) {
        RQ_CLEANUP(mirror_done) mirror m = { .c = c, .path = words[1], .state = { .fd = -1 } };
        (void) count;
        if (!mirror_state_open(&m.state, m.path))
                session_error(&c->s, "%s-rq: %s", m.path,
                              errno == EAGAIN ? "another rqctl keeps this file up to date" : strerror(errno));
        else if (!c->once)
                keep(&m);
        else if (compare(&m) == DONE)
                tell(&m);
        else
                session_error(&c->s, "%s", m.problem);
}
