#include "api/past_request.h"

#include "api/endpoints.h"
#include "core/moment.h"
#include "messages/message.h"

#define BRANCHES "/db/branches/"

/* Writes that arrive together are stored as one state. So on a busy database, hardly any time has an exact state. */
enum { TIME_TOLERANCE_US = 1000 * 1000 };
enum { CLIENT_SKEW_US = 60 * 1000 * 1000 }; /* by which a client's "now" may be ahead */

static const char *read_as_of(const gateway *gw, const endpoint *e, params *p) {
        const uint64_t now_us = gateway_date_us(gw);
        moment m;
        if (!endpoint_takes(e, PARAM_AS_OF) || p->has_branch)
                return "as_of applies only to /db/query, /db/backup and a new branch: past states are read-only";
        if (!moment_read(p->as_of, now_us, &m))
                return "as_of must be the index of a request, a relative time such as -10m, or a date and time, "
                       "such as 2026-12-20T16:05:00Z or 2026-12-20T17:05:00+01:00";
        const bool is_future = m.clock_us > now_us + CLIENT_SKEW_US && m.clock_us > gateway_log_clock_us(gw);
        if (is_future && !params_is_off(p, PARAM_COMPLETE))
                return "as_of is in the future. A time without a zone is UTC: add your offset, as in "
                       "2026-12-20T17:05:00+01:00, or use a relative time such as -10m";
        p->as_of_index = m.index;
        p->as_of_us = m.index > 0 || m.clock_us > 0 ? m.clock_us : 1;
        if (!params_has(p, PARAM_COMPLETE)) {
                p->complete = true;
                p->as_of_tolerance_us = m.index == 0 ? TIME_TOLERANCE_US : 0;
        }
        return NULL;
}

/* The rest of the path has an id, and a word that fits the method. */
static const char *read_path(unsigned method, rq_bytes rest, params *p) {
        const rq_bytes end = rq_bytes_text(method == METHOD_GET ? "/changes" : method == METHOD_POST ? "/apply" : "");
        if (rest.size < end.size || !rq_bytes_equal(rq_bytes_of(rest.data + rest.size - end.size, end.size), end))
                return "a branch has GET /db/branches/ID/changes, POST /db/branches/ID/apply and DELETE "
                       "/db/branches/ID";
        const rq_bytes id = rq_bytes_of(rest.data, rest.size - end.size);
        if (p->has_branch && !rq_bytes_equal(p->branch, id))
                return "the path and the parameter branch name different branches: omit the parameter";
        p->has_branch = true;
        p->branch = id;
        p->branch_step = BRANCH_END;
        return NULL;
}

static const char *read_branch(const endpoint *e, const http_request *request, params *p) {
        if (!endpoint_takes(e, PARAM_BRANCH))
                return "branch applies only to /db/query, /db/execute, /db/request and /db/backup";
        p->branch_step = (e->route.needs & RQ_MAY_EXECUTE) != 0 ? BRANCH_WRITE : BRANCH_READ;
        if (p->queue || (p->branch_step == BRANCH_WRITE && request->idempotency_key.size > 0))
                return "a write to a branch cannot be queued or deduplicated: omit queue and Idempotency-Key";
        return NULL;
}

const char *past_request_read(const gateway *gw, const endpoint *e, const http_request *request, rq_bytes path,
                              params *p) {
        const size_t before = sizeof BRANCHES - 1;
        const bool in_path = path.size >= before && memcmp(path.data, BRANCHES, before) == 0 &&
                             (e->route.methods & request->method) != 0;
        if (!in_path && !p->has_branch && !p->has_as_of)
                return NULL;
        const char *problem =
                in_path         ? read_path(request->method, rq_bytes_of(path.data + before, path.size - before), p)
                : p->has_branch ? read_branch(e, request, p)
                                : NULL;
        if (problem == NULL && p->has_branch && p->branch.size != RQ_UUID_TEXT_BYTES - 1)
                problem = "invalid branch ID: use the ID that POST /db/branches returned";
        if (problem == NULL && (p->named.size > 0 || (p->has_session && (in_path || !p->has_branch))))
                problem = "as_of and branch cannot be used in a session: omit the session";
        return problem != NULL ? problem : p->has_as_of ? read_as_of(gw, e, p) : NULL;
}

/* Nothing that is written to a branch gets into the database, so `branch` stands for `query` and `execute` there. */
route past_request_route(const endpoint *e, const params *p) {
        route r = e->route;
        if (p->has_as_of) {
                r.needs |= RQ_MAY_PAST;
                r.rule.privileges |= PRIVILEGE_PAST;
        }
        if (p->has_branch) {
                r.needs = (r.needs & ~(rq_permissions) (RQ_MAY_QUERY | RQ_MAY_EXECUTE)) | RQ_MAY_BRANCH;
                r.rule.privileges |= PRIVILEGE_BRANCH;
        }
        return r;
}
