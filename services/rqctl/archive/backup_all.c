/* rqctl backup --all and --with-access: downloads an archive, and verifies it on the way. */
#include <inttypes.h>
#include <sys/stat.h>

#include "archive/left_behind.h"
#include "archive/scan.h"
#include "archive/tasks.h"
#include "base/cleanup.h"
#include "client/commands/data.h"
#include "client/io/new_file.h"
#include "client/io/progress.h"
#include "client/session/other_databases.h"
#include "gzip/gzip.h"
#include "task/control.h"

#define NEEDS_ACCESS "--with-access needs the permission access. Pass an administrator with --profile or --user"

typedef struct download {
        char path[ARCHIVE_NAME_BYTES + 32];
        FILE *file;
        gzip *gzip;      /* NULL: the file is not compressed */
        rq_buf packed;
        int write_errno;
        bool is_exposed; /* it has hashes, and could not be made private */
        archive_scan scan;
        size_t reported; /* databases */
        progress progress;
} download;

static void download_done(download *d) {
        (void) gzip_free(d->gzip);
        rq_buf_done(&d->packed);
        archive_scan_done(&d->scan);
}

static rq_err write_out(download *d, rq_bytes chunk, bool is_last) {
        bool has_ended = false;
        d->packed.size = 0;
        if (d->gzip != NULL && gzip_run(d->gzip, &chunk, is_last, &d->packed, SIZE_MAX, &has_ended) < 0)
                d->write_errno = ENOMEM;
        if (d->gzip != NULL)
                chunk = rq_buf_bytes(&d->packed);
        if ((chunk.size > 0 && fwrite(chunk.data, 1, chunk.size, d->file) != chunk.size) ||
            (is_last && fflush(d->file) != 0))
                d->write_errno = errno;
        return d->write_errno != 0 ? RQ_EIO : RQ_OK;
}

/* A redirected standard output was created by the shell, usually readable by everybody. */
static void make_private(download *d) {
        struct stat st;
        const int fd = fileno(d->file);
        d->is_exposed = fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && (st.st_mode & 0077) != 0 &&
                        fchmod(fd, st.st_mode & 0700) < 0;
}

static rq_err on_chunk(void *arg, rq_bytes chunk) {
        download *d = arg;
        const rq_err r = archive_scan_add(&d->scan, chunk);
        for (; r >= 0 && d->reported < d->scan.content.count; d->reported++) {
                const archive_database *m = &d->scan.content.databases[d->reported];
                if (d->scan.offset < m->offset + m->bytes) {
                        progress_show(&d->progress, "Copying", m->name, d->scan.offset - m->offset, m->bytes);
                        break;
                }
                if (m->bytes > 0)
                        progress_done(&d->progress, "Copied", m->name, m->bytes);
        }
        if (d->scan.content.access.size > 0)
                make_private(d);
        return r < 0 ? r : write_out(d, chunk, false);
}

/* False after a message. */
static bool receive(session *s, download *d, const char *name) {
        RQ_CLEANUP(http_answer_done) http_answer answer = {0};
        const http_request request = { .method = "GET", .path = rq_bytes_text(d->path),
                                       .take = on_chunk, .take_arg = d, .endless = true };
        http_send(&s->http, &request, &answer);
        progress_clear(&d->progress);
        if (d->is_exposed)
                session_warning(s, "%s has password and token hashes, but cannot be made private: check who can read "
                                   "it", name);
        if (answer.status == 200 && archive_scan_end(&d->scan) >= 0 && write_out(d, (rq_bytes) {0}, true) >= 0)
                return true;
        if (d->write_errno != 0)
                session_error(s, "%s: %s", name, strerror(d->write_errno));
        else if (d->scan.problem[0] != '\0')
                session_error(s, "the download is unusable: %s", d->scan.problem);
        else if (answer.status == 404 && answer.body.size == 0)
                session_error(s, "the node has no /backup: upgrade it to rq 0.5 or later, or back up each database "
                                 "with --database NAME");
        else if (answer.status == 400 && d->scan.content.is_single)
                session_error(s, "the node cannot make an archive of one database: upgrade it to rq 0.7 or later");
        else if (answer.error == ERROR_NO_DATABASE && d->scan.content.is_single)
                session_error(s, "there is no such database: rqctl database list shows the names");
        else if (answer.status == 0 && d->scan.offset > 0 && !answer.cancelled)
                session_error(s, "the backup was interrupted; the node's log may say why. Try again (%s)",
                              answer.problem);
        else
                session_refused(s, &answer, false);
        return false;
}

