/* Sizes as libSQL's admin API writes them: "4096", "1.5 GB", "10MiB". Pure. */
#ifndef RQ_GATEWAY_BYTE_SIZE_H
#define RQ_GATEWAY_BYTE_SIZE_H

#include <stdbool.h>
#include <stdint.h>

/* K, M, G, T and P are powers of 1000, and of 1024 with an i; in any case. False: it is no size of at least a byte. */
bool byte_size_read(const char *text, uint64_t *ret_bytes);

#endif
