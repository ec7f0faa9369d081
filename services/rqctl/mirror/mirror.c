/* rqctl mirror: a SQLite file that is equal to the cluster's database, for programs that read it themselves
 * (docs/internals/mirrors.md). This file decides when to ask, and what to tell the operator. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "base/clock.h"
#include "mirror/session.h"
#include "task/tasks.h"

enum {
        SECOND_US         = 1000 * 1000,
        RETRY_US_MIN      = 150 * 1000,
        UNREACHED_US_MAX  = 60 * SECOND_US,
        REFUSED_US_MAX    = 600 * SECOND_US, /* these attempts get through, so they cost traffic */
        FAILED_HERE_US    = 10 * SECOND_US,
        CLOCK_STEP_US     = 5 * SECOND_US,
        LONG_INTERVAL_US  = 5 * SECOND_US,
        WAITS_TO_VERIFY   = 60,              /* silent waits in a row, after which the digest is checked again */
        HOST_NAME_BYTES   = 48,
};
#define WAL_LIMIT (UINT64_C(1024) * 1024 * 1024)
#define LARGE_WAL (UINT64_C(64) * 1024 * 1024)

static void mirror_done(mirror *m) {
        staging_freep(&m->staging);
        page_set_done(&m->transfer.wanted);
        mirror_state_done(&m->state);
        rq_buf_done(&m->name);
        if (m->token != NULL)
                m->c->s.http.token = NULL;
        free(m->token);
}

/* Devices of a fleet often share their host name, so the default name ends with a hash of the machine and the path. */
static rq_err make_name(mirror *m) {
        char host[HOST_NAME_MAX + 1] = "", place[PATH_MAX] = "", machine[32] = "", name[MIRROR_NAME_BYTES_MAX + 1];
        if (m->c->mirror.name != NULL)
                return rq_url_escape(&m->name, rq_bytes_text(m->c->mirror.name));
        RQ_CLEANUP(rq_closep) int fd = open("/etc/machine-id", O_RDONLY | O_CLOEXEC);
        const ssize_t size = fd >= 0 ? read(fd, machine, sizeof machine) : 0;
        uint32_t crc = rq_crc32c(0, machine, size > 0 ? (size_t) size : 0);
        if (m->path[0] != '/' && getcwd(place, sizeof place) != NULL)
                crc = rq_crc32c(rq_crc32c(crc, place, strlen(place)), "/", 1);
        crc = rq_crc32c(crc, m->path, strlen(m->path));
        (void) gethostname(host, sizeof host - 1);
        const char *slash = strrchr(m->path, '/');
        (void) snprintf(name, sizeof name, "%.*s:%.40s#%06x", HOST_NAME_BYTES, host,
                        slash != NULL ? slash + 1 : m->path, crc >> 8);
        return rq_url_escape(&m->name, rq_bytes_text(name));
}

/* Returns whether the file has another token now. A pipe cannot be read again. */
static bool reload_token(mirror *m) {
        http_client *http = &m->c->s.http;
        RQ_CLEANUP(rq_freep) char *line = NULL;
        struct stat st;
        size_t capacity = 0, size = 0;
        if (http->token_file == NULL || stat(http->token_file, &st) < 0 || !S_ISREG(st.st_mode))
                return false;
        FILE *file = fopen(http->token_file, "re");
        if (file == NULL)
                return false;
        const bool has_line = getline(&line, &capacity, file) > 0;
        (void) fclose(file);
        while (has_line && line[size] > ' ' && line[size] < 0x7f)
                size++;
        if (size == 0 || rq_bytes_equal(rq_bytes_of(line, size), rq_bytes_text(http->token)))
                return false;
        line[size] = '\0';
        free(m->token);
        http->token = m->token = RQ_TAKE(line, NULL);
        return true;
}

/* --- pauses ------------------------------------------------------------------------------------ */

static uint64_t clock_offset_us(void) { return rq_clock_wall_us() - rq_clock_mono_us(); }

static bool is_foreign(mirror *m) {
        return m->staging != NULL && staging_file(m->staging) != NULL && page_file_is_foreign(staging_file(m->staging));
}

