#include "result.h"

#include "compat_0_3.h"
#include "result_outline.h"
#include "wire.h"

/* The fields of Result. */
enum {
        LAST = 1, INDEX, VIA_LOG, ENDED, WINDOW, WINDOW_AT, WINDOW_BYTES, FIRST_REQUEST,
        HAS_STATUS, FIRST_ERROR, REQUEST_ERROR, TRANSACTION, SESSION, GENERATED, SAVEPOINT_MOVES,
};
enum { ID_RANGE_BYTES = 12 };

static uint8_t *put_code(uint8_t *p, uint32_t field, error_code code) {
        if (code == ERROR_NONE)
                return p;
        const char *name = error_code_name(code);
        return wire_put_bytes(p, field, name, strlen(name));
}

static uint8_t *put_generated(uint8_t *p, const result_status *status) {
        uint8_t ranges[ID_FLOORS_MAX * ID_RANGE_BYTES];
        for (size_t i = 0; i < status->floor_count; i++) {
                rq_put_u64(ranges + i * ID_RANGE_BYTES, (uint64_t) status->generated[i].first);
                rq_put_u32(ranges + i * ID_RANGE_BYTES + 8, status->generated[i].count);
        }
        return wire_put_bytes(p, GENERATED, ranges, status->floor_count * ID_RANGE_BYTES);
}

static bool take_generated(rq_bytes ranges, result_status *status) {
        if (ranges.size % ID_RANGE_BYTES != 0 || ranges.size / ID_RANGE_BYTES > ID_FLOORS_MAX)
                return false;
        status->floor_count = ranges.size / ID_RANGE_BYTES;
        for (size_t i = 0; i < status->floor_count; i++)
                status->generated[i] = (id_range) { .first = (int64_t) rq_get_u64(ranges.data + i * ID_RANGE_BYTES),
                                                    .count = rq_get_u32(ranges.data + i * ID_RANGE_BYTES + 8) };
        return true;
}

size_t result_header_encode(const result_header *header, uint8_t out[static RESULT_HEADER_BYTES_MAX]) {
        const result_status *status = &header->status;
        uint8_t *p = wire_put_number(out, LAST, header->last);
        p = wire_put_number(p, INDEX, header->index);
        p = wire_put_number(p, VIA_LOG, header->via_log);
        p = wire_put_number(p, ENDED, header->last && transaction_has_ended(status->transaction));
        p = wire_put_number(p, WINDOW, header->window);
        p = wire_put_number(p, WINDOW_AT, header->window_at);
        p = wire_put_number(p, WINDOW_BYTES, header->window_bytes);
        if (!header->last)
                return (size_t) (p - out);
        p = wire_put_number(p, FIRST_REQUEST, status->first_request);
        p = wire_put_number(p, HAS_STATUS, true);
        p = put_code(p, FIRST_ERROR, status->error);
        p = put_code(p, REQUEST_ERROR, status->request_error);
        p = wire_put_number(p, TRANSACTION, status->transaction);
        if (status->session[0] != '\0')
                p = wire_put_bytes(p, SESSION, status->session, strlen(status->session));
        return (size_t) (wire_put_number(put_generated(p, status), SAVEPOINT_MOVES, status->savepoint_moves) - out);
}

static bool take_session(rq_bytes text, result_status *status) {
        if (text.size >= sizeof status->session)
                return false;
        if (text.size > 0)
                memcpy(status->session, text.data, text.size);
        status->session[text.size] = '\0';
        return true;
}

rq_err result_header_decode(rq_bytes body, result_header *header) {
        result_status *status = &header->status;
        *header = (result_header) {0};
        for (size_t at = 0; at < body.size;) {
                uint32_t field;
                uint64_t number = 0;
                rq_bytes bytes = {0};
                if (!wire_get_field(body, &at, &field, &number, &bytes))
                        return RQ_EPROTO;
                switch (field) {
                case LAST: header->last = number != 0; break;
                case INDEX: header->index = number; break;
                case VIA_LOG: header->via_log = number != 0; break;
                case ENDED: header->ended = number != 0; break;
                case WINDOW: header->window = number != 0; break;
                case WINDOW_AT: header->window_at = number; break;
                case WINDOW_BYTES: header->window_bytes = number; break;
                case FIRST_REQUEST: status->first_request = number; break;
                case HAS_STATUS: header->has_status = number != 0; break;
                case FIRST_ERROR: status->error = error_code_parse(bytes); break;
                case REQUEST_ERROR: status->request_error = error_code_parse(bytes); break;
                case TRANSACTION:
                        if (number > TX_ABORTED)
                                return RQ_EPROTO;
                        status->transaction = (transaction_state) number;
                        break;
                case SESSION:
                        if (!take_session(bytes, status))
                                return RQ_EPROTO;
                        break;
                case GENERATED:
                        if (!take_generated(bytes, status))
                                return RQ_EPROTO;
                        break;
                case SAVEPOINT_MOVES: status->savepoint_moves = (uint32_t) number; break;
                default: break; /* of a later version */
                }
        }
        return RQ_OK;
}

/* --- results that exist only as JSON ---------------------------------------------- */

static error_code code_of(const error_members *members) {
        if (!members->failed)
                return ERROR_NONE;
        return members->code.size > 0 ? error_code_parse(members->code) : compat_0_3_error(members->message);
}

result_status result_status_of_document(rq_bytes document) {
        const result_outline outline = result_outline_of(document);
        result_status status = { .error = code_of(&outline.statement), .request_error = code_of(&outline.request) };
        if (outline.session.size > 0)
                (void) take_session(outline.session, &status);
        if (status.error == ERROR_NONE)
                status.error = status.request_error;
        return status;
}

rq_bytes result_without_session(rq_bytes document, const result_status *status) {
        const bool has_session = status->session[0] != '\0' && document.size > 0;
        const uint8_t *comma = has_session ? memrchr(document.data, ',', document.size) : NULL;
        return comma != NULL ? rq_bytes_of(document.data, (size_t) (comma - document.data)) : document;
}
