#include "full/fetch.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "full/archive_file.h"
#include "full/restored_access.h"
#include "objects/sealed.h"

enum { SPARED_BYTES = 64 * 1024 * 1024 }; /* of the disk are left to the node */

static void unpack_freep(unpack **u) { *u = unpack_free(*u); }

typedef struct arrival {
        unpack *unpack;
        atomic_uint_fast64_t *came;
        rq_buf *cause;     /* of what is wrong with the content; the store tells its own troubles itself */
} arrival;

static rq_err on_piece(void *arg, rq_bytes piece) {
        const arrival *a = arg;
        if (a->came != NULL)
                (void) atomic_fetch_add(a->came, piece.size);
        return unpack_add(a->unpack, piece, a->cause);
}

static rq_err receive(const fetch_source *source, int fd, fetched *f, rq_buf *cause, rq_buf *problem) {
        RQ_CLEANUP(unpack_freep) unpack *u = NULL;
        rq_err r = unpack_new(fd, &u);
        arrival a = { .unpack = u, .came = source->came, .cause = cause };
        if (r >= 0 && source->scratch)
                unpack_is_scratch(u);
        if (r >= 0)
                r = sealed_get(source->store, source->key_file, source->key, &f->meta, on_piece, &a, cause, problem);
        if (r == RQ_ENOENT && problem->size > 0)
                (void) rq_buf_printf(problem, ". To see the available backups, run rqd restore --list");
        if (r >= 0)
                r = unpack_end(u, &f->content, cause);
        if (r >= 0 && ftruncate(fd, (off_t) f->content.bytes) != 0)
                r = rq_err_from_errno(errno);
        return r;
}

static rq_err check_room(int fd, uint64_t bytes, rq_buf *cause) {
        struct statvfs fs;
        if (fstatvfs(fd, &fs) != 0 || fs.f_blocks == 0 || (uint64_t) fs.f_bavail * fs.f_frsize >= bytes + SPARED_BYTES)
                return RQ_OK;
        (void) rq_buf_printf(cause, "checking it needs %llu MiB of free disk space",
                             (unsigned long long) ((bytes + SPARED_BYTES) >> 20) + 1);
        return RQ_ENOSPC;
}

/* SQLite needs a file of its own. */
static rq_err check_member(int fd, const archive_database *member, const char *path, const atomic_bool *stop,
                           database_facts *ret_facts, rq_buf *cause) {
        char own[4096];
        if ((size_t) snprintf(own, sizeof own, "%s.member", path) >= sizeof own)
                return RQ_ETOOBIG;
        (void) unlink(own); /* of a run that was killed */
        RQ_CLEANUP(rq_closep) int own_fd = open(own, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        rq_err r = own_fd < 0 ? rq_err_from_errno(errno) : check_room(fd, member->bytes, cause);
        if (r >= 0)
                r = archive_extract(fd, member, own_fd);
        if (r >= 0)
                r = database_check(own, stop, ret_facts, cause);
        (void) unlink(own);
        return r;
}

static rq_err refuse_partial(const archive_database *d, rq_buf *cause) {
        (void) rq_buf_printf(cause, "the database \"%s\" was not backed up (%s). To restore the others, pass --to FILE "
                             "with --all or --database NAME", d->name, d->error);
        return RQ_ECORRUPT;
}

static rq_err check_database(int fd, const archive_database *d, const char *path, const atomic_bool *stop, fetched *f,
                             rq_buf *cause) {
        database_facts facts = {0};
        if (d->error[0] != '\0')
                return refuse_partial(d, cause);
        const rq_err r = stop != NULL && atomic_load(stop) ? RQ_ECANCELED
                                                           : check_member(fd, d, path, stop, &facts, cause);
        if (r < 0 && cause->size > 0)
                (void) rq_buf_printf(cause, " (in the database \"%s\")", d->name);
        if (facts.missing[0] != '\0')
                memcpy(f->database.missing, facts.missing, sizeof facts.missing);
        f->database.tables += facts.tables;
        f->database.has_tables |= facts.has_tables;
        f->database.needs_keys_choice |=
                facts.needs_keys_choice && !settings_have(&d->settings, DB_SETTING_FOREIGN_KEYS);
        return r;
}

/* A sealed backup has a digest, which was compared already. */
static rq_err check_all(const fetch_source *source, int fd, const char *path, const atomic_bool *stop, fetched *f,
                        rq_buf *cause) {
        RQ_CLEANUP(archive_done) archive all = {0};
        rq_err r = archive_read(fd, !f->content.sealed, &all, cause);
        if (r < 0 || archive_is_plain(&all))
                return r < 0 ? r : database_check(path, stop, &f->database, cause);
        f->access_notice = restored_access_notice(&all);
        for (const archive_database *d = all.databases; d < all.databases + all.count && r >= 0; d++) {
                if (d > all.databases && d->error[0] == '\0')
                        database_names_add(&f->names, d->name);
                if (d->error[0] != '\0' && source->allows_partial)
                        continue;
                if (source->only_database == NULL || strcmp(source->only_database, d->name) == 0)
                        r = check_database(fd, d, path, stop, f, cause);
        }
        return r;
}

static rq_err sync_with_folder(int fd, const char *path) {
        char folder[4096];
        (void) snprintf(folder, sizeof folder, "%s", path);
        char *slash = strrchr(folder, '/');
        if (slash != NULL)
                slash[slash == folder] = '\0';
        RQ_CLEANUP(rq_closep) int folder_fd = open(slash != NULL ? folder : ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        return folder_fd >= 0 && fsync(fd) == 0 && fsync(folder_fd) == 0 ? RQ_OK : rq_err_from_errno(errno);
}

/* "s3://bucket/key: the cause". */
static rq_err tell(const fetch_source *source, rq_err error, const rq_buf *cause, rq_buf *problem) {
        if (cause->size == 0 && problem->size > 0)
                return error; /* the store has said it all */
        rq_err r = object_place_text(source->place, source->key, problem);
        if (r >= 0)
                r = rq_buf_printf(problem, ": %.*s", (int) cause->size, (const char *) cause->data);
        if (r >= 0 && cause->size == 0)
                r = rq_buf_printf(problem, "%s", rq_err_text(error));
        return r < 0 ? r : error;
}

rq_err fetch_database(const fetch_source *source, const char *path, const atomic_bool *stop, fetched *ret_fetched,
                      rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf cause = {0};
        fetched f = {0};
        RQ_CLEANUP(rq_closep) int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600);
        if (fd < 0) {
                const rq_err r = rq_err_from_errno(errno);
                return rq_buf_printf(problem, "cannot create %s: %s", path, rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        }
        rq_err r = receive(source, fd, &f, &cause, problem);
        if (r >= 0)
                r = check_all(source, fd, path, stop, &f, &cause);
        if (r >= 0 && !source->scratch)
                r = sync_with_folder(fd, path);
        if (r < 0) {
                (void) unlink(path);
                return tell(source, r, &cause, problem);
        }
        *ret_fetched = f;
        return RQ_OK;
}
