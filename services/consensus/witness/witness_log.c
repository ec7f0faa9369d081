#include "witness/witness_log.h"

size_t witness_log_droppable(struct log_release *l, const log_catalog *catalog, bool disk_is_full) {
        const consensus_config *config = &l->node->o.config;
        const raft *r = node_raft(l->node);
        const bool gives_way = !config->witness_stops || !raft_is_voter(r);
        uint64_t bytes = log_catalog_bytes(catalog);
        size_t count = 0;
        for (; count + 1 < catalog->segment_count; count++) {
                const log_catalog_segment *oldest = &catalog->segments[count];
                const bool needed = oldest->last_index > l->heard;
                /* What stays is still as large as the limit: so a start sees that the log is full. */
                const bool excess = disk_is_full || bytes - oldest->header.file_bytes >= config->witness_bytes;
                if (oldest->last_index > raft_appliable_of(r) || (needed && !(gives_way && excess)))
                        break;
                if (needed)
                        l->given_up = oldest->last_index;
                bytes -= oldest->header.file_bytes;
        }
        l->held_bytes = l->heard >= raft_trail_of(r)->last ? 0 : bytes;
        return count;
}

bool witness_log_is_full(const struct log_release *l) {
        return l->held_bytes >= l->node->o.config.witness_bytes || l->given_up > l->heard;
}