static void report_single(control *c, const archive *a, const char *name) {
        const archive_database *d = &a->databases[0];
        if (a->access.size == 0) {
                session_error(&c->s, "the archive has no users, and cannot be loaded: " NEEDS_ACCESS);
                return;
        }
        left_behind_warn(c, a);
        if (settings_get(&d->settings, DB_SETTING_READ_ONLY) == 0)
                session_warning(&c->s, "the database still accepts writes, which the archive will lack. To move it, "
                                "first run rqctl database read-only %s on", d->name);
        if (strcmp(name, "-") != 0)
                control_done(c, "Backed up the database %s with its settings and own users to %s, as of log index %"
                             PRIu64 ".", d->name, name, a->index);
}

static void report_all(control *c, const archive *a, const char *name) {
        name_list failed = {0};
        const bool is_stdout = strcmp(name, "-") == 0;
        for (const archive_database *d = a->databases; d < a->databases + a->count; d++) {
                if (d->error[0] == '\0')
                        continue;
                session_error(&c->s, "the database \"%s\" was not backed up: %s", d->name, d->error);
                name_list_add(&failed, rq_bytes_text(d->name));
        }
        if (a->omits_users)
                session_warning(&c->s, "the archive has no users, roles or tokens. To include them, back up as a user "
                                       "who also has the permission access");
        if (failed.count > 0)
                session_error(&c->s, "the backup is incomplete: %s has %zu of %zu databases, without %s. If the "
                              "cluster has another node, repeat the backup there", is_stdout ? "the output" : name,
                              a->count - failed.count, a->count, failed.text);
        else if (!is_stdout)
                control_done(c, "Backed up %zu database%s%s to %s, as of log index %" PRIu64 ".", a->count,
                             a->count > 1 ? "s" : "", a->access.size > 0 ? " with users, roles and tokens" : "", name,
                             a->index);
}

static void report(control *c, const archive *a, const char *name) {
        (a->is_single ? report_single : report_all)(c, a, name);
}

static void save(control *c, download *d, const char *name) {
        char other_name[PATH_MAX];
        new_file f;
        if (!backup_may_replace(&c->s, name))
                return;
        if (!new_file_open(&f, name)) {
                session_error(&c->s, "%s: %s", name, strerror(errno));
                return;
        }
        d->file = f.file;
        const bool has_come = receive(&c->s, d, name);
        f.is_private = d->scan.content.access.size > 0;
        if (has_come && archive_first_failed(&d->scan.content) != NULL)
                new_file_spare_old(&f, other_name);
        if (!new_file_close(&f, has_come))
                session_error(&c->s, "%s: %s", f.name, strerror(errno));
        else if (has_come)
                report(c, &d->scan.content, f.name);
}

/* A damaged database fails a single archive, which has no others to save. */
static void choose_databases(control *c, download *d) {
        d->scan.content.is_single = c->access.with_access;
        if (c->access.with_access)
                (void) snprintf(d->path, sizeof d->path, "backup?databases=%s", c->s.http.database.name);
        else
                (void) snprintf(d->path, sizeof d->path, "backup?on-error=skip");
        c->s.http.database = (database_choice) {0};
}

void control_backup_all(control *c, int count, char **words) {
        RQ_CLEANUP(download_done) download d = { .file = c->s.out, .progress.is_quiet = c->s.json_errors };
        const char *name = words[count - 1], *suffix = strrchr(name, '.') ?: "";
        choose_databases(c, &d);
        if (c->access.with_access && user_lacks_permission(&c->s, "access", false))
                session_error(&c->s, NEEDS_ACCESS);
        else if ((strcmp(suffix, ".gz") == 0 || strcmp(suffix, ".tgz") == 0) && gzip_new(GZIP_DEFLATE, &d.gzip) < 0)
                session_error(&c->s, "out of memory");
        else if (strcmp(name, "-") != 0)
                save(c, &d, name);
        else if (c->s.style.terminal)
                session_error(&c->s, "an archive cannot be written to a terminal: name a file, or redirect the output");
        else if (receive(&c->s, &d, "stdout"))
                report(c, &d.scan.content, name);
}
