#include "registry/archive_source.h"

#include <stdio.h>
#include <stdlib.h>

#include "access_archive.h"
#include "access_own.h"
#include "base/cleanup.h"
#include "log/log.h"

_Static_assert(ARCHIVE_DATABASES_MAX == DATABASES_MAX + 1 && ARCHIVE_NAME_BYTES == DATABASE_NAME_BYTES_MAX + 1,
               "an archive holds every catalog");
_Static_assert(ARCHIVE_ACCESS_BYTES_MAX >= 2 * CATALOG_BYTES_MAX, "and its file");

struct archive_source {
        router *router;
        bool skips_failed;
        archive content;
        catalog_entry *entries; /* in the same order */
        size_t position;
        archive_job job;
};

static void add(archive_source *s, const catalog_entry *entry, uint64_t *numbers) {
        archive_database *d = &s->content.databases[s->content.count];
        *d = (archive_database) { .settings = catalog_settings(router_catalog(s->router), entry->number),
                                  .is_namespace = entry->is_namespace };
        memcpy(d->name, entry->name, sizeof d->name);
        numbers[s->content.count] = entry->number;
        s->entries[s->content.count++] = *entry;
}

static rq_err add_all(archive_source *s, bool with_access, uint64_t *numbers) {
        const database_catalog *c = router_catalog(s->router);
        add(s, registry_entry(router_registry(s->router), DEFAULT_DATABASE), numbers);
        for (size_t i = 0; i < c->count; i++)
                if (c->entries[i].state == DATABASE_LIVE)
                        add(s, &c->entries[i], numbers);
        return with_access && access_is_in_use(access_catalog_content(c->access))
                       ? catalog_encode(c, &s->content.access)
                       : RQ_OK;
}

static rq_err add_single(archive_source *s, const char *name, bool with_access, uint64_t *numbers) {
        const database_catalog *c = router_catalog(s->router);
        const catalog_entry *entry = catalog_find_live(c, name);
        if (entry == NULL)
                return RQ_ENOENT;
        add(s, entry, numbers);
        return with_access ? access_encode_own(c, entry, &s->content.access) : RQ_OK;
}

static rq_err begin(archive_source *s, cuts *all, const Rq__Archive *options) {
        const database_catalog *c = router_catalog(s->router);
        const Rq__AccessCatalog *access = access_catalog_content(c->access);
        const bool is_single = options->database[0] != '\0';
        const size_t capacity = is_single ? 1 : c->count + 1;
        RQ_CLEANUP(rq_freep) uint64_t *numbers = calloc(capacity, sizeof *numbers);
        s->entries = calloc(capacity, sizeof *s->entries);
        s->content = (archive) {
                .databases = calloc(capacity, sizeof(archive_database)), .index = c->index, .is_single = is_single,
                .access_enabled = access != NULL && access->enabled,
                .omits_users = access_is_in_use(access) && !options->with_access,
        };
        if (numbers == NULL || s->entries == NULL || s->content.databases == NULL)
                return RQ_ENOMEM;
        const rq_err r = is_single ? add_single(s, options->database, options->with_access, numbers)
                                   : add_all(s, options->with_access, numbers);
        if (r < 0)
                return r;
        const bool is_plain = options->plain_if_alone && !options->skips_failed && !is_single &&
                              s->content.count == 1 && s->content.access.size == 0 && c->default_switches == 0;
        s->job = (archive_job) { .index = c->index, .vacuumed = options->vacuum, .is_plain = is_plain };
        s->skips_failed = options->skips_failed;
        return cut_begin(all, c->index, numbers, s->content.count, options->vacuum, &s->job.cut);
}

rq_err archive_source_new(router *r, cuts *all, const Rq__Archive *options, archive_source **ret_source) {
        archive_source *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->router = r;
        router_keep_directories(r, true);
        const rq_err e = begin(s, all, options);
        *ret_source = e < 0 ? archive_source_free(s) : s;
        return e;
}

archive_source *archive_source_free(archive_source *s) {
        if (s == NULL)
                return NULL;
        (void) cut_end(s->job.cut);
        router_keep_directories(s->router, false);
        archive_done(&s->content);
        free(s->entries);
        free(s);
        return NULL;
}

uint64_t archive_source_index(const archive_source *s) { return s->content.index; }
bool archive_source_is_partial(const archive_source *s) { return archive_first_failed(&s->content) != NULL; }

const catalog_entry *archive_source_entry(const archive_source *s) {
        return s->position < s->content.count ? &s->entries[s->position] : NULL;
}

archive_job *archive_source_job(archive_source *s, const database *d) {
        s->job.state = d->state;
        s->job.member = &s->content.databases[s->position];
        return &s->job;
}

rq_err archive_source_next(archive_source *s, const char *unusable, rq_buf *out) {
        archive_database *d = &s->content.databases[s->position++];
        if (unusable != NULL)
                (void) snprintf(d->error, sizeof d->error, "%s", unusable);
        if (d->error[0] != '\0') {
                rq_log_warning("Cannot back up the database \"%s\": %s", d->name, d->error);
                if (!s->skips_failed)
                        return rq_buf_printf(out, "the database \"%s\" cannot be copied: %s", d->name, d->error)
                                ?: RQ_ECORRUPT;
        }
        const rq_err r = unusable != NULL ? archive_begin_member(d, out) : RQ_OK;
        return r >= 0 && s->position == s->content.count && !s->job.is_plain ? archive_end(&s->content, out) : r;
}
