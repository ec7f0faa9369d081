/* Frames of a ZeroMQ client that subscribes to changes. A scan stays inside the bytes that have come, and decides
 * nothing before a frame is complete. */
#include "fuzz.h"
#include "ipc/ipc_framing.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        uint8_t reply[IPC_ANSWER_BYTES_MAX];
        ipc_scan whole, part;
        for (rq_bytes rest = rq_bytes_of(data, size); ipc_zmtp_pub.scan(rest, false, &whole) == RQ_OK;) {
                const size_t used = whole.total + whole.cut_bytes;
                size_t reply_size = 0;
                if (used == 0)
                        break;
                rq_assert(used <= rest.size && fuzz_is_inside(whole.body, rq_bytes_of(rest.data, used)));
                rq_assert(ipc_zmtp_pub.scan(rq_bytes_of(rest.data, used - 1), false, &part) == RQ_OK);
                rq_assert(part.total + part.cut_bytes == 0 && part.missing <= 1);
                if (whole.cut_bytes > 0 && ipc_zmtp_pub.answer(rq_bytes_of(rest.data, used), reply, &reply_size) < 0)
                        break;
                rq_assert(reply_size <= sizeof reply);
                rest = rq_bytes_of(rest.data + used, rest.size - used);
        }
        return 0;
}
