#include "core/failure.h"

#include <stdio.h>
#include <string.h>

#include "damage_advice.h"
#include "share/quota.h"

#define STALE       "\"error\":\"stale read\",\"code\":"
#define STALE_PLAIN "{\"results\":[{" STALE "\"STALE_READ\"}]," STALE "\"STALE_READ\"}"
#define STALE_TYPED "{\"results\":[]," STALE "\"SQLITE_ERROR\",\"extended_code\":\"STALE_READ\"}"

enum { DETAIL_BYTES_MAX = 300 };

typedef struct wording {
        unsigned status;
        error_code error;
        unsigned retry_after_s;
        const char *text;
        enum { ALONE, WITH_DETAIL, LOGGED } detail; /* whether the service's text follows; LOGGED: it does, too */
} wording;

static const wording read_timed_out = { 504, ERROR_TIMEOUT, 0, "timed out, the read was not finished", WITH_DETAIL },
                     dropped = { 503, ERROR_LEADER_CHANGED, 1,
                                 "leadership changed and the request was dropped, nothing was done, try again", ALONE },
                     committed = { 500, ERROR_RESULT_LOST, 0, "", LOGGED },
                     unknown = { 504, ERROR_OUTCOME_UNKNOWN, 0, FAILURE_UNKNOWN_TEXT, LOGGED };

/* Branches last until they are deleted, so this limit has nothing to do with concurrent requests. */
static bool is_branch_limit(rq_bytes text) {
        const char *refusal = resource_table[RESOURCE_BRANCHES].refusal;
        return text.size >= strlen(refusal) && memcmp(text.data, refusal, strlen(refusal)) == 0;
}

/* For a request of which nothing has happened. */
static wording refused(const failure *f) {
        switch (f->reason) {
        case FAILED_NO_LEADER:
        case FAILED_NOT_LEADER:
                return (wording) { 503, ERROR_NO_LEADER, 0, "leader not found", WITH_DETAIL };
        case FAILED_STALE:
                return (wording) { 200, ERROR_STALE_READ, 0, f->typed ? STALE_TYPED : STALE_PLAIN, ALONE };
        case FAILED_OVERLOADED:
                return (wording) { 503, ERROR_OVERLOADED, 1,
                                   is_branch_limit(f->text) ? "nothing was done" : FAILURE_BUSY_TEXT, WITH_DETAIL };
        case FAILED_DISK_FULL:
                return (wording) { 503, ERROR_DISK_FULL, 10, "the disk is full, nothing was done", LOGGED };
        case FAILED_STOPPING:
                return (wording) { 503, ERROR_STOPPING, 1, "the node is stopping, nothing was done, try again",
                                   WITH_DETAIL };
        case FAILED_INVALID:
                return (wording) { 400, ERROR_INVALID_REQUEST, 0, "invalid request", WITH_DETAIL };
        case FAILED_DENIED:
                return (wording) { 403, ERROR_SQLITE_AUTH, 0, "", WITH_DETAIL };
        case FAILED_NO_TRANSACTION:
                return (wording) { 404, ERROR_NO_TRANSACTION, 0, "no such transaction", WITH_DETAIL };
        case FAILED_NOT_FOUND:
                return (wording) { 404, ERROR_NOT_FOUND, 0, "", WITH_DETAIL };
        case FAILED_GONE:
                return (wording) { 410, ERROR_GONE, 0, "", WITH_DETAIL };
        case FAILED_NO_DATABASE:
                return (wording) { 404, ERROR_NO_DATABASE, 0, FAILURE_DROPPED_TEXT, ALONE };
        case FAILED_DATABASE_FULL:
                return (wording) { 507, ERROR_DATABASE_FULL, 0, "nothing was done", WITH_DETAIL };
        case FAILED_DATABASE_DAMAGED:
                return (wording) { 503, ERROR_DATABASE_DAMAGED, 1, "nothing was done", WITH_DETAIL };
        case FAILED_ENDED:
                return (wording) { 500, ERROR_CANCELED, 0, "", WITH_DETAIL };
        case FAILED_TIMEOUT:
                return (wording) { 503, ERROR_TIMEOUT, 1, "timed out before anything was done, try again",
                                   WITH_DETAIL };
        case FAILED_LAGGING:
                return read_timed_out;
        case FAILED_CRASHED:
        case FAILED_STORE_FAILED:
                return (wording) { 503, f->reason == FAILED_CRASHED ? ERROR_SERVICE_CRASHED : ERROR_UNAVAILABLE, 1,
                                   "a service of this node is not available, nothing was done", LOGGED };
        case FAILED_STALE_RIGHTS:
                return (wording) { 503, ERROR_UNAVAILABLE, 1,
                                   "the user's rights have changed, nothing was done, try again", ALONE };
        case FAILED_OTHER:
        case FAILED_NEEDS_LOCK:
        case FAILED_NEEDS_LOG:
                break;
        }
        return (wording) { 503, ERROR_UNAVAILABLE, 1, "refused, nothing was done", WITH_DETAIL };
}

