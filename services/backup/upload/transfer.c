#include "upload/transfer.h"

#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "full/archive_file.h"
#include "full/kept.h"
#include "full/seal.h"
#include "full/stamped.h"
#include "gzip/gzip.h"
#include "location/inventory.h"
#include "objects/object_store.h"
#include "objects/sealed.h"
#include "upload/byte_pipe.h"

enum { PACKED_BYTES_MAX = 256 * 1024 }; /* of a piece that goes to the store */

struct transfer {
        const backup_config *config;
        rq_wake *wake;
        byte_pipe pipe;
        atomic_uint_fast64_t taken, sent;

        pthread_t thread;
        pthread_mutex_t lock;
        pthread_cond_t asked;
        bool has_job, ended, cancelled, quit; /* ended: and the result wasn't taken */
        transfer_job job;
        object_store *store, *source; /* of the job under way, for who cancels it */
        transfer_result result;

        /* The worker's own: */
        transfer_result looked; /* what it has found last */
        json_t *known;          /* its cache (inventory.h) */
        struct { uint32_t timeline; uint64_t id; } newest; /* of this cluster's backups, as far as it knows */
        char uploaded[TRANSFER_NAME_BYTES];                /* the name of its last upload */
};

/* --- on the worker's thread: what is there ---------------------------------------- */

static rq_err look_at(const transfer *t, object_store *store, const char *name, transfer_result *result,
                      rq_buf *problem) {
        object_meta meta = {0};
        const rq_err r = object_head(store, name, &meta, problem);
        if (r < 0)
                return r;
        result->has_id = meta.has_id;
        result->id = meta.id;
        result->timeline = meta.timeline;
        memcpy(result->owner, meta.owner, sizeof result->owner);
        if (meta.owner[0] == '\0')
                result->is_others = !meta.has_id; /* ours has one: somebody has put it there by hand */
        else
                result->is_others = t->job.cluster[0] != '\0' && strcmp(meta.owner, t->job.cluster) != 0;
        result->modified_wall_us = object_modified_us(&meta);
        (void) snprintf(result->name, sizeof result->name, "%s", name);
        return RQ_OK;
}

static void note_own(transfer *t, const char *owner, uint32_t timeline, uint64_t id) {
        if (owner[0] != '\0' && strcmp(owner, t->job.cluster) == 0 &&
            (timeline != t->newest.timeline ? timeline > t->newest.timeline : id > t->newest.id)) {
                t->newest.timeline = timeline;
                t->newest.id = id;
        }
}

static rq_err look_at_stamped(transfer *t, object_store *store, transfer_result *result, rq_buf *problem) {
        RQ_CLEANUP(inventory_done) inventory v = { .known = t->known };
        const rq_err r =
                inventory_read_stamped(&v, &(fetch_source) { .store = store, .key = t->config->target.key }, problem);
        if (r < 0 || v.full_count == 0)
                return r < 0 ? r : RQ_ENOENT;
        for (const full_backup *f = v.fulls; f < v.fulls + v.full_count; f++)
                note_own(t, f->meta.owner, f->meta.timeline, f->meta.id);
        return look_at(t, store, v.fulls[v.full_count - 1].key, result, problem);
}

static rq_err look(transfer *t, object_store *store, transfer_result *result, rq_buf *problem) {
        const rq_err r = t->config->timestamp ? look_at_stamped(t, store, result, problem)
                                              : look_at(t, store, t->config->target.key, result, problem);
        if (r >= 0)
                note_own(t, result->owner, result->timeline, result->id);
        return r;
}

/* --- on the worker's thread: an upload --------------------------------------------- */

typedef struct sending {
        transfer *t;
        sealed_put *put;
        rq_buf *problem;
} sending;

static rq_err send_piece(const sending *s, rq_bytes piece) {
        const rq_err r = piece.size > 0 ? sealed_put_piece(s->put, piece, s->problem) : RQ_OK;
        atomic_store(&s->t->sent, sealed_put_bytes(s->put));
        return r;
}

static rq_err send_packed(const sending *s, gzip *g, rq_bytes in, bool last, rq_buf *packed) {
        bool done = false;
        rq_err r = RQ_OK;
        do {
                packed->size = 0;
                r = gzip_run(g, &in, last, packed, PACKED_BYTES_MAX, &done);
                if (r >= 0)
                        r = send_piece(s, rq_buf_bytes(packed));
        } while (r >= 0 && (in.size > 0 || (last && !done)));
        return r;
}

