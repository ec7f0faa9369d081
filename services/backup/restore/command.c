#include "restore/command.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "base/duration.h"
#include "base/time_text.h"
#include "config/backup_file.h"
#include "config/config.h"
#include "continuous/folder_maker.h"
#include "continuous/moment_proof.h"
#include "continuous/replay.h"
#include "restore/archive.h"
#include "restore/leftovers.h"
#include "restore/node_folder.h"
#include "restore/options.h"
#include "restore/proof.h"
#include "restore/replacement.h"

enum { TIME_BYTES = 32 };
#define DAY_MS (24 * 3600 * INT64_C(1000))

static void configp(restore_config **config) { *config = restore_config_free(*config); }
static void storep(object_store **store) { *store = object_store_free(*store); }

bool restore_is_command(const char *word) { return strcmp(word, "restore") == 0 || strcmp(word, "verify-backup") == 0; }

static int tell(const char *command, rq_err error, const rq_buf *problem) {
        (void) fprintf(stderr, "rqd %s: %s\n", command,
                       problem->size > 0 ? (const char *) problem->data : rq_err_text(error));
        return error == RQ_ECONFIG ? RQ_EXIT_CONFIG : RQ_EXIT_FAILURE;
}

static const char *format_time(int64_t ms, char text[static TIME_BYTES]) {
        const time_t seconds = (time_t) (ms / 1000);
        struct tm utc;
        if (gmtime_r(&seconds, &utc) == NULL || strftime(text, TIME_BYTES, "%Y-%m-%dT%H:%M:%SZ", &utc) == 0)
                (void) snprintf(text, TIME_BYTES, "an unknown time");
        return text;
}

static void say(const char *what, const fetch_source *source, const fetched *f, const char *more) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        char when[TIME_BYTES];
        if (object_place_text(source->place, source->key, &name) < 0)
                return;
        (void) printf("%s %.*s of %s: %" PRIu64 " bytes, %u tables%s\n", what, (int) name.size,
                      (const char *) name.data, format_time(f->meta.modified_ms, when), f->content.bytes,
                      f->database.tables, more);
        if (f->named_count > 0)
                (void) printf("The backup has the default database and %zu named ones\n", f->named_count);
        if (f->database.missing[0] != '\0')
                (void) printf("Not all of it could be checked (%s). A node needs the extension that has it: "
                              "-extensions-path\n", f->database.missing);
}

/* --- a database file ------------------------------------------------------------- */

static void say_settings(const database_settings *settings) {
        if (settings->name[0] != '\0')
                (void) printf("The database \"%s\" had these settings, which are not in the file: "
                              "{\"foreign_keys\":%s,\"size_limit\":%" PRIu64 "}\n",
                              settings->name, settings->foreign_keys ? "true" : "false", settings->size_limit);
}

