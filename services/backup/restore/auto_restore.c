#include "restore/auto_restore.h"

#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "full/archive_file.h"
#include "full/restored_access.h"
#include "log/log.h"
#include "log/log_fields.h"
#include "restore/fetch_thread.h"
#include "restore/load_sender.h"
#include "restore/settings_entry.h"
#include "restored_databases.h"
#include "time/restore_time.h"

enum {
        LOOK_MS       = 100,       /* between two looks at the node */
        CHECK_MS      = 100,       /* while the stores check the file */
        PAUSE_MIN_MS  = 1000,      /* before the backup is fetched again, */
        PAUSE_MAX_MS  = 600 * 1000,
        PAUSE_TIMES   = 10,        /* or so many times as long as that took */
        REMIND_US     = 60 * 1000 * 1000, /* of the same problem */
        MS_US         = 1000,
        REFUSALS_MAX  = 3,         /* of a load, one after the other: what may pass has passed */
        PROBLEM_BYTES = 1024,
};

#define FILE_NAME "restore.part"
/* Changes the schema and leaves nothing: from now on the database is no new one. */
#define SETTLE_SQL "CREATE TABLE rq_is_settled(x); DROP TABLE rq_is_settled"

/* Named databases come first, each staged until it is complete. The default one comes last, and ends the restore. */
typedef enum step {
        LOOKING,     /* who leads, and is the database a new one? */
        ASKING,      /* the store was asked that */
        LISTING,     /* the store was asked for its catalog */
        FETCHING,
        JUMPING,     /* past the log indexes of the cluster that made the backup */
        PURGING,     /* a staged database of an earlier attempt */
        CREATING,
        PUBLISHING,
        SWITCHING,   /* the settings of a published database; of the default one, before its load */
        CONFIGURING, /* the default database's switches in the catalog; others get theirs when they are created */
        LIMITING,    /* last, since a database above its size limit takes no load */
        GRANTING,    /* users, roles and tokens: after the named databases, to which their grants refer */
        CLEARING,    /* what an earlier load has left */
        LOADING,
        GIVING_UP,   /* a load: nothing of it is to stay */
        SETTLING,
        DECIDED,
} step;

static const char *const step_names[] = {
        [LOOKING] = "waiting", [ASKING] = "waiting", [FETCHING] = "fetching", [CLEARING] = "loading",
        [LOADING] = "loading", [LISTING] = "waiting", [PURGING] = "loading", [CREATING] = "loading",
        [PUBLISHING] = "loading", [SWITCHING] = "loading", [LIMITING] = "loading", [GRANTING] = "loading",
        [GIVING_UP] = "loading", [SETTLING] = "deciding", [DECIDED] = "decided", [CONFIGURING] = "loading",
        [JUMPING] = "loading",
};

struct auto_restore {
        auto_restore_options o;
        char path[PATH_MAX];
        step step;
        node_requests *node;
        rq_timer timer;            /* the next thing to do, by step */
        choice_request request;
        fetch_thread *fetch;
        atomic_uint_fast64_t came; /* bytes that it has got so far */
        int fd;                    /* of the fetched file; -1: none */
        fetched fetched;
        archive all;               /* the databases in it */
        size_t position;           /* of the one that is next, counted from the first named one */
        uint64_t number;           /* of that one, once it is created */
        size_t restored_count;     /* of live named databases, as the catalog said last */
        char key[NAME_MAX + 1];    /* of the object that it is; for people */
        load_sender sender;
        bool has_jumped;           /* as the catalog said last */
        bool looked;               /* the database was new when we came */
        bool loaded, starts_empty; /* our doing, */
        bool settled;              /* and it is written down */
        uint32_t failures;
        uint32_t refusals;         /* of this file, the last one for this reason: */
        char refusal[PROBLEM_BYTES];
        uint64_t since_us, told_us;
        char problem[PROBLEM_BYTES], outcome[PROBLEM_BYTES], warning[PROBLEM_BYTES];
};

/* --- the end -------------------------------------------------------------------- */

static void drop_file(auto_restore *a) {
        if (a->fd >= 0)
                (void) unlink(a->path);
        rq_closep(&a->fd);
        archive_done(&a->all);
        a->position = 0;
}

static void decide(auto_restore *a, int priority, const char *event, const char *text) {
        const char *fields[] = { event, NULL };
        (void) snprintf(a->outcome, sizeof a->outcome, "%s", text);
        rq_log_write(priority, fields, "Automatic restore: %s", text);
        a->step = DECIDED;
        drop_file(a);
        rq_timer_set(&a->timer, 0); /* its links end there */
}

