#include "registry/set_source.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "disk/catalog_file.h"

enum { PROBLEM_BYTES = 200 };

struct set_source {
        set_source_options options;
        uint64_t asked_index; /* of the checkpoint that it has asked for, plus one; 0: none */
        bool has_begun;       /* with the first part */
        database_catalog catalog;
        size_t sent_entries;  /* of the catalog */
        uint64_t last_number; /* of the last image */
        uint64_t highest_index; /* of all images so far */

        bool is_open;
        set_part part;
        catalog_entry entry;  /* of the database in use */
        database_use use;
        image_pump *pump;
        rq_buf encoded;       /* the catalog, while it is the part */
        uint64_t next, until; /* within that */
        char problem[PROBLEM_BYTES];
};

static rq_err fail(set_source *s, rq_err r, const char *why) {
        if (s->problem[0] != '\0')
                return r;
        if (s->entry.number != DEFAULT_DATABASE)
                (void) snprintf(s->problem, sizeof s->problem, "database \"%s\" (%" PRIu64 "): %.90s", s->entry.name,
                                s->entry.number, why);
        else
                (void) snprintf(s->problem, sizeof s->problem, "%s", why);
        return r;
}

static void end_part(set_source *s) {
        s->pump = image_pump_free(s->pump);
        registry_release(&s->use);
        s->is_open = false;
}

static void on_use(database_use *use, use_event event) {
        set_source *s = RQ_LIST_ENTRY(use, set_source, use);
        if (event == USE_FAILED || registry_must_leave(use)) {
                (void) fail(s, RQ_ECANCELED, event == USE_FAILED ? "it cannot be used" : "the database was replaced");
                end_part(s);
        }
        if (!s->is_open)
                rq_wake_signal(s->options.wake);
}

/* least_index: an older image is from before a replacement of the file. */
static rq_err open_image(set_source *s, const database *d, uint64_t number, uint64_t least_index) {
        image *opened;
        rq_err r = image_open(files_images(d->files), s->options.side_bytes_max, &opened);
        if (r < 0)
                return r;
        const image_facts facts = *image_facts_of(opened);
        if (facts.id.index < least_index) {
                (void) image_close(opened);
                return RQ_EAGAIN;
        }
        r = image_pump_new(opened, s->options.wake, &s->pump);
        if (r < 0)
                return r;
        s->part = (set_part) { .database = number, .bytes = facts.bytes, .image = facts };
        s->last_number = number;
        if (s->highest_index < facts.id.index)
                s->highest_index = facts.id.index;
        return RQ_OK;
}

static rq_err open_used(set_source *s, uint64_t least_index) {
        const database *d = registry_enter(&s->use);
        const rq_err r = d != NULL ? open_image(s, d, s->entry.number, least_index) : RQ_EAGAIN;
        if (r < 0 && d != NULL)
                registry_leave(&s->use);
        return r;
}

/* A catalog from before a purge is of no use if this node has already given up that database's files. */
static rq_err begin(set_source *s) {
        const set_source_options *o = &s->options;
        const database_catalog *durable = router_durable_catalog(o->router);
        const uint64_t floor = router_floor_index(o->router), routed = router_catalog(o->router)->index;
        uint64_t least;
        rq_err r = registry_discarded_index(router_registry(o->router), &least);
        if (r < 0)
                return r;
        least = least > o->min_index ? least : o->min_index;
        if (floor < least || floor < durable->index || floor == 0) {
                if (s->asked_index <= least && routed >= least) {
                        router_checkpoint(o->router); /* once: under writes, a target that moves is never reached */
                        s->asked_index = routed + 1;
                }
                registry_checkpoint(router_registry(o->router), durable->index);
                return RQ_EAGAIN;
        }
        catalog_done(&s->catalog);
        r = catalog_copy(durable, &s->catalog);
        if (r >= 0 && s->use.slot == NULL)
                r = registry_use(router_registry(o->router), DEFAULT_DATABASE, &s->use);
        if (r >= 0)
                r = open_used(s, floor);
        if (r < 0)
                return r;
        s->has_begun = true;
        router_keep_directories(o->router, true);
        return RQ_OK;
}

/* Above the floor, the log makes every database again, except a fork whose source's image has passed it. Such a fork
 * has a directory by then, but the current catalog may have lost it, or may not have reached it after a restart. */
