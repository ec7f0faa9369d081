#include "mirror/session.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/sqlite_file.h"

enum {
        SAVE_US    = 1000 * 1000,
        LOOK_US    = 2 * 1000 * 1000,  /* between two looks for writes of other programs */
        GRACE_US   = 15 * 1000 * 1000, /* for connecting, and for the way of a request and its response */
        SILENCE_US = 30 * 1000 * 1000, /* within a response */
};

mirror_result mirror_fail(mirror *m, mirror_result failure, const char *why) {
        (void) snprintf(m->problem, sizeof m->problem, "%s: %s", m->path, why);
        return failure;
}

rq_err mirror_reject(mirror *m, mirror_result failure, const char *why) {
        m->verdict = mirror_fail(m, failure, why);
        return RQ_EINVAL;
}

rq_err mirror_reject_damage(mirror *m) {
        return mirror_reject(m, MIRROR_UNREACHED, "the response was corrupted in transit, or isn't from an rq node");
}

static bool is_of_database(const mirror *m, const rq_uuid *database_id) {
        char id[RQ_UUID_TEXT_BYTES];
        return strcmp(m->state.database, rq_uuid_text(database_id, id)) == 0;
}

rq_err mirror_accept(mirror *m, const rq_uuid *database_id, uint32_t page_size) {
        m->has_rejected = true;
        if (m->state.database[0] != '\0' && !m->c->replace && !is_of_database(m, database_id))
                return mirror_reject(m, MIRROR_REFUSED,
                                     "the file mirrors another database, or another cluster: --replace overwrites it");
        if (!staging_set_page_size(m->staging, page_size))
                return mirror_reject(m, MIRROR_REFUSED, staging_problem(m->staging));
        m->has_rejected = false;
        return RQ_OK;
}

static rq_err save_if_due(mirror *m) {
        if (m->unsaved_us == 0 || rq_clock_mono_us() - m->unsaved_us < SAVE_US)
                return RQ_OK;
        const bool is_saved = staging_save(m->staging, &m->transfer.pass);
        m->unsaved_us = 0;
        return is_saved ? RQ_OK : mirror_reject(m, MIRROR_FAILED_HERE, staging_problem(m->staging));
}

rq_err mirror_put(mirror *m, uint32_t number, const uint8_t *data) {
        const uint64_t before = staging_sum(m->staging, (page_range) { number, 1 });
        if (!staging_put(m->staging, number, data))
                return mirror_reject(m, MIRROR_FAILED_HERE, staging_problem(m->staging));
        m->has_advanced |= staging_sum(m->staging, (page_range) { number, 1 }) != before;
        m->unsaved_us = m->unsaved_us ?: rq_clock_mono_us();
        return save_if_due(m);
}

/* --- requests ---------------------------------------------------------------------------------- */

typedef struct watch {
        mirror *mirror;
        const mirror_call *call;
        uint64_t sent, received;
        uint64_t until_us, looked_us;
} watch;

static uint64_t first_byte_due_us(const mirror_call *call) {
        return call->wait_us > 0 ? rq_clock_mono_us() + call->wait_us + GRACE_US : UINT64_MAX;
}

/* A link that is down often loses packets without an error. */
static bool continues(void *arg, const rq_http_progress *moved) {
        watch *w = arg;
        mirror *m = w->mirror;
        const uint64_t now_us = rq_clock_mono_us();
        if (moved->sent != w->sent)
                w->until_us = first_byte_due_us(w->call);
        if (moved->received != w->received)
                w->until_us = now_us + SILENCE_US;
        w->sent = moved->sent;
        w->received = moved->received;
        if (now_us - w->looked_us >= LOOK_US && staging_file(m->staging) != NULL) {
                w->looked_us = now_us;
                if (page_file_is_foreign(staging_file(m->staging)))
                        m->verdict = MIRROR_FOREIGN;
        }
        if (m->verdict == MIRROR_DONE && now_us >= w->until_us)
                (void) mirror_reject(m, MIRROR_UNREACHED, "the node has stopped responding, or the link is down");
        return m->verdict == MIRROR_DONE && save_if_due(m) >= 0;
}

static void explain_denial(mirror *m, const http_answer *answer, int body_size) {
        const http_client *http = &m->c->s.http;
        const char *remedy = http->token == NULL && http->user == NULL ? ": pass --user NAME or --token-file FILE"
                             : http->database.name[0] == '\0'          ? ". For a named database, pass --database NAME"
                                                                       : "";
        (void) snprintf(m->problem, sizeof m->problem,
                        "%s: %.*s%s%s%s(%ld). A mirror needs valid credentials with the backup permission%s", m->path,
                        body_size, body_size > 0 ? (const char *) answer->body.data : "",
                        body_size > 0 ? answer->reason[0] != '\0' ? "; " : " " : "access denied ", answer->reason,
                        answer->reason[0] != '\0' ? " " : "", answer->status, remedy);
}

static mirror_result explain(mirror *m, const http_answer *answer) {
        int size = (int) answer->body.size;
        while (size > 0 && answer->body.data[size - 1] == '\n')
                size--;
        if (answer->status == 404 && answer->error != ERROR_NO_DATABASE)
                return mirror_fail(m, MIRROR_REFUSED, "the node's version does not support mirrors: upgrade it first");
        if (answer->status == 401 || answer->status == 403)
                explain_denial(m, answer, size);
        else if (size > 0)
                (void) snprintf(m->problem, sizeof m->problem, "%.*s (%ld)", size, (const char *) answer->body.data,
                                answer->status);
        else
                (void) snprintf(m->problem, sizeof m->problem, "%s",
                                answer->problem[0] != '\0' ? answer->problem : "the response was truncated");
        if (answer->status == 400)
                return MIRROR_OTHER_PROTOCOL;
        const bool is_refusal = answer->has_bad_certificate || (answer->status >= 401 && answer->status <= 404);
        return is_refusal ? MIRROR_REFUSED : MIRROR_UNREACHED;
}

