#include "restore/command.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/edit_distance.h"
#include "base/temporary.h"
#include "base/time_text.h"
#include "config/backup_file.h"
#include "config/config.h"
#include "config/rqd_commands.h"
#include "full/archive_file.h"
#include "full/restored_access.h"
#include "location/choice.h"
#include "location/listing.h"
#include "node/folder_maker.h"
#include "point_in_time/moment_proof.h"
#include "point_in_time/replay.h"
#include "restore/leftovers.h"
#include "restore/node_folder.h"
#include "restore/options.h"
#include "restore/output_file.h"
#include "restore/proof.h"
#include "restore/replacement.h"
#include "time/restore_time.h"

/* The full backup to restore or verify. */
typedef struct full_source {
        fetch_source object;
        const char *configured_key;
} full_source;

static void configp(restore_config **config) { *config = restore_config_free(*config); }
static void storep(object_store **store) { *store = object_store_free(*store); }

bool restore_is_command(const char *word) {
        return strcmp(word, RQD_RESTORE) == 0 || strcmp(word, RQD_VERIFY_BACKUP) == 0;
}

static int tell(const char *command, rq_err error, const rq_buf *problem) {
        (void) fprintf(stderr, "rqd %s: %s\n", command,
                       problem->size > 0 ? (const char *) problem->data : rq_err_text(error));
        return error == RQ_ECONFIG ? RQ_EXIT_CONFIG : RQ_EXIT_FAILURE;
}

static void warn(const char *text) {
        (void) fflush(stdout);
        if (text != NULL)
                (void) fprintf(stderr, "Warning: %s\n", text);
}

/* only: the one database that was restored, or NULL. */
static void say_contents(const char *chain_or_id, const database_names *names, const char *only) {
        (void) printf("Cluster: %.*s\n", RQ_UUID_TEXT_BYTES - 1, chain_or_id);
        if (only != NULL)
                (void) printf("Database: %s (the backup has: %s)\n", only, database_names_text(names));
        else
                (void) printf("Databases: %s\n", database_names_text(names));
}

static void say(const char *what, const full_source *source, const fetched *f, const char *more, const char *only) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        const uint64_t made_us = full_backup_time_us(source->configured_key, source->object.key, &f->meta);
        char when[UTC_TEXT_BYTES];
        if (object_place_text(source->object.place, source->object.key, &name) < 0)
                return;
        (void) printf("%s %.*s, created at %s: %" PRIu64 " bytes, %u table%s%s\n", what, (int) name.size,
                      (const char *) name.data, utc_text(made_us, when), f->content.bytes, f->database.tables,
                      f->database.tables == 1 ? "" : "s", more);
        say_contents(full_backup_cluster(&f->meta), &f->names, only);
        if (f->database.missing[0] != '\0')
                (void) printf("The check was incomplete (%s). If the schema uses an extension, nodes need it: set "
                              "-extensions-path\n", f->database.missing);
}

/* --- a database file ------------------------------------------------------------- */

/* First the body of a PUT /databases/NAME that recreates them. Older nodes refuse a switch that they don't know, so it
 * omits those of the catalog that are off. */
static void say_settings(const archive_database *d) {
        RQ_CLEANUP(rq_buf_done) rq_buf options = {0}, others = {0};
        const database_settings *s = &d->settings;
        rq_err r = RQ_OK;
        if (!settings_have(s, DB_SETTING_FOREIGN_KEYS) && settings_catalog_switches(s, true) == 0)
                return;
        for (setting_id id = 0; id < DB_SETTING_COUNT && r >= 0; id++) {
                if (!settings_have(s, id) || (settings_catalog_switches(s, false) & setting_bit(id)) != 0)
                        continue;
                r = setting_is_option(id, false) ? settings_put_json(s, id, &options)
                                                 : rq_buf_printf(&others, "%s%s %s", others.size > 0 ? ", " : "",
                                                                 setting_table[id].name, s->values[id] ? "on" : "off");
        }
        if (r >= 0 && options.size > 0)
                (void) printf("The database \"%s\" had these settings, which are not in the file: %s}\n", d->name,
                              (const char *) options.data);
        if (r >= 0 && others.size > 0)
                (void) printf("Its other settings: %s\n", (const char *) others.data);
}