static wording wording_of(const failure *f) {
        if (!f->write && f->reason == FAILED_TIMEOUT)
                return read_timed_out;
        if (f->private_write && f->outcome == FAILED_UNKNOWN && f->reason == FAILED_OTHER)
                return unknown;
        if (f->outcome == FAILED_DROPPED)
                return dropped;
        if (!f->write || f->outcome == FAILED_REFUSED) /* whatever became of a read, it changed nothing */
                return refused(f);
        return f->outcome == FAILED_COMMITTED ? committed : unknown;
}

/* The other service's text, which knows no name for the database whose share it refuses. */
static rq_bytes detail_of(const failure *f, char named[static FAILURE_TEXT_BYTES]) {
        const rq_bytes text = rq_bytes_of(f->text.data, f->text.size < DETAIL_BYTES_MAX ? f->text.size
                                                                                        : DETAIL_BYTES_MAX);
        const size_t at = f->reason == FAILED_OVERLOADED && f->database != NULL ? quota_refusal_find_unnamed(text) : 0,
                     rest = at + strlen(QUOTA_UNNAMED);
        if (at == 0)
                return text;
        (void) snprintf(named, FAILURE_TEXT_BYTES, "%.*s%s%.*s", (int) at, (const char *) text.data, f->database,
                        (int) (text.size - rest), (const char *) text.data + rest);
        return rq_bytes_text(named);
}

void failure_answer_of(const failure *f, failure_answer *ret_answer) {
        char named[FAILURE_TEXT_BYTES];
        const wording w = wording_of(f);
        rq_bytes detail = w.detail != ALONE ? detail_of(f, named) : (rq_bytes) {0};
        if (w.error == ERROR_NO_LEADER)
                detail = f->no_leader != NULL ? rq_bytes_of(f->no_leader, strnlen(f->no_leader, DETAIL_BYTES_MAX))
                                              : (rq_bytes) {0};
        *ret_answer = (failure_answer) {
                .status = w.status,
                .error = f->private_write && f->outcome == FAILED_UNKNOWN ? ERROR_OUTCOME_UNKNOWN : w.error,
                .retry_after_s = w.retry_after_s,
                .json = w.status == 200,
                .server_error = w.detail == LOGGED,
        };
        const bool is_lost = w.error == ERROR_RESULT_LOST;
        char lost[96];
        if (is_lost)
                (void) snprintf(lost, sizeof lost,
                                "committed at index %llu, but the result is lost; do not send it again",
                                (unsigned long long) f->index);
        if (is_lost && (f->reason != FAILED_OVERLOADED || f->database == NULL))
                detail.size = 0;
        const char *text = is_lost ? lost : w.text;
        (void) snprintf(ret_answer->text, sizeof ret_answer->text, "%s%s%.*s%s", text,
                        text[0] != '\0' && detail.size > 0 ? ": " : "", (int) detail.size,
                        detail.size > 0 ? (const char *) detail.data : "",
                        w.error == ERROR_DATABASE_DAMAGED ? ". " DAMAGE_ADVICE_IN_FULL : "");
}

void failure_answer_of_damage(const char *database, failure_answer *ret_answer) {
        char text[DETAIL_BYTES_MAX];
        (void) snprintf(text, sizeof text, "the database \"%s\" is damaged on this node (see the log of rq-store)",
                        database[0] != '\0' ? database : "default");
        failure_answer_of(&(failure) { .reason = FAILED_DATABASE_DAMAGED, .text = rq_bytes_text(text) }, ret_answer);
}

const char *failure_name_at(unsigned place) {
        static const char *const names[FAILURE_PLACES] = {
                "other",   "no leader", "overloaded",   "timeout",        "disk full", "stale", "stopping",
                "invalid", "log needed", "service away", "no transaction", "ended",     "outcome unknown",
        };
        return names[place];
}

unsigned failure_place(failure_outcome outcome, failure_reason reason) {
        if (outcome == FAILED_UNKNOWN || outcome == FAILED_COMMITTED)
                return 12;
        switch (reason) {
        case FAILED_STALE_RIGHTS:
        case FAILED_NEEDS_LOCK:
        case FAILED_OTHER: return 0;
        case FAILED_NO_LEADER:
        case FAILED_NOT_LEADER: return 1;
        case FAILED_OVERLOADED: return 2;
        case FAILED_LAGGING:
        case FAILED_TIMEOUT: return 3;
        case FAILED_DATABASE_FULL:
        case FAILED_DISK_FULL: return 4;
        case FAILED_STALE: return 5;
        case FAILED_STOPPING: return 6;
        case FAILED_NOT_FOUND:
        case FAILED_GONE:
        case FAILED_NO_DATABASE:
        case FAILED_DENIED:
        case FAILED_INVALID: return 7;
        case FAILED_NEEDS_LOG: return 8;
        case FAILED_CRASHED:
        case FAILED_DATABASE_DAMAGED:
        case FAILED_STORE_FAILED: return 9;
        case FAILED_NO_TRANSACTION: return 10;
        case FAILED_ENDED: return 11;
        }
        return 0;
}