static rq_err take(void *arg, rq_bytes piece) {
        const watch *w = arg;
        return w->call->take(w->call->arg, piece);
}

mirror_result mirror_send(mirror *m, const mirror_call *call) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf path = {0};
        watch w = { .mirror = m, .call = call, .until_us = first_byte_due_us(call), .looked_us = rq_clock_mono_us() };
        m->verdict = MIRROR_DONE;
        if (rq_buf_printf(&path, "db/pages%s%s", call->parameters[0] != '\0' ? "?" : "", call->parameters) < 0)
                return mirror_fail(m, MIRROR_FAILED_HERE, "out of memory");
        http_send(&m->c->s.http, &(http_request) { .method = "POST", .path = rq_buf_bytes(&path),
                                                   .type = "application/octet-stream", .body = call->body,
                                                   .take = take, .continues = continues, .take_arg = &w,
                                                   .is_quiet = !m->c->once, .endless = true }, &answer);
        memcpy(m->served_by, answer.served_by, sizeof m->served_by);
        if (m->verdict != MIRROR_DONE)
                return m->verdict;
        if (answer.status == 204)
                return MIRROR_NO_NEWS;
        return answer.status == 200 && *call->is_complete ? MIRROR_DONE : explain(m, &answer);
}

void mirror_tell_balancer(mirror *m) {
        char place[HTTP_PLACE_BYTES];
        if (!RQ_TAKE(m->has_balancer, true))
                (void) fprintf(stderr, "%s is a load balancer that sends each request to another node, which delays "
                                       "updates. Name the nodes with -H and -a, or balance by connection\n",
                               http_place(&m->c->s.http, place, sizeof place));
}

/* --- the file ---------------------------------------------------------------------------------- */

static void begin_transfer(mirror *m, uint64_t since) {
        page_set_done(&m->transfer.wanted);
        m->unsaved_us = 0;
        m->transfer = (transfer) { .pass = { .since = since, .next = 1 } };
}

/* A mirror's own WAL holds only copies, so it may be deleted. The files of any other database are kept. */
static rq_err check_unused(mirror *m) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        struct stat st = {0};
        if (m->state.database[0] != '\0' || m->c->replace)
                return RQ_OK;
        if (stat(m->path, &st) == 0 && !S_ISREG(st.st_mode))
                return RQ_OK; /* staging_open() refuses it */
        if (st.st_size > 0)
                return mirror_reject(m, MIRROR_FAILED_HERE,
                                     "the file is not a mirror created by rqctl: --replace overwrites it");
        const rq_err r = sqlite_file_check_replaceable(m->path, &problem);
        if (r < 0)
                (void) snprintf(m->problem, sizeof m->problem, "%s",
                                r == RQ_EEXIST ? (const char *) problem.data : rq_err_text(r));
        return r;
}

/* The new connection comes before the old one goes, so that the file's WAL stays. */
mirror_result mirror_open(mirror *m, bool is_suspect) {
        pass_position saved = {0};
        if (check_unused(m) < 0)
                return MIRROR_FAILED_HERE;
        RQ_CLEANUP(staging_freep) staging *s = staging_open(m->path, &saved);
        staging_freep(&m->staging);
        if (s == NULL || staging_problem(s)[0] != '\0')
                return mirror_fail(m, MIRROR_FAILED_HERE, s != NULL ? staging_problem(s) : "out of memory");
        m->staging = RQ_TAKE(s, NULL);
        if (staging_file(m->staging) == NULL)
                m->state.index = 0;
        begin_transfer(m, staging_file(m->staging) == NULL    ? 0
                          : is_suspect || m->state.index == 0 ? UINT64_MAX
                                                              : m->state.index);
        if (saved.next != 0)
                m->transfer.pass = saved;
        m->transfer.is_underway = saved.next != 0 || staging_file(m->staging) == NULL;
        m->schema.source = 0;
        m->old.follows = false;
        return MIRROR_DONE;
}

static mirror_result fail_by_state(mirror *m) {
        (void) snprintf(m->problem, sizeof m->problem, "%s-rq: %s", m->path, strerror(errno));
        return MIRROR_FAILED_HERE;
}

/* Before there is a file, or another database in it, the state says whose it is. The index follows the commit. Another
 * source may have another schema with the same cookie. */
mirror_result mirror_commit(mirror *m, const mirror_head *head) {
        const bool is_new = staging_file(m->staging) == NULL, is_large = staging_is_large(m->staging),
                   has_new_schema = head->source != m->schema.source || head->cookie != m->schema.cookie;
        if ((is_new || !is_of_database(m, &head->database_id)) &&
            !mirror_state_write(&m->state, &head->database_id, 0, true))
                return fail_by_state(m);
        switch (staging_commit(m->staging, head->pages, has_new_schema, &m->changed)) {
        case STAGING_FAILED: return mirror_fail(m, MIRROR_FAILED_HERE, staging_problem(m->staging));
        case STAGING_FOREIGN: return MIRROR_FOREIGN;
        case STAGING_CHANGED: return MIRROR_NO_NEWS;
        case STAGING_COMMITTED: break;
        }
        /* Users who may only read can't open the file before its WAL exists. */
        const mirror_result r = is_new ? mirror_open(m, false) : MIRROR_DONE;
        begin_transfer(m, head->index);
        if (!mirror_state_write(&m->state, &head->database_id, head->index, is_large))
                return fail_by_state(m);
        m->pages = head->pages;
        m->schema.source = head->source;
        m->schema.cookie = head->cookie;
        return r;
}
