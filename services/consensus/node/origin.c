#include "node/origin.h"

#include "core/outcomes.h"
#include "io/origin_file.h"

void origin_load(consensus *c) {
        const rq_err r = origin_file_load(c->o.io, c->o.dir_fd, &c->origin);
        if (r >= 0)
                return;
        c->origin = ORIGIN_UNKNOWN;
        rq_log_warning("Cannot read %s/" ORIGIN_FILE_NAME ": %s. The database counts as an unverified copy until it "
                       "has been compared with the other nodes", c->o.dir_path, rq_err_text(r));
}

rq_err origin_set(consensus *c, uint32_t origin) {
        if (origin == c->origin)
                return RQ_OK;
        const rq_err r = origin_file_store(c->o.io, c->o.dir_fd, origin);
        if (r < 0)
                return rq_log_error(r, "Cannot write %s/" ORIGIN_FILE_NAME, c->o.dir_path);
        c->origin = origin;
        return RQ_OK;
}

uint32_t origin_of_copy(const consensus *c) {
        return c->origin != ORIGIN_NONE ? c->origin : outcomes_origin_of(c->identity.node_id);
}

const char *origin_name(const consensus *c, uint32_t origin) {
        const membership *m = driver_membership(c->driver, NULL);
        for (uint32_t i = 0; m != NULL && i < m->count; i++)
                if (outcomes_origin_of(m->members[i].node_id) == origin)
                        return m->members[i].node_id;
        return NULL;
}
