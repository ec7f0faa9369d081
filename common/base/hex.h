/* Hexadecimal digits, in capitals or not. */
#ifndef RQ_BASE_HEX_H
#define RQ_BASE_HEX_H

#include <stddef.h>
#include <stdint.h>

/* -1: it is none. */
static inline int rq_hex_digit(uint8_t c) {
        if (c >= '0' && c <= '9')
                return c - '0';
        c |= 0x20;
        return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* Writes two small digits for each byte, and a NUL. */
static inline void rq_hex_write(const uint8_t *bytes, size_t size, char *to) {
        static const char digits[] = "0123456789abcdef";
        for (size_t i = 0; i < size; i++) {
                to[2 * i] = digits[bytes[i] >> 4];
                to[2 * i + 1] = digits[bytes[i] & 15];
        }
        to[2 * size] = '\0';
}

/* Writes 1 to 16 digits, as printf's %x does at several times the cost, and no NUL. Returns their end. */
static inline char *rq_hex_put_number(char *to, uint64_t number) {
        for (int shift = (63 - __builtin_clzll(number | 1)) / 4 * 4; shift >= 0; shift -= 4)
                *to++ = "0123456789abcdef"[number >> shift & 15];
        return to;
}

#endif
