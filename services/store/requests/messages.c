#include "requests/messages.h"

#include <stdio.h>

#include "log/log.h"

enum { BODY_BYTES_MAX = 512, RANGE_BYTES_MAX = 25 };

static bool accepted(ipc_link *link, rq_err r) {
        if (r >= 0)
                return true;
        if (r != RQ_EPIPE)
                (void) rq_log_error(r, "Closing the connection to %s", ipc_role_text(ipc_link_role(link)));
        ipc_link_close(link);
        return false;
}

static void send_body(ipc_link *link, ipc_type type, uint64_t request_id, rq_bytes body) {
        (void) accepted(link, ipc_link_send(link, type, request_id, body, (rq_bytes) {0}));
}

bool send_result_space(ipc_link *link, const result_header *header, size_t size, result_space *ret_space) {
        uint8_t body[RESULT_HEADER_BYTES_MAX], *space;
        size_t body_bytes = result_header_encode(header, body);
        if (!accepted(link, ipc_link_reserve(link, body_bytes, size, &space)))
                return false;
        memcpy(space, body, body_bytes);
        *ret_space = (result_space) { .json = space + body_bytes, .body_bytes = body_bytes };
        return true;
}

void send_result_written(ipc_link *link, uint64_t request_id, const result_space *space, size_t size) {
        ipc_link_commit(link, IPC_RESULT, request_id, space->body_bytes, size);
}

void send_result(ipc_link *link, uint64_t request_id, const result_header *header, rq_bytes json) {
        result_space space;
        if (!send_result_space(link, header, json.size, &space))
                return;
        if (json.size > 0)
                memcpy(space.json, json.data, json.size);
        send_result_written(link, request_id, &space, json.size);
}

void send_failed(ipc_link *link, uint64_t request_id, Rq__RequestFailed__Outcome outcome,
                 Rq__RequestFailed__Reason reason, uint64_t index, const char *text) {
        char shown[BODY_BYTES_MAX - 64];
        uint8_t body[BODY_BYTES_MAX];
        Rq__RequestFailed message = RQ__REQUEST_FAILED__INIT;
        (void) snprintf(shown, sizeof shown, "%s", text);
        message.outcome = outcome;
        message.reason = reason;
        message.index = index;
        message.text = shown;
        size_t size = rq__request_failed__pack(&message, body);
        send_body(link, IPC_REQUEST_FAILED, request_id, rq_bytes_of(body, size));
}

void send_fetch(ipc_link *link, const store_state *state, uint64_t checkpoint_index, uint64_t wanted_index, bool out,
                const execution_profile *profile, uint64_t forgotten_us) {
        uint8_t body[BODY_BYTES_MAX];
        rq_uuid database_id = state->database_id;
        Rq__Fetch message = RQ__FETCH__INIT;
        message.from_index = state->index + 1;
        message.applied_term = state->term;
        message.clock_us = state->clock_us;
        message.checkpoint_index = checkpoint_index;
        message.history = state->history;
        message.forgotten_us = forgotten_us;
        message.wanted_index = wanted_index;
        message.out = out;
        message.profile = state->foreign_keys.switched ? profile->switched_digest : profile->digest;
        message.foreign_keys_switched = state->foreign_keys.switched;
        message.foreign_keys_initially = foreign_keys_initially(state->foreign_keys, profile->foreign_keys);
        message.extensions = profile->extensions;
        message.sqlite_version = (char *) (uintptr_t) profile->sqlite_version;
        if (!rq_uuid_is_zero(&database_id))
                message.database_id = (ProtobufCBinaryData) { .data = database_id.bytes, .len = RQ_UUID_BYTES };
        size_t size = rq__fetch__pack(&message, body);
        send_body(link, IPC_FETCH, 0, rq_bytes_of(body, size));
}

void send_stuck(ipc_link *link, uint64_t index, Rq__Stuck__Why why) {
        uint8_t body[BODY_BYTES_MAX];
        Rq__Stuck message = RQ__STUCK__INIT;
        message.why = why;
        message.index = index;
        size_t size = rq__stuck__pack(&message, body);
        send_body(link, IPC_STUCK, 0, rq_bytes_of(body, size));
}

