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

#endif
