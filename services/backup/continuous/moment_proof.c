#include "continuous/moment_proof.h"

#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "base/cleanup.h"
#include "base/clock.h"
#include "continuous/chain_look.h"
#include "continuous/folder_maker.h"
#include "restore/database_check.h"

enum { SPARED_PART = 10 }; /* of the disk is left to the node */

/* The copy is packed, and its log may be as large: twice its size is what it mostly takes. */
static rq_err look_at_disk(object_store *store, const char *key, const char *chain, const char *scratch,
                           rq_buf *problem) {
        char folder[PATH_MAX];
        struct statvfs fs;
        chain_end end;
        const rq_err r = chain_look(store, key, chain, rq_clock_wall_us(), &end, problem);
        if (r < 0)
                return r;
        (void) snprintf(folder, sizeof folder, "%.*s", (int) (strrchr(scratch, '/') - scratch), scratch);
        if (statvfs(folder, &fs) != 0 || fs.f_blocks == 0) /* it has no limit of its own */
                return RQ_OK;
        const uint64_t wanted = 2 * end.base_bytes + (uint64_t) fs.f_blocks * fs.f_frsize / SPARED_PART;
        const uint64_t free_bytes = (uint64_t) fs.f_bavail * fs.f_frsize;
        if (free_bytes >= wanted)
                return RQ_OK;
        return rq_buf_printf(problem, "%s has too little room to try it: %llu MiB are free, %llu are needed", folder,
                             (unsigned long long) (free_bytes >> 20), (unsigned long long) (wanted >> 20) + 1) < 0
                       ? RQ_ENOMEM : RQ_ENOSPC;
}

static rq_err check_named(const char *scratch, const atomic_bool *stop, rq_buf *problem) {
        char path[PATH_MAX];
        database_facts facts;
        rq_err r = RQ_OK;
        (void) snprintf(path, sizeof path, "%s/store/databases", scratch);
        DIR *directory = opendir(path);
        if (directory == NULL)
                return errno == ENOENT ? RQ_OK : rq_err_from_errno(errno);
        for (const struct dirent *entry; r >= 0 && (entry = readdir(directory)) != NULL;) {
                if (entry->d_name[0] == '.')
                        continue;
                (void) snprintf(path, sizeof path, "%s/store/databases/%s/db.sqlite", scratch, entry->d_name);
                r = database_check(path, stop, &facts, problem);
                if (r < 0)
                        (void) rq_buf_printf(problem, " (in the database with the id %s)", entry->d_name);
        }
        (void) closedir(directory);
        return r;
}

rq_err moment_prove(const chain_source *source, const char *chain, const char *scratch,
                    const atomic_bool *stop, moment_found *ret_found, rq_buf *problem) {
        const moment_target latest = { .kind = MOMENT_LATEST, .cluster = chain };
        char database[PATH_MAX];
        database_facts facts;
        rq_err r = look_at_disk(source->store, source->key, chain, scratch, problem);
        if (r < 0)
                return r;
        (void) snprintf(database, sizeof database, "%s/store/db.sqlite", scratch);
        folder_maker_remove(scratch); /* of one that was killed */
        r = moment_restore(source->store, source->key, source->key_file, &latest, scratch, ret_found, problem);
        if (r >= 0)
                r = database_check(database, stop, &facts, problem);
        if (r >= 0)
                r = check_named(scratch, stop, problem);
        folder_maker_remove(scratch);
        return r;
}
