/* The frames that the store sends, each with one call. If a link takes no more because its peer
 * doesn't read, it is closed. So these calls report no errors: the caller could do nothing about
 * them. */
#ifndef RQ_STORE_MESSAGES_H
#define RQ_STORE_MESSAGES_H

#include "compare/profile.h"
#include "consensus.pb-c.h"
#include "core/store_state.h"
#include "ipc/ipc_link.h"
#include "load/load_room.h"
#include "mark_table.h"
#include "registry/registry.h"
#include "result.h"

void send_result(ipc_link *link, uint64_t request_id, const result_header *header, rq_bytes json);

/* Gives room for size bytes of JSON. The caller writes them there and then calls
 * send_result_written(). False: the link is closed or closing. */
typedef struct result_space {
        uint8_t *json;
        size_t body_bytes;
} result_space;
bool send_result_space(ipc_link *link, const result_header *header, size_t size, result_space *ret_space);
void send_result_written(ipc_link *link, uint64_t request_id, const result_space *space, size_t size);

void send_failed(ipc_link *link, uint64_t request_id, Rq__RequestFailed__Outcome outcome,
                 Rq__RequestFailed__Reason reason, uint64_t index, const char *text);
void send_fetch(ipc_link *link, const store_state *state, uint64_t checkpoint_index, uint64_t wanted_index, bool out,
                const execution_profile *profile, uint64_t forgotten_us);

void send_stuck(ipc_link *link, uint64_t index, Rq__Stuck__Why why);
void send_horizon_request(ipc_link *link, uint64_t token, uint64_t number);
void send_visible(ipc_link *link, uint64_t token, uint64_t bound, uint64_t reached);

enum { APPLIED_MARKS_MAX = 64 };
typedef struct applied_report {
        const store_state *state;       /* of the default database */
        uint64_t checkpoint_index, forgotten_us, purged_index;
        const steady_clock *clock;
        bool disk_full, wants_snapshot, repair_is_stuck;
        const load_shortage *shortage;
        silent_load silent;
        const execution_profile *profile;
        const registry_summary *routed; /* of all databases; NULL: there is only the default one */
        uint64_t taken_index;           /* with routed */
} applied_report;
void send_applied(ipc_link *link, const applied_report *report, const database_mark *marks, size_t mark_count);

#endif