/* Ends early if the clock is set, since TLS may work then, or if `ends` says so. It is asked each second. */
static void pause_until(mirror *m, uint64_t until_us, bool (*ends)(mirror *m)) {
        const uint64_t offset_us = clock_offset_us();
        for (uint64_t now_us; (now_us = rq_clock_mono_us()) < until_us && !http_cancelled;) {
                if (until_us - now_us < SECOND_US) {
                        (void) usleep((useconds_t) (until_us - now_us));
                        return;
                }
                (void) sleep(1);
                if (llabs((long long) (clock_offset_us() - offset_us)) > CLOCK_STEP_US || ends(m))
                        return;
        }
}

/* A quarter of the outage so far, which grows exponentially. The jitter keeps a fleet from returning all at once. */
static uint64_t retry_us(mirror_result failure, uint64_t outage_us) {
        const uint64_t most = failure == MIRROR_REFUSED ? REFUSED_US_MAX : UNREACHED_US_MAX,
                       least = failure == MIRROR_FAILED_HERE ? FAILED_HERE_US : RETRY_US_MIN,
                       mean = outage_us / 4 < least ? least : outage_us / 4 < most ? outage_us / 4 : most;
        uint64_t random;
        rq_random_bytes(&random, sizeof random);
        return mean / 2 + random % mean;
}

/* Programs that read for long keep the WAL from restarting. They continue, and so does the cluster. */
static void wait_for_readers(mirror *m) {
        page_file *file = staging_file(m->staging);
        if (file == NULL || page_file_wal_bytes(file, LARGE_WAL) < WAL_LIMIT)
                return;
        (void) fprintf(stderr,
                       "%s: a long-running reader has let %s-wal grow to 1 GiB: updates wait until it finishes\n",
                       m->path, m->path);
        while (page_file_wal_bytes(file, LARGE_WAL) >= WAL_LIMIT && !http_cancelled)
                (void) sleep(1);
}

/* --- updating ---------------------------------------------------------------------------------- */

static mirror_result transfer_by_version(mirror *m, bool waits) {
        const bool followed_0_6 = m->old.follows;
        mirror_result r = followed_0_6 ? transfer_run_0_6(m, waits) : MIRROR_OTHER_PROTOCOL;
        if (r == MIRROR_OTHER_PROTOCOL)
                r = transfer_run(m, waits && !followed_0_6);
        if (r == MIRROR_OTHER_PROTOCOL)
                r = transfer_run_0_6(m, false);
        return r == MIRROR_OTHER_PROTOCOL ? MIRROR_REFUSED : r;
}

/* *was_foreign is set if another program has written to the file. */
static mirror_result update(mirror *m, bool waits, bool *was_foreign) {
        mirror_result r = m->staging == NULL ? mirror_open(m, false) : is_foreign(m) ? MIRROR_FOREIGN : MIRROR_DONE;
        if (r == MIRROR_DONE)
                r = transfer_by_version(m, waits);
        while (r == MIRROR_FOREIGN && !http_cancelled) {
                *was_foreign = true;
                r = mirror_open(m, true);
                if (r == MIRROR_DONE)
                        r = transfer_by_version(m, false);
        }
        if (r != MIRROR_DONE && r != MIRROR_NO_NEWS && m->staging != NULL)
                (void) staging_save(m->staging, &m->transfer.pass);
        return r;
}

static void tell(mirror *m) {
        control *c = m->c;
        char object[96];
        if (!c->once) /* the cluster may have been down at the start */
                c->target = target_database_find(&c->s);
        (void) snprintf(object, sizeof object, "{\"index\":%" PRIu64 ",\"pages\":%u,\"changed\":%u}", m->state.index,
                        m->pages, m->changed);
        if (c->s.style.form == ROWS_JSON)
                control_put_json(c, rq_bytes_text(object));
        else
                control_done(c, "%s is equal to the database at index %" PRIu64 ": %u of %u pages were new.", m->path,
                             m->state.index, m->changed, m->pages);
        (void) fflush(c->s.out);
        RQ_CLEANUP(rq_freep) char *strict = page_file_strict_table(m->path);
        if (strict != NULL)
                (void) fprintf(stderr, "programs need SQLite 3.37 or later for %s: the table %s is STRICT\n", m->path,
                               strict);
}