static const char *backup_time(const auto_restore *a, char text[static UTC_TEXT_BYTES]) {
        return utc_text(full_backup_time_us(a->o.key, a->key, &a->fetched.meta), text);
}

static void on_known_database(auto_restore *a) {
        char text[PROBLEM_BYTES];
        if (a->loaded) {
                (void) snprintf(text, sizeof text,
                                "loaded %s (%" PRIu64 " bytes, %" PRIu64 " ms)", a->key,
                                a->fetched.content.bytes, (rq_clock_mono_us() - a->since_us) / MS_US);
                decide(a, LOG_NOTICE, RQ_MSG_RESTORED, text);
                rq_log_notice("Automatic restore: restored cluster %s as of %s. Databases: %s",
                              full_backup_cluster(&a->fetched.meta), backup_time(a, text),
                              database_names_text(&a->fetched.names));
                if (a->fetched.access_notice != NULL)
                        rq_log_warning("Automatic restore: %s", a->fetched.access_notice);
                if (a->o.keys == OBJECT_KEYS_UNKNOWN && fetched_lacks_keys_choice(&a->fetched))
                        rq_log_notice(DATABASE_KEYS_ADVICE);
        } else if (a->starts_empty && a->settled && a->restored_count > 0) {
                (void) snprintf(text, sizeof text,
                                "the restore is incomplete: the cluster starts with only %zu named databases and an "
                                "empty default database, because continue_on_failure is set", a->restored_count);
                decide(a, LOG_ERR, RQ_MSG_RESTORE_FAILED, text);
        } else if (a->starts_empty && a->settled) {
                decide(a, LOG_WARNING, RQ_MSG_RESTORE_FAILED,
                       "the cluster starts with an empty database, because continue_on_failure is set");
        } else if (a->looked) {
                decide(a, LOG_NOTICE, RQ_MSG_RESTORED, "another node has handled the restore, skipping");
        } else {
                decide(a, LOG_INFO, RQ_MSG_RESTORED, "data already exists, skipping");
        }
}

/* --- failures -------------------------------------------------------------------- */

static void look_later(auto_restore *a, uint32_t ms) {
        a->step = LOOKING;
        rq_timer_set(&a->timer, (uint64_t) ms * MS_US);
}

/* The backup can't be had, or is none. */
static void fail(auto_restore *a, const char *problem) {
        const uint64_t now_us = rq_clock_mono_us(), times_ms = (now_us - a->since_us) * PAUSE_TIMES / MS_US;
        const uint32_t pause_ms = times_ms < PAUSE_MIN_MS   ? PAUSE_MIN_MS
                                  : times_ms > PAUSE_MAX_MS ? PAUSE_MAX_MS
                                                            : (uint32_t) times_ms;
        const bool is_told = strncmp(a->problem, problem, sizeof a->problem - 1) == 0 &&
                             now_us < a->told_us + REMIND_US;
        a->failures++;
        drop_file(a);
        (void) snprintf(a->problem, sizeof a->problem, "%s", problem);
        if (a->o.continue_on_failure) {
                rq_log_event(LOG_ERR, RQ_MSG_RESTORE_FAILED, "Automatic restore failed: %s", problem);
                a->starts_empty = true;
                look_later(a, 0); /* somebody else may lead by now, and have the backup */
                return;
        }
        look_later(a, pause_ms);
        if (is_told)
                return;
        a->told_us = now_us;
        rq_log_event(LOG_ERR, RQ_MSG_RESTORE_FAILED,
                     "Automatic restore failed: %s. The node keeps retrying, and is not ready until it succeeds. To "
                     "begin with an empty database, start the nodes without -auto-restore",
                     problem);
}

/* --- fetching --------------------------------------------------------------------- */

static void on_fetched(void *arg, const fetch_result *result) {
        auto_restore *a = arg;
        RQ_CLEANUP(rq_buf_done) rq_buf cause = {0};
        a->fd = result->error >= 0 ? open(a->path, O_RDONLY | O_CLOEXEC) : -1;
        a->fetched = result->fetched;
        (void) snprintf(a->key, sizeof a->key, "%s", result->key != NULL ? result->key : a->o.key);
        if (result->warning[0] != '\0' && strncmp(a->warning, result->warning, sizeof a->warning - 1) != 0)
                rq_log_warning("Automatic restore: %s", result->warning);
        (void) snprintf(a->warning, sizeof a->warning, "%s", result->warning);
        if (result->error < 0)
                fail(a, result->problem);
        else if (a->fd < 0 || archive_read(a->fd, false, &a->all, &cause) < 0)
                fail(a, "cannot read the downloaded copy");
        else
                look_later(a, 0); /* somebody else may lead by now */
}

