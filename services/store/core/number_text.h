/* Numbers as JSON text, as Go's encoding/json writes them. Knows nothing of documents. The caller
 * makes room. */
#ifndef RQ_STORE_NUMBER_TEXT_H
#define RQ_STORE_NUMBER_TEXT_H

#include <stdint.h>

enum {
        JSON_INTEGER_ROOM = 20, /* -9223372036854775808 */
        JSON_REAL_ROOM = 32,    /* -0.0000012345678901234567 takes 25, the rest is slack */
};

/* Both write at p and return the end of what they wrote. They write no terminator. */
uint8_t *json_integer_put(uint8_t *p, int64_t value);

/* Writes the fewest digits that read back as the same double; of several such numbers the nearest.
 * The notation is plain for 1e-6 <= |value| < 1e21, else d.ddde+21 or d.ddde-7. Whole values have
 * no point. Negative zero is -0. JSON lacks infinity, which is "Infinity" or "-Infinity", and NaN, which is null. */
uint8_t *json_real_put(uint8_t *p, double value);

#endif
