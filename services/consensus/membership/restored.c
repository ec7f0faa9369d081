#include "membership/restored.h"

#include <stdio.h>

#include "base/checksum.h"
#include "base/cleanup.h"
#include "core/membership.h"
#include "io/cluster_file.h"
#include "io/hardstate.h"
#include "log/log.h"

rq_err restored_store(const log_io *io, int dir_fd, const rq_uuid *database_id, uint64_t last_index, uint64_t term) {
        uint8_t out[RESTORED_BYTES] = {0};
        rq_put_u32(out, RESTORED_MAGIC);
        rq_put_u16(out + 4, RESTORED_VERSION);
        memcpy(out + 8, database_id->bytes, RQ_UUID_BYTES);
        rq_put_u64(out + 24, last_index);
        rq_put_u64(out + 32, term);
        rq_put_u32(out + RESTORED_BYTES - 4, rq_crc32c(0, out, RESTORED_BYTES - 4));
        return log_io_replace(io, dir_fd, RESTORED_NAME, rq_bytes_of(out, sizeof out));
}

static rq_err load(const log_io *io, int dir_fd, rq_uuid *ret_database_id, hardstate *ret_state) {
        RQ_CLEANUP(rq_buf_done) rq_buf content = {0};
        rq_err r = log_io_load(io, dir_fd, RESTORED_NAME, RESTORED_BYTES, &content);
        if (r < 0)
                return r;
        const uint8_t *in = content.data;
        if (content.size != RESTORED_BYTES || rq_get_u32(in) != RESTORED_MAGIC ||
            rq_get_u32(in + RESTORED_BYTES - 4) != rq_crc32c(0, in, RESTORED_BYTES - 4))
                return RQ_ECORRUPT;
        if (rq_get_u16(in + 4) != RESTORED_VERSION)
                return RQ_EVERSION;
        memcpy(ret_database_id->bytes, in + 8, RQ_UUID_BYTES);
        *ret_state = (hardstate) { .commit = rq_get_u64(in + 24), .term = rq_get_u64(in + 32) };
        return RQ_OK;
}

static rq_err store_members(const log_io *io, int dir_fd, const consensus_config *config, const identity *self,
                            uint64_t index) {
        RQ_CLEANUP(cluster_file_done)
        cluster_file file = { .cluster_id = rq_uuid_random(), .previous_id = self->database_id, .index = index };
        membership alone = { .count = 1, .members[0] = { .disk_uuid = self->disk_uuid, .voter = true } };
        (void) snprintf(alone.members[0].node_id, sizeof alone.members[0].node_id, "%s", self->node_id);
        (void) snprintf(alone.members[0].raft_addr, sizeof alone.members[0].raft_addr, "%s", config->raft_addr);
        rq_err r = membership_encode(&alone, &file.members);
        return r < 0 ? r : cluster_file_store(io, dir_fd, &file);
}

rq_err restored_found(const log_io *io, int dir_fd, const consensus_config *config, identity *ret_identity) {
        identity self = { .disk_uuid = rq_uuid_random() };
        hardstate state;
        rq_err r = load(io, dir_fd, &self.database_id, &state);
        if (r < 0)
                return r;
        (void) snprintf(self.node_id, sizeof self.node_id, "%s", config->node_id);
        r = store_members(io, dir_fd, config, &self, state.commit);
        if (r >= 0)
                r = hardstate_create(io, dir_fd, &self.disk_uuid, &state);
        if (r >= 0)
                r = identity_store(io, dir_fd, &self);
        if (r >= 0) /* it says nothing any more */
                (void) io->unlink(io->arg, dir_fd, RESTORED_NAME);
        if (r >= 0)
                *ret_identity = self;
        return r;
}