static void gzip_freep(gzip **g) { *g = gzip_free(*g); }
static void digest_freep(content_digest **d) { *d = content_digest_free(*d); }
static void piece_freep(pipe_piece **piece) { free(*piece); }

/* Computes the digest of the content, by which the backup is proven later. A packed backup carries it. */
static rq_err end_all(const sending *s, content_digest *content, uint8_t *digest, rq_buf *packed) {
        if (content != NULL)
                content_digest_end(content, digest);
        packed->size = 0;
        const rq_err r = s->t->config->no_compress ? RQ_OK : seal_append(digest, packed);
        return r < 0 ? r : send_piece(s, rq_buf_bytes(packed));
}

static rq_err send_all(const sending *s, uint8_t *digest) {
        transfer *t = s->t;
        RQ_CLEANUP(rq_buf_done) rq_buf packed = {0};
        RQ_CLEANUP(gzip_freep) gzip *g = NULL;
        /* Nobody asks for the one of a backup that is neither packed nor to be proven. */
        const bool noted = !t->config->no_compress || t->config->verify;
        RQ_CLEANUP(digest_freep) content_digest *content = noted ? content_digest_new() : NULL;
        rq_err r = t->config->no_compress ? RQ_OK : gzip_new(GZIP_DEFLATE, &g);
        if (noted && content == NULL)
                r = RQ_ENOMEM;
        for (bool last = false; r >= 0 && !last;) {
                RQ_CLEANUP(piece_freep) pipe_piece *piece = NULL;
                r = byte_pipe_take(&t->pipe, &piece);
                if (r < 0)
                        break;
                const rq_bytes bytes = piece != NULL ? piece->bytes : (rq_bytes) {0};
                last = piece == NULL;
                if (noted)
                        content_digest_add(content, bytes);
                r = g != NULL ? send_packed(s, g, bytes, last, &packed) : send_piece(s, bytes);
                (void) atomic_fetch_add(&t->taken, bytes.size);
                rq_wake_signal(t->wake);
        }
        return r < 0 ? r : end_all(s, content, digest, &packed);
}

/* An object_store that was cancelled stays so: each job has its own. False: the job is cancelled already. */
static bool use_store(transfer *t, object_store **place, object_store *store) {
        (void) pthread_mutex_lock(&t->lock);
        *place = store;
        const bool go_on = !t->cancelled;
        (void) pthread_mutex_unlock(&t->lock);
        return go_on;
}

/* One that doesn't say whose it is can only be told by its id. */
static bool has_others(const transfer *t, const transfer_result *found) {
        return found->err >= 0 && (found->is_others || (found->owner[0] == '\0' && found->has_id &&
                                                        found->id > t->job.index));
}

static rq_err copy_aside(transfer *t, object_store *store, const char *name, const char *kept, rq_buf *problem) {
        object_store *source = NULL;
        rq_err r = object_store_open(&t->config->target.place, &source, problem);
        if (r >= 0)
                r = use_store(t, &t->source, source) ? kept_copy(source, store, name, kept, problem) : RQ_ECANCELED;
        (void) use_store(t, &t->source, NULL);
        (void) object_store_free(source);
        return r;
}

/* This cluster may be a new one, begun empty after the loss of the one whose only good backup this is. */
static rq_err keep_others(transfer *t, object_store *store, const transfer_result *found, transfer_result *result,
                          rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0}, why = {0};
        if (!has_others(t, found))
                return RQ_OK;
        rq_err r = kept_name(t->config->target.key, found->name, found->modified_wall_us, &name);
        if (r >= 0)
                r = copy_aside(t, store, found->name, (const char *) name.data, &why);
        if (r >= 0)
                (void) snprintf(result->kept, sizeof result->kept, "%s", (const char *) name.data);
        if (r >= 0 || r == RQ_ECANCELED || t->job.forced)
                return r == RQ_ECANCELED ? r : RQ_OK;
        return rq_buf_printf(problem,
                             "%s is a backup of another cluster, and can't be kept as %s: %.*s. To replace it anyway, "
                             "run rqd backup-now",
                             found->name, name.size > 0 ? (const char *) name.data : "another object",
                             why.size > 0 ? (int) why.size : 64,
                             why.size > 0 ? (const char *) why.data : rq_err_text(r)) < 0 ? RQ_ENOMEM : r;
}