void send_horizon_request(ipc_link *link, uint64_t token, uint64_t number) {
        uint8_t body[BODY_BYTES_MAX];
        Rq__Horizon message = RQ__HORIZON__INIT;
        message.database = number;
        send_body(link, IPC_HORIZON, token, rq_bytes_of(body, rq__horizon__pack(&message, body)));
}

void send_visible(ipc_link *link, uint64_t token, uint64_t bound, uint64_t reached) {
        uint8_t body[BODY_BYTES_MAX];
        Rq__Horizon message = RQ__HORIZON__INIT;
        message.bound = bound;
        message.reached = reached;
        size_t size = rq__horizon__pack(&message, body);
        send_body(link, IPC_VISIBLE, token, rq_bytes_of(body, size));
}

/* Returns the size of a second Applied with the ranges, which a receiver merges with the first. */
static size_t pack_ranges(const applied_report *report, uint8_t *out) {
        const registry_summary *all = report->routed;
        Rq__AppliedRange list[REGISTRY_RANGES_MAX], *pointers[REGISTRY_RANGES_MAX];
        Rq__Applied message = RQ__APPLIED__INIT;
        message.taken_index = report->taken_index;
        message.ranges_index = all->ranges_index;
        message.skipped_index = all->skipped_index;
        message.ranges = pointers;
        for (; message.n_ranges < all->range_count; message.n_ranges++) {
                Rq__AppliedRange *range = &list[message.n_ranges];
                rq__applied_range__init(range);
                range->database = all->ranges[message.n_ranges].database;
                range->next_index = all->ranges[message.n_ranges].next_index;
                pointers[message.n_ranges] = range;
        }
        return rq__applied__pack(&message, out);
}

void send_applied(ipc_link *link, const applied_report *report, const database_mark *marks, size_t mark_count) {
        enum { MARK_BYTES_MAX = 40 };
        const store_state *state = report->state;
        const load_shortage *shortage = report->shortage;
        uint8_t clock[STEADY_CLOCK_BYTES_MAX], body[BODY_BYTES_MAX + sizeof clock + APPLIED_MARKS_MAX * MARK_BYTES_MAX +
                                                    REGISTRY_RANGES_MAX * RANGE_BYTES_MAX];
        Rq__OutcomeMark list[APPLIED_MARKS_MAX], *pointers[APPLIED_MARKS_MAX];
        Rq__Applied message = RQ__APPLIED__INIT;
        message.applied_index = report->routed != NULL ? report->routed->applied_index : state->index;
        message.checkpoint_index = report->checkpoint_index;
        message.history = state->history;
        message.forgotten_us = report->forgotten_us;
        message.purged_index = report->purged_index;
        message.clock = (ProtobufCBinaryData) { .data = clock, .len = steady_clock_encode(report->clock, clock).size };
        message.switched_profile = state->foreign_keys.switched ? report->profile->switched_digest : 0;
        message.outcome_hash = state->outcome_hash;
        message.disk_full = report->disk_full;
        message.damaged = report->wants_snapshot;
        message.blocked = report->repair_is_stuck || (report->routed != NULL && report->routed->blocked_count > 0);
        message.silent_group = report->silent.group;
        message.silent_database = report->silent.database;
        message.silent_cause = report->silent.cause;
        message.short_group = shortage->group;
        message.short_database = shortage->database;
        message.needed_mib = (uint32_t) (shortage->needed >> 20) + 1; /* rounded up, so it is more than is free */
        message.free_mib = (uint32_t) (shortage->free >> 20);
        for (; message.n_marks < mark_count; message.n_marks++) {
                Rq__OutcomeMark *mark = &list[message.n_marks];
                rq__outcome_mark__init(mark);
                mark->database = marks[message.n_marks].database;
                mark->index = marks[message.n_marks].index;
                mark->hash = marks[message.n_marks].hash;
                pointers[message.n_marks] = mark;
        }
        message.marks = pointers;
        size_t size = rq__applied__pack(&message, body);
        if (report->routed != NULL)
                size += pack_ranges(report, body + size);
        send_body(link, IPC_APPLIED, 0, rq_bytes_of(body, size));
}
