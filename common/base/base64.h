#ifndef RQ_BASE_BASE64_H
#define RQ_BASE_BASE64_H

#include <stdbool.h>

#include "base/bytes.h"

#define BASE64_SIZE(bytes) (((bytes) + 2) / 3 * 4)

/* Writes the standard alphabet of RFC 4648, with '=' at the end. Returns how many bytes: BASE64_SIZE(in.size). */
size_t base64_encode(rq_bytes in, uint8_t *out);

/* Decodes RFC 4648 in both of its alphabets, with or without the '=' at the end. False: it is no
 * base64, or is larger than room. */
bool base64_decode(rq_bytes in, uint8_t *out, size_t room, size_t *ret_size);

#endif