typedef struct outage {
        uint64_t since_us;               /* 0: the last attempt has succeeded */
        char told[MIRROR_PROBLEM_BYTES]; /* the last problem that was logged */
} outage;

/* A connection that broke is no news: the next attempt tells whether the node is gone. An attempt that brought pages
 * ends the outage. */
static void back_off(mirror *m, mirror_result failure, outage *o) {
        const uint64_t now_us = rq_clock_mono_us();
        http_client *http = &m->c->s.http;
        if (reload_token(m))
                return;
        if (RQ_TAKE(m->has_advanced, false) && failure == MIRROR_UNREACHED)
                o->since_us = 0;
        if (strcmp(o->told, m->problem) != 0 && (o->since_us != 0 || failure != MIRROR_UNREACHED)) {
                (void) fprintf(stderr, "%s (retrying)\n", m->problem);
                memcpy(o->told, m->problem, sizeof o->told);
        }
        o->since_us = o->since_us ?: now_us;
        http->host = (http->host + 1) % http->host_count;
        pause_until(m, now_us + retry_us(failure, now_us - o->since_us), reload_token);
}

/* Keeps the file up to date until the process is ended. A wait compares only indexes, so the first request after a
 * failure doesn't wait. */
static void keep(mirror *m) {
        outage o = {0};
        bool has_told = false, was_foreign = false;
        for (unsigned waits_left = 0; !http_cancelled;) {
                const uint64_t began_us = rq_clock_mono_us();
                const mirror_result r = update(m, waits_left > 0, &was_foreign);
                if (r != MIRROR_DONE && r != MIRROR_NO_NEWS) {
                        waits_left = 0;
                        if (!http_cancelled)
                                back_off(m, r, &o);
                        continue;
                }
                if (r == MIRROR_NO_NEWS) {
                        waits_left -= waits_left > 0;
                        if (rq_clock_mono_us() - began_us >= m->c->mirror.heartbeat_us / 2)
                                mirror_state_confirm(&m->state);
                        pause_until(m, began_us + retry_us(r, 0), is_foreign); /* a stopping node ends waits at once */
                        continue;
                }
                if (RQ_TAKE(was_foreign, false))
                        (void) fprintf(stderr, "another program has written to %s: %u pages were repaired\n", m->path,
                                       m->changed);
                else if (!has_told || o.told[0] != '\0')
                        tell(m);
                has_told = true;
                o = (outage) {0};
                m->has_advanced = false;
                waits_left = WAITS_TO_VERIFY;
                wait_for_readers(m);
                if (m->c->mirror.interval_us >= LONG_INTERVAL_US && !m->was_one_wait)
                        transfer_report(m);
                pause_until(m, rq_clock_mono_us() + m->c->mirror.interval_us, is_foreign);
        }
}

/* A broken connection is no failure while each attempt brings new pages. */
static void update_once(mirror *m) {
        bool was_foreign = false;
        mirror_result r;
        do {
                m->has_advanced = false;
                r = update(m, false, &was_foreign);
        } while (r == MIRROR_UNREACHED && m->has_advanced && !http_cancelled);
        if (r != MIRROR_DONE) {
                session_error(&m->c->s, "%s", m->problem);
                return;
        }
        tell(m);
        transfer_report(m);
}

void control_mirror(control *c, int count, char **words) {
        RQ_CLEANUP(mirror_done) mirror m = { .c = c, .path = words[1], .state = { .fd = -1 } };
        (void) count;
        if (make_name(&m) < 0)
                session_error(&c->s, "out of memory");
        else if (!mirror_state_open(&m.state, m.path))
                session_error(&c->s, "%s-rq: %s", m.path,
                              errno == EAGAIN ? "another rqctl keeps this file up to date" : strerror(errno));
        else if (c->once)
                update_once(&m);
        else
                keep(&m);
}
