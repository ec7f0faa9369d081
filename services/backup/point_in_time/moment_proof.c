#include "point_in_time/moment_proof.h"

#include <limits.h>
#include <stdio.h>
#include <sys/statvfs.h>

#include "base/cleanup.h"
#include "chain/chain_look.h"
#include "node/folder_maker.h"

enum { SPARED_PART = 10 }; /* of the disk is left to the node */

/* The copy is packed, and its log may be as large: twice its size is what it mostly takes. */
static rq_err look_at_disk(const chain_source *source, const char *chain, const char *scratch, rq_buf *problem) {
        char folder[PATH_MAX];
        struct statvfs fs;
        chain_end end;
        const rq_err r = chain_look_base(source, chain, &end, problem);
        if (r < 0)
                return r;
        (void) snprintf(folder, sizeof folder, "%.*s", (int) (strrchr(scratch, '/') - scratch), scratch);
        if (statvfs(folder, &fs) != 0 || fs.f_blocks == 0) /* it has no limit of its own */
                return RQ_OK;
        const uint64_t wanted = 2 * end.base.bytes + (uint64_t) fs.f_blocks * fs.f_frsize / SPARED_PART;
        const uint64_t free_bytes = (uint64_t) fs.f_bavail * fs.f_frsize;
        if (free_bytes >= wanted)
                return RQ_OK;
        return rq_buf_printf(problem, "not enough free space in %s for a test restore: %llu MiB are free, %llu MiB are "
                             "needed", folder,
                             (unsigned long long) (free_bytes >> 20), (unsigned long long) (wanted >> 20) + 1) < 0
                       ? RQ_ENOMEM : RQ_ENOSPC;
}

rq_err moment_prove(const chain_source *source, const char *chain, const char *scratch,
                    const atomic_bool *stop, moment_found *ret_found, rq_buf *problem) {
        const moment_target latest = { .kind = MOMENT_LATEST, .cluster = chain,
                                       .check = { .verifies = true, .stop = stop } };
        rq_err r = look_at_disk(source, chain, scratch, problem);
        if (r < 0)
                return r;
        folder_maker_remove(scratch); /* of one that was killed */
        r = moment_restore(source->store, source->key, source->key_file, &latest, scratch, ret_found, problem);
        folder_maker_remove(scratch);
        return r;
}