static void fetch(auto_restore *a) {
        const fetch_source source = { .place = a->o.place, .key = a->o.key, .key_file = a->o.key_file,
                                      .came = &a->came };
        a->fetch = fetch_thread_free(a->fetch);
        atomic_store(&a->came, 0);
        a->step = FETCHING;
        a->refusals = 0;
        a->since_us = rq_clock_mono_us();
        if (a->problem[0] == '\0') /* else it was said, and fail() says what comes of the others now and then */
                rq_log_info("Automatic restore: this node leads a new cluster, fetching %s", a->o.key);
        const fetch_wish wish = { .choice = &a->request };
        rq_err r = fetch_thread_new(a->o.loop, &source, a->path, wish, a->o.timeout_us, on_fetched, a, &a->fetch);
        if (r < 0)
                fail(a, rq_err_text(r));
}

/* --- loading ----------------------------------------------------------------------- */

static bool is_at_named(const auto_restore *a) { return a->position + 1 < a->all.count; }
static archive_database *current(const auto_restore *a) {
        return &a->all.databases[is_at_named(a) ? a->position + 1 : 0];
}

static void give_load_up(auto_restore *a) {
        a->step = GIVING_UP;
        if (load_sender_clear(a->node) < 0)
                look_later(a, PAUSE_MIN_MS);
}

static void send_piece(auto_restore *a) {
        rq_err r = load_sender_send(&a->sender);
        if (r == RQ_EIO)
                fail(a, "cannot read the downloaded copy");
        else if (r < 0)
                give_load_up(a);
}

static void load(auto_restore *a, uint64_t database) {
        node_requests_use(a->node, database);
        load_sender_done(&a->sender);
        a->step = CLEARING;
        if (load_sender_init(&a->sender, a->node, a->fd, current(a)) < 0 ||
            load_sender_clear(a->node) < 0)
                look_later(a, PAUSE_MIN_MS);
}

static void change_catalog(auto_restore *a, step next, Rq__CatalogChange__Operation operation) {
        archive_database *d = current(a);
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = operation;
        change.name = d->name;
        catalog_change_put_settings(&change, &d->settings);
        if (next == CREATING) {
                change.size_limit = 0; /* until LIMITING */
                change.is_namespace = d->is_namespace;
                change.staged = true;
                change.key = RESTORE_KEY;
        }
        change.number = next == PUBLISHING || next == LIMITING ? a->number : 0;
        a->step = next;
        if (node_requests_change(a->node, &change) < 0)
                look_later(a, PAUSE_MIN_MS);
}

static void after_settings(auto_restore *a) {
        if (is_at_named(a))
                change_catalog(a, LIMITING, RQ__CATALOG_CHANGE__OPERATION__SET_LIMIT);
        else if (settings_catalog_switches(&current(a)->settings, true) != 0)
                change_catalog(a, CONFIGURING, RQ__CATALOG_CHANGE__OPERATION__SET_SWITCHES);
        else
                load(a, DEFAULT_DATABASE);
}

static void switch_settings(auto_restore *a, uint64_t database) {
        settings_entry settings;
        node_requests_use(a->node, database);
        a->step = SWITCHING;
        if (!settings_entry_fill(&settings, &current(a)->settings))
                after_settings(a);
        else if (node_requests_entry(a->node, &settings.entry) < 0)
                look_later(a, PAUSE_MIN_MS);
}

/* The entry has no result while the feature level is too low. */
static void on_switched(auto_restore *a, const node_answer *answer) {
        if (answer->outcome == NODE_ANSWERED && answer->error == ERROR_NONE &&
            memmem(answer->data.data, answer->data.size, "[{", 2) != NULL)
                after_settings(a);
        else
                look_later(a, PAUSE_MIN_MS);
}

