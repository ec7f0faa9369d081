/* The static functions work on the CRC's register, without the inversions at its start and end. The register is linear
 * in its previous value and the data. So a buffer can be split into lanes that start from 0: advancing one lane's
 * result over as many zeros as the next lane has bytes, and adding that lane's result, gives the result for both. */
#include "base/checksum.h"

#include <pthread.h>
#include <stdbool.h>
#include <string.h>

#define POLYNOMIAL UINT32_C(0x82f63b78) /* 0x1EDC6F41, reflected */

/* --- without CRC instructions: eight bytes a step ------------------------------------------------ */

static uint32_t slices[8][256]; /* [n][b]: the register after the byte b and n zeros */
static pthread_once_t slices_once = PTHREAD_ONCE_INIT;

static void make_slices(void) {
        for (uint32_t byte = 0; byte < 256; byte++) {
                uint32_t crc = byte;
                for (int bit = 0; bit < 8; bit++)
                        crc = crc >> 1 ^ (crc & 1 ? POLYNOMIAL : 0);
                slices[0][byte] = crc;
        }
        for (int n = 1; n < 8; n++)
                for (int byte = 0; byte < 256; byte++)
                        slices[n][byte] = slices[n - 1][byte] >> 8 ^ slices[0][slices[n - 1][byte] & 0xff];
}

uint32_t rq_crc32c_portable(uint32_t seed, const void *data, size_t size) {
        const uint8_t *p = data;
        uint32_t crc = ~seed;
        (void) pthread_once(&slices_once, make_slices);
        for (; size >= 8; p += 8, size -= 8)
                crc = slices[7][(crc ^ p[0]) & 0xff] ^ slices[6][(crc >> 8 ^ p[1]) & 0xff] ^
                      slices[5][(crc >> 16 ^ p[2]) & 0xff] ^ slices[4][crc >> 24 ^ p[3]] ^ slices[3][p[4]] ^
                      slices[2][p[5]] ^ slices[1][p[6]] ^ slices[0][p[7]];
        for (; size > 0; p++, size--)
                crc = crc >> 8 ^ slices[0][(crc ^ *p) & 0xff];
        return ~crc;
}

/* --- with CRC instructions ----------------------------------------------------------------------- */

#if defined(__x86_64__)
#include <nmmintrin.h>

#define WITH_INSTRUCTIONS   __attribute__((target("sse4.2")))
#define ADD_WORD(crc, word) _mm_crc32_u64(crc, word)
#define ADD_BYTE(crc, byte) _mm_crc32_u8(crc, byte)
typedef uint64_t crc_register; /* as the instruction has it, which saves a move in each step */
static bool has_instructions(void) { return __builtin_cpu_supports("sse4.2"); }

#elif defined(__aarch64__) && __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#include <sys/auxv.h>

#if defined(__clang__)
#define WITH_INSTRUCTIONS   __attribute__((target("crc")))
#define ADD_WORD(crc, word) __builtin_arm_crc32cd(crc, word)
#define ADD_BYTE(crc, byte) __builtin_arm_crc32cb(crc, byte)
#else
#define WITH_INSTRUCTIONS   __attribute__((target("+crc")))
#define ADD_WORD(crc, word) __builtin_aarch64_crc32cx(crc, word)
#define ADD_BYTE(crc, byte) __builtin_aarch64_crc32cb(crc, byte)
#endif
typedef uint32_t crc_register;
static bool has_instructions(void) { return (getauxval(AT_HWCAP) & HWCAP_CRC32) != 0; }
#endif

#ifdef WITH_INSTRUCTIONS

/* An instruction takes up to three cycles, but one can start in each cycle. Three lanes cover all but 16 bytes of a
 * 4 KiB page. */
enum { LANES = 3, LANE_BYTES = 1360 };

static uint32_t skips[4][256]; /* [n][b]: what a register with b in its byte n becomes after a lane of zeros */
static pthread_once_t skips_once = PTHREAD_ONCE_INIT;

WITH_INSTRUCTIONS static void make_skips(void) {
        for (int bit = 0; bit < 32; bit++) {
                crc_register crc = UINT32_C(1) << bit;
                for (int at = 0; at < LANE_BYTES; at += 8)
                        crc = ADD_WORD(crc, 0);
                uint32_t *table = skips[bit / 8];
                for (int lower = 0; lower < 1 << bit % 8; lower++)
                        table[1 << bit % 8 | lower] = table[lower] ^ (uint32_t) crc;
        }
}

static uint32_t skip_lane(uint32_t crc) {
        return skips[0][crc & 0xff] ^ skips[1][crc >> 8 & 0xff] ^ skips[2][crc >> 16 & 0xff] ^ skips[3][crc >> 24];
}

static inline uint64_t word_at(const uint8_t *p) {
        uint64_t word;
        memcpy(&word, p, sizeof word);
        return word;
}

WITH_INSTRUCTIONS static uint32_t add_lanes(uint32_t crc, const uint8_t *p) {
        crc_register first = crc, second = 0, third = 0;
        (void) pthread_once(&skips_once, make_skips);
#pragma GCC unroll 10
        for (const uint8_t *end = p + LANE_BYTES; p < end; p += 8) {
                first = ADD_WORD(first, word_at(p));
                second = ADD_WORD(second, word_at(p + LANE_BYTES));
                third = ADD_WORD(third, word_at(p + 2 * LANE_BYTES));
        }
        return skip_lane(skip_lane((uint32_t) first) ^ (uint32_t) second) ^ (uint32_t) third;
}

WITH_INSTRUCTIONS static uint32_t add_bytes(uint32_t crc, const uint8_t *p, size_t size) {
        for (; size >= LANES * LANE_BYTES; p += LANES * LANE_BYTES, size -= LANES * LANE_BYTES)
                crc = add_lanes(crc, p);
        crc_register wide = crc;
        for (; size >= 8; p += 8, size -= 8)
                wide = ADD_WORD(wide, word_at(p));
        crc = (uint32_t) wide;
        for (; size > 0; p++, size--)
                crc = ADD_BYTE(crc, *p);
        return crc;
}
#endif

uint32_t rq_crc32c(uint32_t seed, const void *data, size_t size) {
#ifdef WITH_INSTRUCTIONS
        if (has_instructions())
                return ~add_bytes(~seed, data, size);
#endif
        return rq_crc32c_portable(seed, data, size);
}

uint64_t rq_hash_mix(uint64_t hash, uint64_t value) {
        uint64_t z = hash + 0x9e3779b97f4a7c15u + value;
        z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
        z = (z ^ z >> 27) * 0x94d049bb133111ebu;
        return z ^ z >> 31;
}