/* A new file beside what is to be made, so that there is the room for it. */
static rq_err make_part(const char *beside, size_t size, char part[static PATH_MAX], rq_buf *problem) {
        if (snprintf(part, PATH_MAX, "%.*s.part-%ld-XXXXXX", (int) size, beside, (long) getpid()) >= PATH_MAX)
                return rq_buf_printf(problem, "%s is too long a name", beside) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        const int fd = mkstemp(part);
        if (fd < 0) {
                const rq_err r = rq_err_from_errno(errno);
                return rq_buf_printf(problem, "%s can't be made: %s", part, rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        }
        (void) close(fd);
        return RQ_OK;
}

static rq_err check_absent(const char *to, rq_buf *problem) {
        struct stat st;
        if (lstat(to, &st) != 0)
                return RQ_OK;
        return rq_buf_printf(problem, "%s already exists: choose another name, or delete it", to) < 0 ? RQ_ENOMEM
                                                                                                      : RQ_EEXIST;
}

static rq_err publish(const char *part, const char *to, rq_buf *problem) {
        rq_err r = check_absent(to, problem); /* again: a restore can take hours */
        if (r >= 0 && rename(part, to) != 0) {
                r = rq_err_from_errno(errno);
                (void) rq_buf_printf(problem, "cannot create %s: %s", to, rq_err_text(r));
        }
        if (r < 0)
                (void) unlink(part);
        return r;
}

/* Replaces the fetched file at part by the chosen database. */
static rq_err keep_chosen(const char *part, const char *wanted, rq_buf *problem) {
        RQ_CLEANUP(archive_done) archive all = {0};
        RQ_CLEANUP(rq_closep) int fd = open(part, O_RDONLY | O_CLOEXEC);
        size_t at = 0;
        rq_err r = fd < 0 ? rq_err_from_errno(errno) : archive_read(fd, &all, problem);
        if (r >= 0)
                r = database_settings_choose(all.settings, all.count, wanted, &at, problem);
        if (r < 0 || all.main.offset == 0)
                return r;
        (void) unlink(part);
        RQ_CLEANUP(rq_closep) int to_fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        r = to_fd < 0 ? rq_err_from_errno(errno)
                      : archive_extract(fd, at < all.count ? all.members[at] : all.main, to_fd);
        if (r >= 0 && fsync(to_fd) < 0)
                r = rq_err_from_errno(errno);
        if (r >= 0 && at < all.count)
                say_settings(&all.settings[at]);
        return r;
}

static rq_err make_file(const fetch_source *source, const restore_options *o, rq_buf *problem) {
        const char *to = o->to;
        char part[PATH_MAX];
        fetched f;
        rq_err r = check_absent(to, problem);
        if (r >= 0)
                r = make_part(to, strlen(to), part, problem);
        if (r >= 0)
                r = fetch_database(source, part, NULL, &f, problem);
        if (r >= 0 && (r = keep_chosen(part, o->database, problem)) < 0)
                (void) unlink(part);
        if (r >= 0)
                r = publish(part, to, problem);
        if (r >= 0)
                say("Restored", source, &f, "");
        return r;
}

/* part: an empty file, which receives the database. */
static rq_err replay_into(const fetch_source *source, const moment_target *target, const restore_options *o,
                          const char *part, moment_found *ret_found, rq_buf *problem) {
        char data_dir[PATH_MAX + 2];
        database_facts facts;
        database_settings settings = {0};
        RQ_CLEANUP(rq_closep) int fd = open(part, O_WRONLY | O_CLOEXEC);
        if (fd < 0)
                return rq_err_from_errno(errno);
        (void) snprintf(data_dir, sizeof data_dir, "%s.d", part);
        rq_err r = moment_restore(source->store, source->key, source->key_file, target, data_dir, ret_found, problem);
        if (r >= 0) {
                const replay_plan plan = { .data_dir = data_dir, .index = ret_found->index, .extensions = o->extensions,
                                           .database = o->database, .fd = fd };
                r = replay_to_file(&plan, &settings, problem);
        }
        folder_maker_remove(data_dir);
        if (r >= 0)
                r = database_check(part, NULL, &facts, problem);
        if (r >= 0)
                say_settings(&settings);
        return r;
}

static rq_err make_moment_file(const restore_options *o, const fetch_source *source, const moment_target *target,
                               moment_found *ret_found, rq_buf *problem) {
        char part[PATH_MAX];
        rq_err r = check_absent(o->to, problem);
        if (r >= 0)
                r = make_part(o->to, strlen(o->to), part, problem);
        if (r < 0)
                return r;
        r = replay_into(source, target, o, part, ret_found, problem);
        if (r >= 0)
                return publish(part, o->to, problem);
        (void) unlink(part);
        return r;
}

/* --- the folder of a node ---------------------------------------------------------- */

/* The fetched file is beside the folder for a while. */
static rq_err make_folder(const fetch_source *source, const char *data_dir, rq_buf *problem) {
        char part[PATH_MAX];
        fetched f;
        size_t size = strlen(data_dir);
        while (size > 1 && data_dir[size - 1] == '/')
                size--;
        rq_err r = make_part(data_dir, size, part, problem);
        if (r >= 0)
                r = fetch_database(source, part, NULL, &f, problem);
        if (r < 0)
                return r;
        r = node_folder_make(part, data_dir, problem);
        (void) unlink(part);
        if (r >= 0)
                say("Restored", source, &f, "");
        if (r >= 0 && f.database.has_foreign_keys)
                (void) puts(DATABASE_KEYS_ADVICE);
        if (r >= 0)
                (void) puts(RESTORED_WITHOUT_ACCESS_TEXT);
        return r;
}

/* A date without a zone is in UTC. A time without a date is local, as in rqctl. */
static bool read_time(const char *text, uint64_t *ret_us) {
        char utc[TIME_TEXT_BYTES];
        time_text time;
        int64_t ns;
        if (text[0] == '-' && rq_duration_parse(rq_bytes_text(text), &ns) == RQ_OK) {
                const uint64_t now_us = rq_clock_wall_us(), ago_us = (uint64_t) -(ns / 1000);
                *ret_us = ago_us < now_us ? now_us - ago_us : 0;
                return true;
        }
        if (!time_text_read(text, &time) && !(time_text_from_local(text, utc) && time_text_read(utc, &time)))
                return false;
        *ret_us = time.us;
        return true;
}

static rq_err read_moment(const restore_options *o, moment_target *ret_target, rq_buf *problem) {
        moment_target target = { .kind = MOMENT_LATEST };
        char *end = NULL;
        if (o->to_time != NULL) {
                if (!read_time(o->to_time, &target.time_us))
                        return rq_buf_printf(problem,
                                             "--to-time %s is not a time such as 2026-01-31T12:00:00Z, 16:05 or -10m",
                                             o->to_time) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
                target.kind = MOMENT_TIME;
        } else if (o->to_index != NULL) {
                target.kind = MOMENT_INDEX;
                errno = 0;
                target.index = strtoull(o->to_index, &end, 10);
                if (errno != 0 || *end != '\0' || o->to_index[0] < '0' || o->to_index[0] > '9')
                        return rq_buf_printf(problem, "--to-index %s is not a number", o->to_index) < 0
                                       ? RQ_ENOMEM : RQ_ECONFIG;
        }
        *ret_target = target;
        return RQ_OK;
}

static void say_access(const access_report *access) {
        if (access->is_enabled)
                (void) printf("Access control is enabled, in its newest state of entry %" PRIu64
                              " (users: %zu, tokens: %zu)\n", access->index, access->users, access->tokens);
        else if (access->was_enabled)
                (void) printf("Warning: access control was enabled at that point, but is DISABLED now, as at the end "
                              "of the backup. Without -auth, the node admits everybody\n");
        if (access->is_incomplete)
                (void) printf("Warning: the backup cannot be read after entry %" PRIu64 ", so later changes to access "
                              "control are lost. Start the node with -auth, and repeat any rqctl access enable and "
                              "all revocations since then\n", access->index);
}

/* data_dir: NULL for the file of --to. */
static rq_err make_moment(const restore_options *o, const fetch_source *source, const moment_target *target,
                          const char *data_dir, rq_buf *problem) {
        moment_found found = {0};
        char when[TIME_BYTES];
        const rq_err r = data_dir == NULL ? make_moment_file(o, source, target, &found, problem)
                                          : moment_restore(source->store, source->key, source->key_file, target,
                                                           data_dir, &found, problem);
        if (r >= 0)
                (void) printf("Restored from the continuous backup as of entry %" PRIu64 " of the log, of %s%s\n",
                              found.index, format_time((int64_t) (found.clock_us / 1000), when),
                              found.ends_early ? ": nothing later is in the backup" : "");
        if (r >= 0)
                say_access(&found.access);
        return r;
}

/* The entries of two clusters can't be compared. A backup that doesn't say whose it is may be of another one if it is
 * more than a day younger; and is, if it has later entries and is older than the last segment. */
static bool is_later(const object_meta *plain, const chain_name *last) {
        char when[CHAIN_TIME_BYTES], day_before[CHAIN_TIME_BYTES];
        const bool is_younger = strcmp(last->time, chain_time((uint64_t) (plain->modified_ms + 999) * 1000, when)) <= 0;
        if (plain->owner[0] != '\0' && strncmp(last->chain, plain->owner, RQ_UUID_TEXT_BYTES - 1) != 0)
                return is_younger;
        return (plain->has_id && plain->id > last->last && is_younger) ||
               (plain->owner[0] == '\0' && plain->modified_ms > DAY_MS &&
                strcmp(last->time, chain_time((uint64_t) (plain->modified_ms - DAY_MS) * 1000, day_before)) < 0);
}

/* Whether the newest is a plain backup, and which. */
static rq_err choose_latest(const fetch_source *source, char **ret_plain, rq_buf *problem) {
        RQ_CLEANUP(rq_freep) char *newest = NULL;
        chain_name last;
        object_meta meta;
        rq_err r = moment_last(source->store, source->key, source->key_file, &last, problem);
        const bool is_continuous = r >= 0;
        if (r < 0 && r != RQ_ENOENT)
                return r;
        problem->size = 0;
        r = fetch_newest(source, &newest, problem);
        if (r == RQ_ENOENT && is_continuous) {
                problem->size = 0;
                return RQ_OK;
        }
        if (r >= 0 && is_continuous)
                r = object_head(source->store, newest, &meta, problem);
        if (r < 0)
                return r;
        if (!is_continuous || is_later(&meta, &last))
                *ret_plain = RQ_TAKE(newest, NULL);
        return RQ_OK;
}

/* Of a continuous backup or, if *ret_plain is set then, not yet. */
static rq_err make_wanted(const restore_options *o, const fetch_source *source, const char *data_dir, char **ret_plain,
                          rq_buf *problem) {
        moment_target target = {0};
        rq_err r = read_moment(o, &target, problem);
        target.newest_access = data_dir != NULL;
        if (r >= 0 && target.kind == MOMENT_LATEST)
                r = choose_latest(source, ret_plain, problem);
        return r < 0 || *ret_plain != NULL ? r : make_moment(o, source, &target, data_dir, problem);
}

/* --- a proof ---------------------------------------------------------------------- */

/* If there is one. key: that of the configuration. */
static rq_err verify_continuous(const fetch_source *source, const char *key, const char *scratch, rq_buf *problem) {
        moment_found found;
        char when[TIME_BYTES];
        const rq_err r = moment_prove(source->store, key, source->key_file, scratch, NULL, &found, problem);
        if (r == RQ_ENOENT)
                return RQ_OK;
        if (r >= 0)
                (void) printf("Proven: the continuous backup, up to entry %" PRIu64 " of the log, of %s\n", found.index,
                              format_time((int64_t) (found.clock_us / 1000), when));
        return r;
}

static const char *scratch_folder(void) {
        const char *folder = getenv("TMPDIR");
        return folder != NULL && folder[0] == '/' ? folder : "/var/tmp";
}

/* configured: the key of the configuration, if the continuous backup is meant, too; or NULL. */
static rq_err verify(const fetch_source *source, const char *configured, rq_buf *problem) {
        char scratch[PATH_MAX];
        proof p;
        (void) snprintf(scratch, sizeof scratch, "%s/rqd-verify-%ld-XXXXXX", scratch_folder(), (long) getpid());
        const int fd = mkstemp(scratch); /* the name is ours, and goes with the file */
        if (fd < 0) {
                const rq_err r = rq_err_from_errno(errno);
                return rq_buf_printf(problem, "%s can't be made: %s. TMPDIR names another folder", scratch,
                                     rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
        }
        (void) close(fd);
        rq_err r = proof_run(source, scratch, NULL, NULL, &p, problem);
        (void) unlink(scratch);
        (void) snprintf(scratch + strlen(scratch), sizeof scratch - strlen(scratch), ".d");
        if (r >= 0)
                say("Proven:", source, &p.fetched,
                    p.is_proven ? ", the content is what was backed up" : ", sound; no digest was noted with it");
        return r < 0 || configured == NULL ? r : verify_continuous(source, configured, scratch, problem);
}

/* --- both ------------------------------------------------------------------------- */

/* data_dir: of the node that is to be made; NULL: none is. */
static rq_err run(const restore_options *o, const char *data_dir, rq_buf *problem) {
        RQ_CLEANUP(configp) restore_config *config = NULL;
        RQ_CLEANUP(storep) object_store *store = NULL;
        RQ_CLEANUP(rq_freep) char *newest = NULL;
        rq_err r = restore_config_read("the file", o->from, &config, problem);
        if (r >= 0)
                r = object_store_open(&config->target.place, &store, problem);
        if (r < 0)
                return r;
        fetch_source source = { .place = &config->target.place, .store = store,
                                .key = o->object != NULL ? o->object : config->target.key,
                                .key_file = config->target.encryption_key_file };
        if (o->object == NULL) {
                r = o->verify ? fetch_newest(&source, &newest, problem)
                              : make_wanted(o, &source, data_dir, &newest, problem);
                if (r < 0 || newest == NULL)
                        return r;
                source.key = newest;
        }
        return o->verify         ? verify(&source, o->object == NULL ? config->target.key : NULL, problem)
               : o->to != NULL ? make_file(&source, o, problem)
                               : make_folder(&source, data_dir, problem);
}

/* The package's nodes are in /var/lib/rq and /var/lib/rq-NAME, and systemd starts them. */
static void say_next(const char *data_dir, bool replaced) {
        static const char package[] = "/var/lib/rq";
        RQ_CLEANUP(rq_freep) char *path = realpath(data_dir, NULL);
        const char *rest = path != NULL && strncmp(path, package, strlen(package)) == 0 ? path + strlen(package) : "/";
        if (rest[0] == '\0')
                (void) printf("Next: systemctl start rq.target\n");
        else if (rest[0] == '-' && replaced) /* else it may have no configuration yet */
                (void) printf("Next: systemctl start rq@%s.target\n", rest + 1);
}

static rq_err run_replacing(const restore_options *o, rq_buf *problem) {
        RQ_CLEANUP(replacement_done) replacement replacing = { .data_fd = -1, .lock_fds = { -1, -1, -1 } };
        rq_err r = replacement_begin(o->data_dir, &replacing, problem);
        if (replacing.put_back)
                (void) printf("Put back the old node, which an earlier restore had left half moved\n");
        if (r >= 0)
                r = run(o, replacing.path, problem);
        if (r >= 0)
                r = replacement_finish(&replacing, problem);
        if (r >= 0 && replacing.kept[0] != '\0')
                (void) printf("The node that was there is kept in %s/%s\n", o->data_dir, replacing.kept);
        return r;
}

/* Before anything is made. */
static void watch_leftovers(const restore_options *o) {
        char beside[PATH_MAX], inside[PATH_MAX];
        const char *const beginnings[] = { beside, inside };
        const char *made = o->to != NULL ? o->to : o->data_dir;
        size_t size = made != NULL ? strlen(made) : 0;
        while (size > 1 && made[size - 1] == '/')
                size--;
        if (o->verify)
                (void) snprintf(beside, sizeof beside, "%s/rqd-verify-", scratch_folder());
        else
                (void) snprintf(beside, sizeof beside, "%.*s.part-", (int) size, made);
        if (o->data_dir != NULL)
                (void) snprintf(inside, sizeof inside, "%s/%s-", made, o->replace ? "restored" : "restoring");
        leftovers_watch(beginnings, o->data_dir != NULL ? 2 : 1);
}

int restore_command(int argc, char **argv) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        restore_options o;
        const char *command = argv[1], *usage = strcmp(command, "restore") == 0 ? restore_usage : verify_usage;
        rq_err r = restore_options_read(argc - 1, argv + 1, &o, &problem);
        if (r < 0) {
                const int code = tell(command, r, &problem);
                (void) fprintf(stderr, "\n%s", usage);
                return code;
        }
        if (o.help) {
                (void) fputs(usage, stdout);
                return RQ_EXIT_OK;
        }
        watch_leftovers(&o);
        r = o.replace ? run_replacing(&o, &problem) : run(&o, o.data_dir, &problem);
        if (r < 0)
                return tell(command, r, &problem);
        if (o.data_dir != NULL)
                say_next(o.data_dir, o.replace);
        return RQ_EXIT_OK;
}