static void restore_access(auto_restore *a) {
        restored_access access;
        a->step = GRANTING;
        const bool stays_off = a->o.keys == OBJECT_KEYS_UNKNOWN && fetched_lacks_keys_choice(&a->fetched);
        settings_take_keys(&a->all.databases[0].settings, a->fetched.meta.keys,
                           stays_off ? OBJECT_KEYS_OFF : a->o.keys);
        if (!restored_access_fill(&access, &a->all))
                switch_settings(a, DEFAULT_DATABASE);
        else if (node_requests_change(a->node, &access.change) < 0)
                look_later(a, PAUSE_MIN_MS);
}

static void on_access_restored(auto_restore *a, const node_answer *answer) {
        if (answer->outcome != NODE_ANSWERED) {
                (void) snprintf(a->problem, sizeof a->problem, "cannot restore the users: %s", answer->text);
                rq_log_notice("Automatic restore: %s. Trying again", a->problem);
                look_later(a, PAUSE_MIN_MS);
                return;
        }
        if (answer->error == ERROR_CONFLICT)
                a->fetched.access_notice = "access control was already set up, possibly by an earlier attempt, and is "
                                           "unchanged. Check rqctl access status, and repeat any revocations since "
                                           "the backup";
        if (answer->error == ERROR_NONE || answer->error == ERROR_CONFLICT)
                switch_settings(a, DEFAULT_DATABASE);
        else
                fail(a, "the backup's users, roles and tokens are invalid");
}

static void load_next(auto_restore *a) {
        if (is_at_named(a))
                change_catalog(a, PURGING, RQ__CATALOG_CHANGE__OPERATION__PURGE);
        else
                restore_access(a);
}

static void jump(auto_restore *a) {
        Rq__CatalogChange change = RQ__CATALOG_CHANGE__INIT;
        change.operation = RQ__CATALOG_CHANGE__OPERATION__JUMP;
        a->step = JUMPING;
        if (node_requests_change(a->node, &change) < 0)
                look_later(a, PAUSE_MIN_MS);
}

static void on_jumped(auto_restore *a, const node_answer *answer) {
        if (answer->outcome != NODE_ANSWERED || answer->error != ERROR_NONE)
                rq_log_warning("Automatic restore: the cluster may reuse the log indexes of the old one, so make all "
                               "consumers of change streams reread their tables: %s", answer->text);
        load_next(a);
}

static void on_created(auto_restore *a, const Rq__CatalogEntry *entry) {
        a->number = entry->number;
        if (entry->state != RQ__CATALOG_ENTRY__STATE__LIVE)
                load(a, a->number);
        else if (entry->size_limit == 0) /* an earlier attempt has loaded it, */
                switch_settings(a, a->number);
        else /* or completed it */
                after_settings(a);
}

/* PURGE is refused if nothing was left. */
static void on_catalog_changed(auto_restore *a, const node_answer *answer) {
        Rq__CatalogResult *result = answer->outcome == NODE_ANSWERED
                                            ? rq__catalog_result__unpack(NULL, answer->data.size, answer->data.data)
                                            : NULL;
        if (result != NULL && a->step == PURGING) {
                change_catalog(a, CREATING, RQ__CATALOG_CHANGE__OPERATION__CREATE);
        } else if (result != NULL && result->error[0] == '\0' && a->step == CONFIGURING) {
                load(a, DEFAULT_DATABASE);
        } else if (result == NULL || result->error[0] != '\0' || result->database == NULL) {
                (void) snprintf(a->problem, sizeof a->problem, "cannot restore the database \"%s\": %s",
                                current(a)->name, result != NULL ? result->error : answer->text);
                rq_log_notice("Automatic restore: %s. Trying again", a->problem);
                look_later(a, PAUSE_MIN_MS);
        } else if (a->step == CREATING) {
                on_created(a, result->database);
        } else if (a->step == PUBLISHING) {
                switch_settings(a, a->number);
        } else {
                a->position++;
                a->refusals = 0;
                load_next(a);
        }
        rq__catalog_result__free_unpacked(result, NULL);
}

static void on_cleared(auto_restore *a, const node_answer *answer) {
        if (answer->outcome != NODE_ANSWERED) {
                look_later(a, PAUSE_MIN_MS);
                return;
        }
        a->step = LOADING;
        send_piece(a);
}

