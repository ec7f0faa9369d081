#include "full/seal.h"

#include <string.h>

#include "base/hex.h"

static const char mark[] = "rq-blake2b=";

rq_err seal_append(const uint8_t digest[static CONTENT_DIGEST_BYTES], rq_buf *packed) {
        /* RFC 1952: magic, deflate, flag FCOMMENT, no time, no extra flags, system unknown */
        static const uint8_t head[] = { 0x1f, 0x8b, 8, 0x10, 0, 0, 0, 0, 0, 0xff };
        /* an empty last block, then checksum and size of nothing */
        static const uint8_t tail[] = { 3, 0, 0, 0, 0, 0, 0, 0, 0, 0 };
        uint8_t member[sizeof head + SEAL_COMMENT_BYTES + sizeof tail];
        char *comment = (char *) member + sizeof head;
        memcpy(member, head, sizeof head);
        memcpy(comment, mark, sizeof mark);
        rq_hex_write(digest, CONTENT_DIGEST_BYTES, comment + sizeof mark - 1);
        memcpy(comment + SEAL_COMMENT_BYTES, tail, sizeof tail);
        return rq_buf_append(packed, member, sizeof member);
}

static int digit_of(char c) { return c >= '0' && c <= '9' ? c - '0' : c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1; }

bool seal_read(const char *comment, uint8_t ret_digest[static CONTENT_DIGEST_BYTES]) {
        uint8_t digest[CONTENT_DIGEST_BYTES];
        if (strlen(comment) != SEAL_COMMENT_BYTES - 1 || strncmp(comment, mark, sizeof mark - 1) != 0)
                return false;
        for (size_t i = 0; i < CONTENT_DIGEST_BYTES; i++) {
                const char *pair = comment + sizeof mark - 1 + 2 * i;
                const int high = digit_of(pair[0]), low = digit_of(pair[1]);
                if (high < 0 || low < 0)
                        return false;
                digest[i] = (uint8_t) (high << 4 | low);
        }
        memcpy(ret_digest, digest, sizeof digest);
        return true;
}
