#include "restore/proof.h"

#include <libgen.h>
#include <limits.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "log/log.h"
#include "log/log_fields.h"

bool proof_lacks_space(const object_place *place, const char *scratch, const char *problem) {
        char path[PATH_MAX];
        struct stat own, backups;
        (void) snprintf(path, sizeof path, "%s", scratch);
        const bool is_shared = place->kind == OBJECT_FILE && stat(dirname(path), &own) == 0 &&
                               stat(place->dir, &backups) == 0 && own.st_dev == backups.st_dev;
        rq_log_event(LOG_WARNING, RQ_MSG_BACKUP_UNPROVEN,
                     "Cannot verify the newest backup: %s. %s: free some space, and run rqctl backups now", problem,
                     is_shared ? "Older backups expire anyway, because they are on the node's own disk"
                               : "Retention deletes no backups until one is verified");
        return is_shared;
}

rq_err proof_compare(const fetch_source *source, const fetched *f, const uint8_t *digest, rq_buf *problem) {
        if (digest == NULL || memcmp(digest, f->content.digest, CONTENT_DIGEST_BYTES) == 0)
                return RQ_OK;
        rq_err r = object_place_text(source->place, source->key, problem);
        if (r >= 0)
                r = rq_buf_printf(problem, ": its content is not what was uploaded. Back up again, and find out what "
                                  "modifies objects in that location");
        return r < 0 ? r : RQ_ECORRUPT;
}

rq_err proof_run(const fetch_source *source, const char *scratch, const uint8_t *digest, const atomic_bool *stop,
                 proof *ret_proof, rq_buf *problem) {
        const uint64_t begun_us = rq_clock_mono_us();
        proof p = { .at_ms = (int64_t) (rq_clock_wall_us() / 1000) };
        rq_err r = fetch_database(source, scratch, stop, &p.fetched, problem);
        if (r < 0)
                return r;
        (void) unlink(scratch);
        r = proof_compare(source, &p.fetched, digest, problem);
        if (r < 0)
                return r;
        p.is_proven = digest != NULL || p.fetched.content.sealed;
        p.duration_us = rq_clock_mono_us() - begun_us;
        *ret_proof = p;
        return RQ_OK;
}
