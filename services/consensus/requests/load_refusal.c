#include "requests/load_refusal.h"

#include <inttypes.h>
#include <stdio.h>

#include "base/clock.h"
#include "database_record.h"
#include "log/log.h"

enum { TEXT_BYTES = 256, NODE_SHOWN = 64 };
#define PATIENCE_US (UINT64_C(5) * 1000 * 1000)

static void propose(node_context *node, uint64_t database, uint64_t group, const char *why) {
        char body[LOAD_CHUNK_HEADER_BYTES + TEXT_BYTES], *text = body + LOAD_CHUNK_HEADER_BYTES;
        load_chunk_encode((uint8_t *) body, &(const load_chunk) { .group = group });
        const int size = snprintf(text, TEXT_BYTES, "%s", why);
        const driver_proposal proposal = { .kind = RECORD_ABORT_GROUP,
                                           /* No gateway waits for it. */
                                           .deadline_us = rq_clock_mono_us() + PATIENCE_US };
        const rq_bytes record = rq_bytes_of(body, LOAD_CHUNK_HEADER_BYTES + (size_t) size);
        if (node_propose(node, database, &proposal, record) >= 0)
                rq_log_warning("Aborting a load: %s", text);
}

void load_refusal_for_space(node_context *node, uint64_t database, uint64_t group, uint32_t needed_mib,
                            uint32_t free_mib) {
        char why[TEXT_BYTES];
        (void) snprintf(why, sizeof why,
                        "it needs %" PRIu32 " MiB of disk on node %.*s, where %" PRIu32 " MiB are free",
                        needed_mib, NODE_SHOWN, node->identity.node_id, free_mib);
        propose(node, database, group, why);
}

void load_refusal_for_silence(node_context *node, uint64_t database, uint64_t group, load_silence cause) {
        if (cause == SILENCE_DELAYS_SNAPSHOT)
                propose(node, database, group,
                        "no data arrived for 15 s while a node was waiting for a snapshot: try "
                        "again");
        else if (node_leads(node)) /* a follower may only be cut off from it */
                propose(node, database, group,
                        cause == SILENCE_DELAYS_LOAD ? "no data arrived for 15 s, and another load began: try again"
                                                     : "no data arrived for 10 minutes: try again");
}
