/* How far a mirror's file is, for whoever reads from it. */
#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <time.h>
#include <unistd.h>

#include "base/clock.h"
#include "mirror/mirror_state.h"
#include "mirror/progress_file.h"
#include "task/control.h"
#include "task/tasks.h"

enum { LOOK_MS = 2, PATIENCE_MS = 30 * 1000 };

static bool read_state(control *c, const char *path, mirror_state *state, bool *ret_current) {
        if (mirror_state_read(path, state, ret_current))
                return true;
        char name[PATH_MAX + 1];
        progress p;
        (void) snprintf(name, sizeof name, "%s" PROGRESS_FILE_SUFFIX, path);
        if (progress_file_read(name, &p) && p.pass.since == 0)
                session_error(&c->s, "%s: the first copy is incomplete: %.1f MB have arrived", path,
                              (double) (p.pass.next - 1) * p.page_size / 1e6);
        else if (mirror_state_is_kept(path))
                session_error(&c->s, "%s: the first copy is incomplete", path);
        else
                session_error(&c->s, "%s: %s", path,
                              access(path, F_OK) < 0 ? strerror(errno) : "not a file created by rqctl mirror");
        return false;
}

void control_mirror_wait(control *c, int count, char **words) {
        const char *path = words[1];
        const uint64_t until_us = rq_clock_mono_us() +
                                  UINT64_C(1000) * (uint64_t) (c->s.http.timeout_ms > 0 ? c->s.http.timeout_ms
                                                                                         : PATIENCE_MS);
        mirror_state state;
        bool current;
        char *end;
        errno = 0;
        const uint64_t index = strtoull(words[2], &end, 10);
        (void) count;
        if (errno != 0 || end == words[2] || *end != '\0') {
                session_error(&c->s, "%s: expected an index, such as raft_index in the response to a write", words[2]);
                return;
        }
        while (read_state(c, path, &state, &current)) {
                if (current && state.index >= index) {
                        control_done(c, "%s has index %" PRIu64 ".", path, state.index);
                        return;
                }
                if (http_cancelled || rq_clock_mono_us() >= until_us) {
                        session_error(&c->s, "%s is at index %" PRIu64 ": %s", path, state.index,
                                      mirror_state_is_kept(path)
                                              ? "was the write to its database? If so, see the log of rqctl mirror"
                                              : "rqctl mirror is not running");
                        return;
                }
                (void) nanosleep(&(struct timespec) { .tv_nsec = LOOK_MS * 1000000L }, NULL);
        }
}

void control_mirror_status(control *c, int count, char **words) {
        mirror_state state;
        bool current;
        (void) count;
        if (!read_state(c, words[1], &state, &current))
                return;
        const bool runs = mirror_state_is_kept(words[1]);
        const int64_t age_s = (int64_t) time(NULL) - state.confirmed_s, shown_s = age_s > 0 ? age_s : 0;
        if (c->s.style.form == ROWS_JSON)
                (void) fprintf(c->s.out,
                               "{\"index\":%" PRIu64 ",\"running\":%s,\"database\":\"%s\","
                               "\"confirmed_seconds_ago\":%" PRId64 "}\n",
                               state.index, runs ? "true" : "false", state.database, shown_s);
        else
                control_done(c, "%s is at index %" PRIu64 ", and %s. A node last confirmed it %" PRId64 " s ago.",
                             words[1], state.index,
                             runs      ? "rqctl mirror keeps it up to date, unless its log reports a problem"
                             : current ? "nothing keeps it up to date: rqctl mirror is not running"
                                       : "may be older: the machine has restarted, and rqctl mirror is not running",
                             shown_s);
}