/* A clock that was set back, or that starts at the same date with each boot, repeats names. Only the last upload of
 * this process may be replaced, by another one within the same second. */
static rq_err choose_stamp(const transfer *t, object_store *store, rq_buf *name) {
        for (uint64_t wall_us = rq_clock_wall_us();; wall_us += 1000000) {
                RQ_CLEANUP(rq_buf_done) rq_buf ignored = {0};
                name->size = 0;
                const rq_err r = stamped_name(t->config->target.key, wall_us, name);
                if (r < 0 || t->looked.err < 0 || strcmp((const char *) name->data, t->uploaded) == 0 ||
                    object_head(store, (const char *) name->data, &(object_meta) {0}, &ignored) < 0)
                        return r;
        }
}

/* Both choose the object's name, and keep another cluster's backup that it would replace. */
static rq_err prepare_complete(transfer *t, object_store *store, rq_buf *name, transfer_result *result,
                               rq_buf *problem) {
        if (t->config->timestamp)
                return choose_stamp(t, store, name);
        const rq_err r = keep_others(t, store, &t->looked, result, problem);
        return r < 0 ? r : rq_buf_printf(name, "%s", t->config->target.key);
}

static rq_err prepare_partial(transfer *t, object_store *store, rq_buf *name, transfer_result *result,
                              rq_buf *problem) {
        transfer_result found = {0};
        rq_err r = rq_buf_printf(name, "%s" PARTIAL_BACKUP_SUFFIX, t->config->target.key);
        if (r >= 0)
                r = look_at(t, store, (const char *) name->data, &found, problem);
        if (r != RQ_ENOENT && r != RQ_EACCES) /* credentials may allow only uploads */
                return r < 0 ? r : keep_others(t, store, &found, result, problem);
        problem->size = 0;
        return RQ_OK;
}

static void put_freep(sealed_put **put) { *put = sealed_put_free(*put); }

/* A new backup must sort last, even if the cluster's log was rolled back. */
static uint32_t next_timeline(const transfer *t) { return t->newest.timeline + (t->job.id < t->newest.id); }

static rq_err begin_put(const transfer *t, object_store *store, const char *name, sealed_put **ret_put,
                        rq_buf *problem) {
        const char *key_file = t->config->target.encryption_key_file;
        object_meta meta = { .has_id = true, .id = t->job.id, .timeline = next_timeline(t), .size = t->job.bytes,
                             .keys = t->job.keys };
        encryption_key key;
        memcpy(meta.owner, t->job.cluster, sizeof meta.owner);
        rq_err r = key_file != NULL ? encryption_key_read(key_file, &key, problem) : RQ_OK;
        if (r >= 0)
                r = sealed_put_begin(store, key_file != NULL ? &key : NULL, name, &meta, ret_put, problem);
        explicit_bzero(&key, sizeof key);
        return r;
}

static rq_err upload(transfer *t, object_store *store, transfer_result *result, rq_buf *problem) {
        RQ_CLEANUP(rq_buf_done) rq_buf name = {0};
        RQ_CLEANUP(put_freep) sealed_put *put = NULL;
        rq_err r = t->job.is_partial ? prepare_partial(t, store, &name, result, problem)
                                     : prepare_complete(t, store, &name, result, problem);
        if (r >= 0)
                r = begin_put(t, store, (const char *) name.data, &put, problem);
        if (r >= 0)
                r = send_all(&(sending) { .t = t, .put = put, .problem = problem }, result->digest);
        if (r >= 0)
                r = sealed_put_finish(put, problem);
        if (r < 0)
                return r;
        (void) snprintf(result->name, sizeof result->name, "%s", (const char *) name.data);
        memcpy(t->uploaded, result->name, sizeof t->uploaded);
        note_own(t, t->job.cluster, next_timeline(t), t->job.id);
        result->has_id = true;
        result->id = t->job.id;
        result->bytes = sealed_put_bytes(put);
        return RQ_OK;
}

/* --- the worker's thread ------------------------------------------------------------- */