static void say_lines(const rq_buf *lines) {
        if (lines->size > 0)
                (void) fwrite(lines->data, 1, lines->size, stdout);
}

static void say_omitted_grants(const archive *a, const char *database) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        RQ_CLEANUP(rq_buf_done) rq_buf notices = {0};
        if (a->access.size > 0 && catalog_decode(rq_buf_bytes(&a->access), &catalog) >= 0 &&
            restored_access_omitted(&catalog, database, &notices) >= 0)
                say_lines(&notices);
}

/* A new file beside what is to be made, so that there is the room for it. */
static rq_err make_part(const char *beside, size_t size, char part[static PATH_MAX], rq_buf *problem) {
        if (snprintf(part, PATH_MAX, "%.*s.part-%ld-XXXXXX", (int) size, beside, (long) getpid()) >= PATH_MAX)
                return rq_buf_printf(problem, "the path %s is too long", beside) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
        const int fd = mkstemp(part);
        if (fd < 0) {
                const rq_err r = rq_err_from_errno(errno);
                (void) rq_buf_printf(problem, "cannot create %s: %s. Check the directory of --to", part,
                                     rq_err_text(r));
                return r;
        }
        (void) close(fd);
        return RQ_OK;
}

/* Replaces the fetched file at part by the chosen database. */
static rq_err keep_chosen(const char *part, const char *wanted, rq_buf *problem) {
        RQ_CLEANUP(archive_done) archive all = {0};
        RQ_CLEANUP(rq_closep) int fd = open(part, O_RDONLY | O_CLOEXEC);
        const archive_database *chosen = NULL;
        rq_err r = fd < 0 ? rq_err_from_errno(errno) : archive_read(fd, false, &all, problem);
        if (r >= 0)
                r = archive_choose(&all, wanted, &chosen, problem);
        if (r < 0 || archive_is_plain(&all))
                return r;
        (void) unlink(part);
        RQ_CLEANUP(rq_closep) int to_fd = open(part, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
        r = to_fd < 0 ? rq_err_from_errno(errno) : archive_extract(fd, chosen, to_fd);
        if (r >= 0 && fsync(to_fd) < 0)
                r = rq_err_from_errno(errno);
        if (r < 0)
                return r;
        say_settings(chosen);
        say_omitted_grants(&all, chosen->name);
        return RQ_OK;
}

static rq_err make_file(const full_source *source, const restore_options *o, rq_buf *problem) {
        const char *to = o->to;
        char part[PATH_MAX];
        fetched f;
        bool is_complete = true;
        rq_err r = output_check_absent(to, problem);
        if (r >= 0)
                r = make_part(to, strlen(to), part, problem);
        if (r >= 0)
                r = fetch_database(&source->object, part, NULL, &f, problem);
        if (r >= 0 && !o->all && (r = keep_chosen(part, o->database, problem)) < 0)
                (void) unlink(part);
        if (r >= 0)
                r = output_publish(part, o, &is_complete, problem);
        if (r >= 0)
                say("Restored", source, &f, "", o->database);
        return is_complete ? r : RQ_ECORRUPT;
}

/* part: an empty file, which receives the database. */
static rq_err replay_into(const fetch_source *source, const moment_target *target, const restore_options *o,
                          const char *part, moment_found *ret_found, rq_buf *problem) {
        char data_dir[PATH_MAX + 2];
        database_facts facts;
        archive_database settings = {0};
        RQ_CLEANUP(rq_closep) int fd = open(part, O_WRONLY | O_CLOEXEC);
        if (fd < 0)
                return rq_err_from_errno(errno);
        (void) snprintf(data_dir, sizeof data_dir, "%s.d", part);
        rq_err r = moment_restore(source->store, source->key, source->key_file, target, data_dir, ret_found, problem);
        if (r >= 0) {
                const replay_plan plan = { .data_dir = data_dir, .index = ret_found->index,
                                           .extensions = o->extensions_path,
                                           .database = o->database, .all = o->all, .fd = fd };
                r = replay_to_file(&plan, &settings, problem);
        }
        folder_maker_remove(data_dir);
        /* The store has checked each database of an archive. */
        if (r >= 0 && !o->all && (r = database_check(part, NULL, &facts, problem)) == RQ_ECORRUPT)
                (void) rq_buf_printf(problem, " (in the database \"%s\")", settings.name);
        if (r >= 0)
                say_settings(&settings);
        return r;
}

static rq_err make_moment_file(const restore_options *o, const fetch_source *source, const moment_target *target,
                               moment_found *ret_found, bool *ret_is_complete, rq_buf *problem) {
        char part[PATH_MAX];
        rq_err r = output_check_absent(o->to, problem);
        if (r >= 0)
                r = make_part(o->to, strlen(o->to), part, problem);
        if (r < 0)
                return r;
        r = replay_into(source, target, o, part, ret_found, problem);
        if (r >= 0)
                return output_publish(part, o, ret_is_complete, problem);
        (void) unlink(part);
        return r;
}

/* --- the folder of a node ---------------------------------------------------------- */

/* The fetched file is beside the folder for a while. */
static rq_err make_folder(const full_source *source, const char *data_dir, rq_buf *problem) {
        char part[PATH_MAX];
        fetched f;
        size_t size = strlen(data_dir);
        while (size > 1 && data_dir[size - 1] == '/')
                size--;
        rq_err r = make_part(data_dir, size, part, problem);
        if (r >= 0)
                r = fetch_database(&source->object, part, NULL, &f, problem);
        if (r < 0)
                return r;
        r = node_folder_make(part, &f, data_dir, problem);
        (void) unlink(part);
        if (r >= 0)
                say("Restored", source, &f, "", NULL);
        if (r >= 0 && fetched_lacks_keys_choice(&f))
                (void) puts(DATABASE_KEYS_ADVICE);
        if (r >= 0)
                warn(f.access_notice);
        return r;
}

/* Says what a time without a zone was taken to mean. */
static void say_instant(const char *given, uint64_t us) {
        char utc[UTC_TEXT_BYTES];
        time_text time;
        if (!time_text_read(given, &time) || !time.has_zone)
                (void) fprintf(stderr, "--to-time \"%s\" is read as %s\n", given, utc_text(us, utc));
}

static rq_err read_moment(const restore_options *o, moment_target *ret_target, rq_buf *problem) {
        moment_target target = { .kind = MOMENT_LATEST };
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        char *end = NULL;
        if (o->to_time != NULL) {
                if (!restore_time_read(o->to_time, &target.time_us, &warning))
                        return rq_buf_printf(problem,
                                             "--to-time %s is not a time such as 2026-01-31T12:00:00Z, 16:05 or -10m",
                                             o->to_time) < 0 ? RQ_ENOMEM : RQ_ECONFIG;
                target.kind = MOMENT_TIME;
                if (warning.size > 0)
                        warn((const char *) warning.data);
                else
                        say_instant(o->to_time, target.time_us);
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
                (void) printf("Access control is enabled, in its newest state, as of entry %" PRIu64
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
        bool is_complete = true;
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0};
        char when[UTC_TEXT_BYTES], wanted[UTC_TEXT_BYTES];
        const rq_err r = data_dir == NULL ? make_moment_file(o, source, target, &found, &is_complete, problem)
                                          : moment_restore(source->store, source->key, source->key_file, target,
                                                           data_dir, &found, problem);
        if (r < 0)
                return r;
        (void) printf("Restored from the continuous backup as of entry %" PRIu64 " (%s)%s\n", found.index,
                      utc_text(found.clock_us, when), found.ends_early ? ": this is the end of the backup" : "");
        say_contents(found.base.chain, &found.names, o->database);
        say_access(&found.access);
        say_lines(target->notices);
        if (found.passed_later)
                warn("the cluster's clock was reset, so the result includes entries that are dated after the requested "
                     "time. To restore to a point before the reset, pass --to-index");
        if (found.skipped_damage)
                warn("a base backup has a damaged database, so the log is replayed from an earlier one");
        if (found.ends_early && target->time_us > found.clock_us)
                (void) rq_buf_printf(&warning, "the requested time, %s, is after the end of this backup, %s. Its "
                                               "newest state was restored", utc_text(target->time_us, wanted), when);
        warn((const char *) warning.data);
        return is_complete ? RQ_OK : RQ_ECORRUPT;
}

/* --- verification ------------------------------------------------------------------- */

static rq_err verify_full(const full_source *source, const char *scratch, rq_buf *problem) {
        proof p;
        const rq_err r = proof_run(&source->object, scratch, NULL, NULL, &p, problem);
        if (r >= 0)
                say("Verified", source, &p.fetched,
                    p.is_proven ? ", content digest matches" : ", intact, but it has no content digest", NULL);
        return r;
}

static rq_err verify_continuous(const inventory *all, const char *chain, const char *scratch, rq_buf *problem) {
        const chain_source source = inventory_chains(all);
        moment_found found;
        char when[UTC_TEXT_BYTES];
        const rq_err r = moment_prove(&source, chain, scratch, NULL, &found, problem);
        if (r < 0)
                return r;
        (void) printf("Verified the continuous backup up to entry %" PRIu64 " (%s)\n", found.index,
                      utc_text(found.clock_us, when));
        say_contents(chain, &found.names, NULL);
        return RQ_OK;
}

static void say_verdict(const char *config_warning) {
        if (rq_reports_misspelling(config_warning))
                (void) printf("The backup is intact, but the configuration needs a correction: rq ignores %s\n",
                              strstr(config_warning, RQ_MISSPELLED_MARK) + strlen(RQ_MISSPELLED_MARK));
        else
                (void) puts("Verification passed");
}

/* --- the commands --------------------------------------------------------------------- */

typedef struct job {
        const restore_options *o;
        const char *data_dir;       /* of the node that is to be made; NULL: none is */
        fetch_source source;        /* with the configured key */
        char directory[PATH_MAX];   /* private and temporary; "": not created */
        char scratch[PATH_MAX + 8]; /* a free name in it */
} job;

static void job_done(job *j) {
        if (j->directory[0] != '\0')
                folder_maker_remove(j->directory);
}

/* The beginning of the names of temporary files: next to the result, or in TMPDIR if the command has none. */
static void temporary_prefix(const restore_options *o, const char *data_dir, char *prefix, size_t capacity) {
        const char *made = o->to != NULL ? o->to : data_dir;
        size_t size = made != NULL ? strlen(made) : 0;
        while (size > 1 && made[size - 1] == '/')
                size--;
        if (made == NULL)
                (void) snprintf(prefix, capacity, "%s/rqd-verify-", rq_temporary_directory());
        else
                (void) snprintf(prefix, capacity, "%.*s.part-", (int) size, made);
}

static rq_err make_scratch(job *j, rq_buf *problem) {
        char prefix[PATH_MAX - 32];
        if (j->directory[0] != '\0')
                return RQ_OK;
        temporary_prefix(j->o, j->data_dir, prefix, sizeof prefix);
        (void) snprintf(j->directory, sizeof j->directory, "%s%ld-XXXXXX", prefix, (long) getpid());
        if (mkdtemp(j->directory) == NULL) {
                const rq_err r = rq_err_from_errno(errno);
                (void) rq_buf_printf(problem, "cannot create %s: %s%s", j->directory, rq_err_text(r),
                                     j->o->verify || j->o->list ? ". Set TMPDIR to another directory" : "");
                j->directory[0] = '\0';
                return r;
        }
        (void) snprintf(j->scratch, sizeof j->scratch, "%s/backup", j->directory);
        return RQ_OK;
}

static rq_err run_full(const job *j, const char *key, rq_buf *problem) {
        full_source source = { j->source, j->source.key };
        source.object.key = key;
        source.object.only_database = j->o->database;
        source.object.allows_partial = j->o->all;
        return j->o->verify       ? verify_full(&source, j->scratch, problem)
               : j->o->to != NULL ? make_file(&source, j->o, problem)
                                  : make_folder(&source, j->data_dir, problem);
}

static rq_err verify_choice(const job *j, const inventory *all, const backup_choice *choice, rq_buf *problem) {
        const rq_err r = choice->full != NULL ? run_full(j, choice->full->key, problem) : RQ_OK;
        if (choice->full == NULL)
                warn("there is no full backup, only a continuous one");
        return r < 0 || choice->base == NULL ? r : verify_continuous(all, choice->base->chain, j->scratch, problem);
}

static rq_err run_chosen(job *j, const inventory *all, moment_target target, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf warning = {0}, notices = {0};
        const choice_request request = { .cluster = j->o->cluster, .target = target, .scratch = j->scratch };
        backup_choice choice;
        /* A continuous restore needs no access to the parent directory, and a full one reports the error itself. */
        if (all->cluster_count > 1 && make_scratch(j, problem) < 0)
                problem->size = 0;
        const rq_err r = backup_choose(all, &request, &choice, &warning, problem);
        if (r < 0)
                return r;
        warn((const char *) warning.data);
        if (j->o->verify)
                return verify_choice(j, all, &choice, problem);
        if (choice.uses_full)
                return run_full(j, choice.full->key, problem);
        target.cluster = choice.cluster != NULL ? choice.cluster->id : NULL;
        target.newest_access = j->data_dir != NULL || j->o->all;
        target.jumps = j->data_dir != NULL;
        target.notices = &notices;
        target.accepts_damage = j->data_dir == NULL;
        target.check.database = j->o->database;
        return make_moment(j->o, &j->source, &target, j->data_dir, problem);
}

static rq_err run_on_location(job *j, rq_buf *problem) {
        RQ_CLEANUP(inventory_done) inventory all = {0};
        moment_target target = {0};
        rq_err r = read_moment(j->o, &target, problem);
        if (r >= 0)
                r = inventory_read(&all, &j->source, problem);
        if (r < 0)
                return r;
        if (all.list_error < 0) {
                (void) rq_buf_printf(problem, "%.*s", (int) all.list_problem.size,
                                     (const char *) all.list_problem.data);
                return all.list_error;
        }
        return j->o->list ? listing_print(&all, j->o->cluster, j->scratch, problem)
                          : run_chosen(j, &all, target, problem);
}

static rq_err run(const restore_options *o, const char *data_dir, rq_buf *problem) {
        RQ_CLEANUP(configp) restore_config *config = NULL;
        RQ_CLEANUP(storep) object_store *store = NULL;
        RQ_CLEANUP(job_done) job j = { .o = o, .data_dir = data_dir };
        rq_err r = restore_config_read("the backup configuration", o->from, &config, problem);
        if (r >= 0)
                r = object_store_open(&config->target.place, &store, problem);
        if (r >= 0 && (o->verify || o->list))
                r = make_scratch(&j, problem);
        if (r < 0)
                return r;
        warn(config->target.warning);
        j.source = (fetch_source) { .place = &config->target.place, .store = store, .key = config->target.key,
                                    .key_file = config->target.encryption_key_file };
        r = o->object != NULL ? run_full(&j, o->object, problem) : run_on_location(&j, problem);
        if (r >= 0 && o->verify)
                say_verdict(config->target.warning);
        return r;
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
                (void) printf("Moved the previous node back into place after an interrupted restore\n");
        if (r >= 0)
                r = run(o, replacing.path, problem);
        if (r >= 0)
                r = replacement_finish(&replacing, problem);
        if (r >= 0 && replacing.kept[0] != '\0')
                (void) printf("The previous node is kept in %s/%s\n", o->data_dir, replacing.kept);
        return r;
}

/* Before anything is made. */
static void watch_leftovers(const restore_options *o) {
        char beside[PATH_MAX], inside[PATH_MAX];
        const char *const beginnings[] = { beside, inside };
        temporary_prefix(o, o->data_dir, beside, sizeof beside);
        if (o->data_dir != NULL)
                (void) snprintf(inside, sizeof inside, "%s/%s-", o->data_dir, o->replace ? "restored" : "restoring");
        leftovers_watch(beginnings, o->data_dir != NULL ? 2 : 1);
}

int restore_command(int argc, char **argv) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        restore_options o;
        const char *command = argv[1];
        const char *usage = strcmp(command, RQD_RESTORE) == 0 ? RQD_RESTORE_USAGE : RQD_VERIFY_BACKUP_USAGE;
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
        if (o.all)
                (void) printf("Next: rqctl load --all %s\n", o.to);
        if (o.data_dir != NULL)
                say_next(o.data_dir, o.replace);
        return RQ_EXIT_OK;
}