static void on_piece_answered(auto_restore *a, const node_answer *answer) {
        char text[LOAD_SENDER_TEXT_BYTES] = "", problem[PROBLEM_BYTES];
        switch (load_sender_answer(&a->sender, answer, text)) {
        case LOAD_STEP_NEXT: send_piece(a); return;
        case LOAD_STEP_LATER: rq_timer_set(&a->timer, CHECK_MS * MS_US); return;
        case LOAD_STEP_DONE:
                if (is_at_named(a)) {
                        change_catalog(a, PUBLISHING, RQ__CATALOG_CHANGE__OPERATION__PUBLISH);
                        return;
                }
                a->loaded = true;
                look_later(a, 0);
                return;
        case LOAD_STEP_BAD:
                (void) snprintf(problem, sizeof problem, "%s: %s", a->key, text);
                fail(a, problem);
                return;
        case LOAD_STEP_FAILED:
                if (answer->outcome == NODE_ANSWERED) {
                        a->refusals++;
                        (void) snprintf(a->refusal, sizeof a->refusal, "%s: %s", a->key, text);
                }
                rq_log_notice("Automatic restore: restarting the interrupted load: %s", text);
                give_load_up(a);
                return;
        }
}

/* --- settling ----------------------------------------------------------------------- */

/* An empty start, or a backup without any table, is written down where all nodes see it. */
static void settle(auto_restore *a) {
        a->step = SETTLING;
        if (node_requests_write(a->node, SETTLE_SQL) < 0)
                look_later(a, LOOK_MS);
}

/* --- the node ------------------------------------------------------------------------- */

/* {"results":[{…"values":[[N]]}]; what is closed by the gateway is missing. False: it is an error. */
static bool read_number(rq_bytes answer, int64_t *ret_number) {
        RQ_CLEANUP(rq_buf_done) rq_buf text = {0};
        if (rq_buf_append_bytes(&text, answer) < 0 || rq_buf_append_text(&text, "}") < 0)
                return false;
        json_t *document = json_loadb((const char *) text.data, text.size, 0, NULL);
        const json_t *result = json_array_get(json_object_get(document, "results"), 0);
        const json_t *value = json_array_get(json_array_get(json_object_get(result, "values"), 0), 0);
        const bool good = json_is_integer(value);
        if (good)
                *ret_number = json_integer_value(value);
        json_decref(document);
        return good;
}

static void on_new_cluster(auto_restore *a) {
        a->looked = true;
        if (!node_requests_leads(a->node))
                look_later(a, LOOK_MS);
        else if (a->loaded || a->starts_empty)
                settle(a);
        else if (a->fd >= 0 && !a->has_jumped)
                jump(a);
        else if (a->fd >= 0)
                load_next(a);
        else
                fetch(a);
}

static void on_listed(auto_restore *a, const node_answer *answer) {
        RQ_CLEANUP(catalog_done) database_catalog catalog = {0};
        if (answer->outcome != NODE_ANSWERED || catalog_unpack(answer->data, &catalog) < 0) {
                look_later(a, LOOK_MS);
                return;
        }
        a->has_jumped = catalog.gaps.count > 0;
        a->restored_count = 0;
        for (size_t i = 0; i < catalog.count; i++)
                a->restored_count += catalog.entries[i].state == DATABASE_LIVE;
        if (!catalog_has_own_databases(&catalog))
                on_new_cluster(a);
        else if (node_requests_leads(a->node)) /* gateways of release 0.4 wait for the default database */
                settle(a);
        else
                on_known_database(a);
}

static void on_looked(auto_restore *a, const node_answer *answer) {
        int64_t changes;
        if (answer->outcome != NODE_ANSWERED || !read_number(answer->data, &changes)) {
                look_later(a, LOOK_MS);
        } else if (changes != 0) {
                on_known_database(a);
        } else if (!node_requests_knows_databases(a->node)) {
                on_new_cluster(a);
        } else {
                a->step = LISTING;
                if (node_requests_catalog(a->node, NULL) < 0)
                        look_later(a, LOOK_MS);
        }
}

static void on_answer(void *arg, const node_answer *answer) {
        auto_restore *a = arg;
        switch (a->step) {
        case ASKING: on_looked(a, answer); return;
        case LISTING: on_listed(a, answer); return;
        case PURGING:
        case CREATING:
        case PUBLISHING:
        case CONFIGURING:
        case LIMITING: on_catalog_changed(a, answer); return;
        case JUMPING: on_jumped(a, answer); return;
        case GRANTING: on_access_restored(a, answer); return;
        case SWITCHING: on_switched(a, answer); return;
        case CLEARING: on_cleared(a, answer); return;
        case LOADING: on_piece_answered(a, answer); return;
        case GIVING_UP:
                if (a->refusals >= REFUSALS_MAX)
                        fail(a, a->refusal);
                else
                        look_later(a, PAUSE_MIN_MS);
                return;
        case SETTLING:
                a->settled |= answer->outcome == NODE_ANSWERED;
                look_later(a, a->settled ? 0 : LOOK_MS);
                return;
        case LOOKING:
        case FETCHING:
        case DECIDED: return;
        }
}

