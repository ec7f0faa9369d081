#include "base/base64.h"

static const char base64_digits[65] = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

static uint8_t base64_digit(uint32_t value) {
        return (uint8_t) base64_digits[value & 63];
}

size_t base64_encode(rq_bytes in, uint8_t *out) {
        const uint8_t *p = in.data;
        size_t left = in.size;
        uint8_t *o = out;
        for (; left >= 3; left -= 3, p += 3, o += 4) {
                uint32_t group = (uint32_t) p[0] << 16 | (uint32_t) p[1] << 8 | p[2];
                o[0] = base64_digit(group >> 18);
                o[1] = base64_digit(group >> 12);
                o[2] = base64_digit(group >> 6);
                o[3] = base64_digit(group);
        }
        if (left > 0) {
                uint32_t group = (uint32_t) p[0] << 16 | (left > 1 ? (uint32_t) p[1] << 8 : 0);
                o[0] = base64_digit(group >> 18);
                o[1] = base64_digit(group >> 12);
                o[2] = left > 1 ? base64_digit(group >> 6) : '=';
                o[3] = '=';
                o += 4;
        }
        return (size_t) (o - out);
}

static int digit_of(uint8_t c) {
        if (c >= 'A' && c <= 'Z')
                return c - 'A';
        if (c >= 'a' && c <= 'z')
                return c - 'a' + 26;
        if (c >= '0' && c <= '9')
                return c - '0' + 52;
        if (c == '+' || c == '-')
                return 62;
        return c == '/' || c == '_' ? 63 : -1;
}

bool base64_decode(rq_bytes in, uint8_t *out, size_t room, size_t *ret_size) {
        size_t size = 0;
        uint32_t bits = 0;
        int have = 0;
        for (int padding = 0; padding < 2 && in.size > 0 && in.data[in.size - 1] == '='; padding++)
                in.size--;
        if (in.size % 4 == 1)
                return false;
        for (size_t i = 0; i < in.size; i++) {
                int digit = digit_of(in.data[i]);
                if (digit < 0)
                        return false;
                bits = bits << 6 | (uint32_t) digit;
                have += 6;
                if (have < 8)
                        continue;
                have -= 8;
                if (size == room)
                        return false;
                out[size++] = (uint8_t) (bits >> have);
        }
        *ret_size = size;
        return true;
}