static void run(transfer *t, transfer_result *result) {
        RQ_CLEANUP(rq_buf_done) rq_buf problem = {0};
        object_store *store = NULL;
        rq_err r = object_store_open(&t->config->target.place, &store, &problem);
        if (r >= 0 && !use_store(t, &t->store, store))
                r = RQ_ECANCELED;
        if (r >= 0)
                r = result->kind == TRANSFER_LOOK ? look(t, store, result, &problem)
                                                  : upload(t, store, result, &problem);
        (void) use_store(t, &t->store, NULL);
        (void) object_store_free(store);
        result->err = r;
        if (r < 0)
                (void) snprintf(result->problem, sizeof result->problem, "%.*s",
                                problem.size > 0 ? (int) problem.size : 64,
                                problem.size > 0 ? (const char *) problem.data : rq_err_text(r));
}

static void *work(void *arg) {
        transfer *t = arg;
        (void) pthread_mutex_lock(&t->lock);
        for (;;) {
                while (!t->has_job && !t->quit)
                        (void) pthread_cond_wait(&t->asked, &t->lock);
                if (t->quit)
                        break;
                transfer_result result = { .kind = t->job.kind };
                (void) pthread_mutex_unlock(&t->lock);
                run(t, &result);
                if (result.kind == TRANSFER_LOOK)
                        t->looked = result;
                (void) pthread_mutex_lock(&t->lock);
                t->result = result;
                t->has_job = false;
                t->ended = true;
                rq_wake_signal(t->wake);
        }
        (void) pthread_mutex_unlock(&t->lock);
        return NULL;
}

/* --- the loop's thread ----------------------------------------------------------------- */

rq_err transfer_new(const backup_config *config, rq_wake *wake, transfer **ret_transfer) {
        transfer *t = calloc(1, sizeof *t);
        if (t == NULL)
                return RQ_ENOMEM;
        t->config = config;
        t->wake = wake;
        t->known = json_object(); /* without memory, nothing is cached */
        byte_pipe_init(&t->pipe);
        (void) pthread_mutex_init(&t->lock, NULL);
        (void) pthread_cond_init(&t->asked, NULL);
        if (pthread_create(&t->thread, NULL, work, t) != 0) {
                byte_pipe_done(&t->pipe);
                json_decref(t->known);
                free(t);
                return RQ_ENOMEM;
        }
        *ret_transfer = t;
        return RQ_OK;
}

transfer *transfer_free(transfer *t) {
        if (t == NULL)
                return NULL;
        transfer_cancel(t);
        (void) pthread_mutex_lock(&t->lock);
        t->quit = true;
        (void) pthread_cond_signal(&t->asked);
        (void) pthread_mutex_unlock(&t->lock);
        (void) pthread_join(t->thread, NULL);
        byte_pipe_done(&t->pipe);
        (void) pthread_cond_destroy(&t->asked);
        (void) pthread_mutex_destroy(&t->lock);
        json_decref(t->known);
        free(t);
        return NULL;
}

void transfer_prepare(transfer *t) {
        byte_pipe_begin(&t->pipe);
        atomic_store(&t->taken, 0);
        atomic_store(&t->sent, 0);
}

rq_err transfer_feed(transfer *t, rq_bytes bytes) { return byte_pipe_put(&t->pipe, bytes); }
void transfer_feed_end(transfer *t, rq_err end) { byte_pipe_end(&t->pipe, end); }

void transfer_begin(transfer *t, const transfer_job *job) {
        (void) pthread_mutex_lock(&t->lock);
        t->job = *job;
        t->has_job = true;
        t->ended = t->cancelled = false;
        (void) pthread_cond_signal(&t->asked);
        (void) pthread_mutex_unlock(&t->lock);
}

void transfer_cancel(transfer *t) {
        byte_pipe_end(&t->pipe, RQ_ECANCELED);
        (void) pthread_mutex_lock(&t->lock);
        t->cancelled = true;
        if (t->store != NULL)
                object_store_cancel(t->store);
        if (t->source != NULL)
                object_store_cancel(t->source);
        (void) pthread_mutex_unlock(&t->lock);
}

bool transfer_ended(transfer *t, transfer_result *ret_result) {
        (void) pthread_mutex_lock(&t->lock);
        const bool ended = t->ended;
        if (ended)
                *ret_result = t->result;
        t->ended = false;
        (void) pthread_mutex_unlock(&t->lock);
        return ended;
}

uint64_t transfer_taken(transfer *t) { return atomic_exchange(&t->taken, 0); }
uint64_t transfer_sent(const transfer *t) { return atomic_load(&t->sent); }