static void on_timer(void *arg) {
        auto_restore *a = arg;
        switch (a->step) {
        case LOOKING:
                a->step = ASKING;
                node_requests_use(a->node, DEFAULT_DATABASE);
                if (!node_requests_is_ready(a->node) || node_requests_read(a->node, "PRAGMA schema_version") < 0)
                        look_later(a, LOOK_MS);
                return;
        case LOADING: send_piece(a); return;
        case DECIDED:
                a->node = node_requests_free(a->node);
                a->fetch = fetch_thread_free(a->fetch);
                a->o.on_decided(a->o.arg);
                return;
        case ASKING:
        case LISTING:
        case JUMPING:
        case PURGING:
        case CREATING:
        case PUBLISHING:
        case SWITCHING:
        case CONFIGURING:
        case LIMITING:
        case GRANTING:
        case FETCHING:
        case CLEARING:
        case GIVING_UP:
        case SETTLING: return;
        }
}

/* --- life -------------------------------------------------------------------------------- */

rq_err auto_restore_new(const auto_restore_options *options, auto_restore **ret_restore) {
        auto_restore *a = calloc(1, sizeof *a);
        if (a == NULL)
                return RQ_ENOMEM;
        a->o = *options;
        a->fd = -1;
        (void) snprintf(a->path, sizeof a->path, "%s/" FILE_NAME, options->folder);
        (void) unlink(a->path); /* of a run that was killed */
        a->request = (choice_request) { .cluster = options->cluster, .is_automatic = true, .scratch = a->path };
        const node_requests_options node = { .loop = options->loop, .run_dir_fd = options->run_dir_fd,
                                         .role = IPC_BACKUP,
                                         .on_answer = on_answer, .arg = a };
        rq_err r = rq_timer_init(&a->timer, options->loop, on_timer, a);
        if (r >= 0)
                r = node_requests_new(&node, &a->node);
        if (r < 0) {
                (void) auto_restore_free(a);
                return r;
        }
        look_later(a, 0);
        *ret_restore = a;
        return RQ_OK;
}

auto_restore *auto_restore_free(auto_restore *a) {
        if (a == NULL)
                return NULL;
        a->fetch = fetch_thread_free(a->fetch);
        a->node = node_requests_free(a->node);
        load_sender_done(&a->sender);
        drop_file(a);
        if (a->timer.event != NULL)
                rq_timer_done(&a->timer);
        free(a);
        return NULL;
}

json_t *auto_restore_status(const auto_restore *a) {
        RQ_CLEANUP(rq_buf_done) rq_buf source = {0};
        if (object_place_text(a->o.place, a->o.key, &source) < 0)
                return NULL;
        json_t *o = json_pack("{s:s, s:s%, s:b, s:i}", "state", step_names[a->step], "source", source.data, source.size,
                              "decided", a->step == DECIDED, "failures", (int) a->failures);
        if (a->step == FETCHING)
                (void) json_object_set_new(o, "fetched_bytes", json_integer((json_int_t) atomic_load(&a->came)));
        if (a->step == LOADING) {
                (void) json_object_set_new(o, "loaded_bytes", json_integer((json_int_t) a->sender.sent));
                (void) json_object_set_new(o, "database_bytes", json_integer((json_int_t) a->sender.bytes));
        }
        if (a->step == DECIDED)
                (void) json_object_set_new(o, "outcome", json_string(a->outcome));
        if (a->loaded) {
                char when[UTC_TEXT_BYTES];
                (void) json_object_set_new(o, "cluster", json_string(full_backup_cluster(&a->fetched.meta)));
                (void) json_object_set_new(o, "backup_time", json_string(backup_time(a, when)));
        }
        if (a->warning[0] != '\0')
                (void) json_object_set_new(o, "warning", json_string(a->warning));
        const char *silence = object_place_silence(a->o.place);
        if (silence[0] != '\0' || a->problem[0] != '\0')
                (void) json_object_set_new(o, "last_error", json_string(silence[0] != '\0' ? silence : a->problem));
        return o;
}
