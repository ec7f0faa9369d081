/* CRC-32C (Castagnoli, RFC 3720 appendix B.4): the checksum of all our formats. Uses the processor's CRC instructions
 * on amd64 and arm64, if it has them. Thread-safe. */
#ifndef RQ_BASE_CHECKSUM_H
#define RQ_BASE_CHECKSUM_H

#include <stddef.h>
#include <stdint.h>

/* Continues a checksum. seed: 0 to begin one, or the result so far. */
uint32_t rq_crc32c(uint32_t seed, const void *data, size_t size);
/* The same result from tables, as on a processor without those instructions. */
uint32_t rq_crc32c_portable(uint32_t seed, const void *data, size_t size);

/* 64-bit mixing step (the finaliser of splitmix64) for running hashes. Not
 * cryptographic. hash' = rq_hash_mix(hash, value). */
uint64_t rq_hash_mix(uint64_t hash, uint64_t value);

#endif