static rq_err find_late_fork(set_source *s, catalog_entry *ret_entry) {
        const router *r = s->options.router;
        uint64_t number = s->last_number > s->catalog.index ? s->last_number : s->catalog.index;
        const rq_err e = database_directory_next_fork(registry_directory_fd(router_registry(r)), router_catalog(r),
                                                      number, &number);
        if (e < 0)
                return e;
        if (number > s->highest_index)
                return RQ_ENOENT;
        const catalog_entry *known = catalog_find(router_catalog(r), number);
        *ret_entry = known != NULL ? *known : (catalog_entry) { .number = number, .is_fork = true };
        return RQ_OK;
}

/* RQ_ENOENT: there is no other one. */
static rq_err use_next_database(set_source *s) {
        rq_err r = RQ_OK;
        if (s->sent_entries < s->catalog.count)
                s->entry = s->catalog.entries[s->sent_entries++];
        else
                r = find_late_fork(s, &s->entry);
        if (r >= 0)
                r = registry_use_entry(router_registry(s->options.router), &s->entry, &s->use);
        return r == RQ_EIO ? fail(s, r, "it cannot be used") : r;
}

static rq_err open_catalog(set_source *s) {
        s->entry = (catalog_entry) {0};
        const rq_err r = catalog_encode(&s->catalog, &s->encoded);
        s->part = (set_part) { .is_catalog = true, .bytes = s->encoded.size };
        return r;
}

static rq_err open_next(set_source *s) {
        if (!s->has_begun)
                return begin(s);
        rq_err r = s->use.slot != NULL ? RQ_OK : use_next_database(s);
        if (r < 0)
                return r == RQ_ENOENT ? open_catalog(s) : r;
        return open_used(s, s->entry.durable_index);
}

rq_err set_source_next(set_source *s) {
        rq_assert(!s->is_open || !s->part.is_catalog);
        if (set_source_problem(s) != NULL)
                return RQ_ECANCELED;
        if (s->is_open)
                end_part(s);
        const rq_err r = open_next(s);
        s->is_open = r >= 0;
        return r >= 0 || r == RQ_EAGAIN ? r : fail(s, r, rq_err_text(r));
}

const set_part *set_source_part(const set_source *s) { return s->is_open ? &s->part : NULL; }
const database_catalog *set_source_catalog(const set_source *s) { return &s->catalog; }

void set_source_read(set_source *s, uint64_t from, uint64_t until, uint64_t released) {
        if (s->pump != NULL) {
                image_pump_read(s->pump, from, until, released);
        } else if (s->is_open) {
                s->next = from != UINT64_MAX ? from : s->next;
                s->until = until;
        }
}

snapshot_chunk *set_source_take(set_source *s) {
        if (s->pump != NULL)
                return image_pump_take(s->pump);
        if (!s->is_open || s->next >= s->until || s->next >= s->encoded.size)
                return NULL;
        const size_t rest = s->encoded.size - s->next, size = rest < SNAPSHOT_CHUNK_BYTES ? rest : SNAPSHOT_CHUNK_BYTES;
        snapshot_chunk *c = snapshot_chunk_of(s->next, rq_bytes_of(s->encoded.data + s->next, size));
        if (c == NULL)
                (void) fail(s, RQ_ENOMEM, rq_err_text(RQ_ENOMEM));
        s->next += size;
        return c;
}

const char *set_source_problem(set_source *s) {
        const char *of_image = s->pump != NULL ? image_pump_problem(s->pump) : NULL;
        if (of_image != NULL)
                (void) fail(s, RQ_ECANCELED, of_image);
        return s->problem[0] != '\0' ? s->problem : NULL;
}

rq_err set_source_new(const set_source_options *options, set_source **ret_source) {
        set_source *s = calloc(1, sizeof *s);
        if (s == NULL)
                return RQ_ENOMEM;
        s->options = *options;
        s->use.on_event = on_use;
        *ret_source = s;
        return RQ_OK;
}

set_source *set_source_free(set_source *s) {
        if (s == NULL)
                return NULL;
        end_part(s);
        if (s->has_begun)
                router_keep_directories(s->options.router, false);
        catalog_done(&s->catalog);
        rq_buf_done(&s->encoded);
        free(s);
        return NULL;
}
