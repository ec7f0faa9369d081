/* Hrana bodies in each form and encoding, as the gateway looks at them before they run. A body that the parser thread
 * has decoded in advance has the same properties and fingerprint as one that the loop reads request by request.
 *
 * First byte: the encoding in bit 0, the form in bits 1 and 2, and whether a single request is a batch in bit 3. */
#include "base/cleanup.h"
#include "fuzz.h"
#include "hrana/input.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size) {
        static const hrana_stream stream;
        if (size == 0)
                return 0;
        const body_form form = (body_form) (data[0] >> 1 & 3);
        RQ_CLEANUP(hrana_input_done) hrana_input late = {
                .form = form, .kind = data[0] & 8 ? HRANA_BATCH : HRANA_EXECUTE,
                .encoding = data[0] & 1 && form <= FORM_CURSOR ? HRANA_PROTOBUF : HRANA_JSON,
        }, early = late;
        hrana_input_read(&late, rq_bytes_of(data + 1, size - 1), false);
        hrana_input_read(&early, rq_bytes_of(data + 1, size - 1), true);
        rq_assert(late.err == early.err && strcmp(late.problem, early.problem) == 0);
        if (late.err < 0 || late.problem[0] != '\0')
                return 0;
        for (hrana_property property = 0; property < HRANA_PROPERTIES; property++)
                rq_assert(hrana_input_has(&late, property, &stream) == hrana_input_has(&early, property, &stream));
        rq_assert(hrana_input_fingerprint(&late) == hrana_input_fingerprint(&early));
        return 0;
}
