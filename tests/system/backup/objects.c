/* With this program object_stores.py tries the library of object stores, by the configuration files that users write.
 *
 *     objects FILE put KEY [ID [OWNER[/TIMELINE] [BYTES]]] <content    objects FILE give-up KEY <content
 *     objects FILE get KEY >content    objects FILE head|delete KEY    objects FILE list PREFIX
 *     objects FILE advice ""
 *
 * Parts that are too large for memory wait in TMPDIR. Prints one line of JSON after each object that it tells of; an
 * error goes to stderr, its code is the exit code. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "config/backup_file.h"
#include "objects/encryption.h"

enum { PIECE_BYTES = 100000 };

static rq_buf problem;

static rq_err write_out(void *arg, rq_bytes piece) {
        return fwrite(piece.data, 1, piece.size, arg) == piece.size ? RQ_OK : RQ_EIO;
}

static rq_err print_object(void *arg, const char *key, const object_meta *meta) {
        (void) arg;
        printf("{\"key\": \"%s\", \"size\": %llu, \"modified_ms\": %lld, \"id\": ", key,
               (unsigned long long) meta->size, (long long) meta->modified_ms);
        if (meta->has_id)
                printf("%llu, \"owner\": \"%s\", \"timeline\": %u}\n", (unsigned long long) meta->id, meta->owner,
                       meta->timeline);
        else
                printf("null}\n");
        return RQ_OK;
}

static rq_err to_put(void *arg, rq_bytes piece) { return object_put_piece(arg, piece, &problem); }
static rq_err to_opener(void *arg, rq_bytes piece) { return opener_piece(arg, piece, &problem); }

static rq_err put(object_store *store, const encryption_key *key, const char *name, char **id, bool finish) {
        object_meta meta = { .has_id = id[0] != NULL, .id = id[0] != NULL ? strtoull(id[0], NULL, 10) : 0 };
        static uint8_t piece[PIECE_BYTES];
        if (id[0] != NULL && id[1] != NULL && id[2] != NULL) /* as large it may become, whatever comes */
                meta.size = strtoull(id[2], NULL, 10);
        object_put *upload = NULL;
        sealer *s = NULL;
        if (id[0] != NULL && id[1] != NULL)
                (void) snprintf(meta.owner, sizeof meta.owner, "%.*s", (int) strcspn(id[1], "/"), id[1]);
        if (id[0] != NULL && id[1] != NULL && strchr(id[1], '/') != NULL)
                meta.timeline = (uint32_t) strtoul(strchr(id[1], '/') + 1, NULL, 10);
        rq_err r = object_put_begin(store, name, &meta, &upload, &problem);
        if (r >= 0 && key != NULL)
                r = sealer_open(key, to_put, upload, &s);
        for (size_t n; r >= 0 && (n = fread(piece, 1, sizeof piece, stdin)) > 0; )
                r = s != NULL ? sealer_piece(s, rq_bytes_of(piece, n)) : to_put(upload, rq_bytes_of(piece, n));
        if (r >= 0 && s != NULL)
                r = sealer_finish(s);
        if (r >= 0 && finish)
                r = object_put_finish(upload, &problem);
        (void) sealer_free(s);
        (void) object_put_free(upload);
        return r;
}

static rq_err get(object_store *store, const encryption_key *key, const char *name) {
        opener *o = NULL;
        rq_err r = key != NULL ? opener_open(key, write_out, stdout, &o) : RQ_OK;
        if (r >= 0)
                r = o != NULL ? object_get(store, name, NULL, to_opener, o, &problem)
                              : object_get(store, name, NULL, write_out, stdout, &problem);
        if (r >= 0 && o != NULL)
                r = opener_finish(o, &problem);
        (void) opener_free(o);
        return r;
}

static rq_err print_advice(object_store *store) {
        rq_buf line = {0};
        const rq_err r = object_store_advice(store, &line);
        (void) printf("%.*s", (int) line.size, (const char *) line.data);
        rq_buf_done(&line);
        return r;
}

static rq_err run(object_store *store, const encryption_key *key, const char *verb, const char *name, char **id) {
        object_meta meta;
        if (strcmp(verb, "put") == 0 || strcmp(verb, "give-up") == 0)
                return put(store, key, name, id, verb[0] == 'p');
        if (strcmp(verb, "get") == 0)
                return get(store, key, name);
        if (strcmp(verb, "list") == 0)
                return object_list(store, name, print_object, NULL, &problem);
        if (strcmp(verb, "delete") == 0)
                return object_delete(store, name, &problem);
        if (strcmp(verb, "advice") == 0)
                return print_advice(store);
        const rq_err r = object_head(store, name, &meta, &problem);
        return r < 0 ? r : print_object(NULL, name, &meta);
}

int main(int argc, char **argv) {
        restore_config *config = NULL;
        object_store *store = NULL;
        encryption_key key;
        if (argc < 4)
                return 2;
        rq_err r = restore_config_read("the file", argv[1], &config, &problem);
        if (r >= 0 && config->target.encryption_key_file != NULL)
                r = encryption_key_read(config->target.encryption_key_file, &key, &problem);
        if (r >= 0 && getenv("TMPDIR") != NULL)
                config->target.place.scratch_dir = strdup(getenv("TMPDIR"));
        if (r >= 0)
                r = object_store_open(&config->target.place, &store, &problem);
        if (r >= 0)
                r = run(store, config->target.encryption_key_file != NULL ? &key : NULL, argv[2], argv[3],
                        argv + 4);
        if (r < 0)
                (void) fprintf(stderr, "%s: %s\n", rq_err_text(r), problem.size > 0 ? (const char *) problem.data : "");
        (void) object_store_free(store);
        (void) restore_config_free(config);
        rq_buf_done(&problem);
        return r < 0 ? 1 : 0;
}
